"""The end of the terminal's output and the start of the page, for a recorded run of the main job."""

from __future__ import annotations

import io
import re
from dataclasses import replace
from typing import Any

import pytest
from rich.console import Console

from sim.documented.checks.closing import verdict_of
from sim.documented.record import RECORD_FILE, Record, parse_record
from sim.documented.report.answers import answers, changes
from sim.documented.report.html import render_html
from sim.documented.report.terminal import print_record
from sim.verdict import Status, Subject
from tests.recordings.archive import RECORDINGS, read_archive

_LINES = 22
"""Of 24: nox adds one, and the prompt takes another."""


@pytest.fixture(scope="module")
def record() -> Record:
    return parse_record(read_archive(RECORDINGS / "main-job.tar.xz")[RECORD_FILE], "main-job")


def _printed(record: Record, *, announced: bool = True, terminal: bool = False) -> list[str]:
    stream = io.StringIO()
    console = Console(file=stream, width=80, height=24, force_terminal=terminal, color_system=None)
    print_record(console, record, RECORDINGS.relative_to(RECORDINGS.parent), announced=announced)
    return stream.getvalue().splitlines()


def _with(record: Record, name: str, **changed: Any) -> Record:
    results = tuple(replace(result, **changed) if result.name == name else result for result in record.scenarios)
    return replace(record, scenarios=results, verdict=verdict_of(results, strict=False))


@pytest.mark.parametrize("terminal", [False, True])
def test_the_last_screen_has_the_answers_and_then_every_change(record: Record, terminal: bool) -> None:
    screen = _printed(record, terminal=terminal)[-_LINES:]
    assert max(map(len, screen)) <= 80
    in_order = (
        r"Isolation +PASS .* connections probed, 0 wrongly open",
        r"Failover +PASS .* 0 of [\d,]+ acknowledged writes lost.*MySQL [\d.]+ s \+ 45 s probe delay",
        r"Throughput +PASS .*Minimum rates.*\d checkouts/s",
        r"Does not start C1 .*C18 .*C22 .*Loses data .*C36 .*Exposes data +C3 ",
        r"sim render kustomize DIR writes these changes, except C15",
        r"PASS .* with sim's corrections",
    )
    assert re.search(".*".join(in_order), " ".join(screen))


def test_passes_are_listed_only_if_they_were_not_announced(record: Record) -> None:
    assert "failover/mysql-commits" not in " ".join(_printed(record))
    assert "failover/mysql-commits" in " ".join(_printed(record, announced=False))


def test_a_failure_fits_on_the_last_screen_too(record: Record) -> None:
    lossy = _with(record, "failover/mysql-commits", verdict=Status.FAIL, numbers={"lost": 7, "acknowledged": 300})
    screen = " ".join(_printed(lossy)[-_LINES:])
    assert re.search(
        r"Isolation +PASS.*Failover +FAIL  5 of 6 passed\. 7 of .*C36.*sim run failover/mysql-commits", screen
    )


@pytest.mark.parametrize("status", [Status.UNKNOWN, Status.FAIL])
def test_a_rate_that_did_not_hold_is_no_minimum(record: Record, status: Status) -> None:
    throughput = answers(_with(record, "throughput/checkouts", verdict=status))[-1]
    assert throughput.verdict is status
    assert "checkout" not in " ".join(throughput.figures)


def test_no_evidence_gives_no_figure(record: Record) -> None:
    unknown = tuple(replace(result, verdict=Status.UNKNOWN) for result in record.scenarios)
    answered = answers(replace(record, scenarios=unknown))
    assert [(answer.verdict, answer.figures) for answer in answered] == [(Status.UNKNOWN, ())] * 3
    assert all(re.fullmatch(r"0 of \d+ passed\.", answer.summary) for answer in answered)


@pytest.mark.parametrize(("name", "expected"), [("cache-entries", {"Loses data": ["C36"]}), ("mysql-commits", {})])
def test_one_scenario_has_only_its_own_changes(record: Record, name: str, expected: dict[str, list[str]]) -> None:
    alone = replace(record, scenarios=tuple(result for result in record.scenarios if result.name == f"failover/{name}"))
    assert {title: [change.row.id for change in listed] for title, listed in changes(alone).items()} == expected


def test_a_deployment_of_the_users_is_not_called_corrected(record: Record) -> None:
    screen = " ".join(_printed(replace(record, options=("--context", "staging")))[-_LINES:])
    assert "sim's corrections" not in screen
    assert "before you deploy" not in screen


def test_the_page_begins_the_same_way_and_escapes_a_change(record: Record) -> None:
    first, *others = record.contradictions
    page = render_html(replace(record, contradictions=(replace(first, change="<i>"), *others)), None, (), {}, {})
    in_order = ("with corrections", "connections probed", "probe delay", "checkouts/s", "&lt;i&gt;", 'id="overview"')
    positions = [page.index(text) for text in in_order]
    assert positions == sorted(positions)
    assert 'href="#as-written-init-script">Measured' in page


def _with_a_service(record: Record, **drill: Any) -> Record:
    base = replace(record.scenarios[0], about=Subject.YOURS)
    numbers = {"lost": 0, "acknowledged": 71, "pod_outage_s": 2.0, "database_outage_s": 6.4}
    own = (
        replace(base, name="isolation/service-products", numbers={"forbidden": 0}),
        replace(replace(base, name="failover/service-products", numbers=numbers), **drill),
    )
    results = (*record.scenarios, *own)
    return replace(record, scenarios=results, verdict=verdict_of(results, strict=False))


def test_the_last_screen_begins_with_the_users_services(record: Record) -> None:
    screen = "\n".join(_printed(_with_a_service(record))[-_LINES:])
    assert re.search(
        r"Your services\n  products  PASS  2 of 2 passed.*0 of 71 writes lost.*6.4 s.*Isolation", screen, re.DOTALL
    )
    assert "Your services" not in "\n".join(_printed(record))


def test_a_failure_of_the_users_service_is_the_one_to_repeat(record: Record) -> None:
    failed = _with_a_service(_with(record, "failover/broker-leader", verdict=Status.FAIL), verdict=Status.FAIL)
    screen = "\n".join(_printed(failed)[-_LINES:])
    assert re.search(
        r"products  FAIL .*failover FAIL.*Run it again: sim run failover/service-products", screen, re.DOTALL
    )
