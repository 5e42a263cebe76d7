"""A FAIL that confirms a known contradiction in the document is always reported, but counts only in a strict run."""

from __future__ import annotations

import io
from dataclasses import replace
from xml.etree import ElementTree as ET

import pytest
from rich.console import Console

from sim.documented.checks.closing import verdict_of
from sim.documented.record import Record
from sim.documented.report.html import render_html
from sim.documented.report.run_junit import render_junit
from sim.documented.report.summary import count, sentence
from sim.documented.report.terminal import print_record
from sim.verdict import Status
from tests.unit.samples.report_sample import sample_record, sample_topology


def _record(*, strict: bool, only_known: bool = False) -> Record:
    """A run of one PASS, left out if ``only_known``, and one FAIL that confirms contradiction C5."""
    sample = sample_record(sample_topology())
    good = next(r for r in sample.scenarios if r.verdict is Status.PASS)
    known = replace(good, name="limits/mysql-stock", verdict=Status.FAIL, reason="killed", contradiction="C5")
    results = (known,) if only_known else (good, known)
    return replace(sample, scenarios=results, strict=strict, verdict=verdict_of(results, strict=strict))


@pytest.mark.parametrize(
    ("strict", "only_known", "status", "failed"),
    [(False, False, Status.PASS, 0), (True, False, Status.FAIL, 1), (False, True, Status.UNKNOWN, 0)],
)
def test_known_contradiction_fails_only_a_strict_run(
    strict: bool, only_known: bool, status: Status, failed: int
) -> None:
    """Otherwise the run is PASS if another scenario passed, and UNKNOWN if there was none."""
    record = _record(strict=strict, only_known=only_known)
    assert record.verdict is status
    assert (count(record).failed, count(record).known) == (failed, 1 - failed)
    assert "hit a known contradiction in the document" in sentence(record) or not only_known
    assert ("limits/mysql-stock" in sentence(record)) is strict


@pytest.mark.parametrize("strict", [False, True])
def test_terminal_page_and_junit_list_known_contradictions_apart_from_failures(strict: bool) -> None:
    """Unless the run is strict, where they are failures like others."""
    record = _record(strict=strict)
    stream = io.StringIO()
    print_record(Console(file=stream, width=80), record)
    printed = stream.getvalue()
    assert ("[known contradiction" in printed) == ("Known contradictions in the document" in printed) or strict
    assert "1 known contradiction" in printed or strict
    page = render_html(record, None, (), {}, {})
    assert ('id="known"' in page) is not strict
    assert page.count('id="limits-mysql-stock"') == 1
    case = ET.fromstring(render_junit(record)).find(".//testcase[@name='limits/mysql-stock']")  # noqa: S314 - our own
    assert case is not None
    assert (case.find("failure") is not None) is strict
    assert (case.find("skipped") is not None) is not strict
