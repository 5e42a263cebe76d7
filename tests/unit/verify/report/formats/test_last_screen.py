"""What no format may hide: failed starts and journeys, each UNKNOWN, and whether any write was tested."""

from __future__ import annotations

import html
import json
import re
from dataclasses import replace
from datetime import date
from pathlib import Path

import click
import pytest

from sim.acceptance import parse_acceptances
from sim.facts import Facts
from sim.not_checked import NotChecked
from sim.result import Origin, Place, Result, Rule, Severity, Step
from sim.verify.checks.acceptance import with_acceptances
from sim.verify.checks.against import compare_results
from sim.verify.checks.starts.workloads import NOT_STARTED
from sim.verify.checks.survives.data.durability import WRITES_LOST
from sim.verify.checks.survives.journeys.rules import NOT_TESTED
from sim.verify.checks.survives.recovery import NO_RETURN
from sim.verify.events import operations as ops
from sim.verify.report.causes import cause_keys, causes_of
from sim.verify.report.formats.causes_text import News
from sim.verify.report.formats.document import render_json
from sim.verify.report.formats.markdown import render_markdown
from sim.verify.report.formats.page import render_page
from sim.verify.report.formats.terminal import TerminalView
from sim.verify.report.model import Against, Report
from sim.verify.report.summary import step_lines, verdict_sentence
from tests.unit.samples.verifications.verify_live_sample import seen
from tests.unit.verify.report.formats.last_screen_helpers import WEB, report_of, screen, start

API = "Deployment shop/api"
DRILLED = NO_RETURN.passed(WEB, "It had all its pods again.")
LOSS = WRITES_LOST.failed("Deployment shop/db", "9 of 9 rows were lost.")
WARNINGS = [Rule(f"untidy-{number}", Step.ACCEPTED, Severity.WARNING, "Untidy").failed(WEB, "") for number in range(9)]
SLOW_START = NOT_STARTED.unknown(API, "It fails its probe here, but the machine was busy.", "statuscode: 400")
NO_JOURNEY = NOT_TESTED.unknown(WEB, "The journey order got no answer.", aspect="journey order")
UNREAD = WRITES_LOST.unknown("Deployment shop/queue", "One of its pods could not be read.")


def crash(subject: str, *log: str) -> Result:
    quotes = ("container main ended with exit code 1, restarts: 2", *log)
    facts = Facts(reason="CrashLoopBackOff", quotes=quotes)
    return NOT_STARTED.failed(subject, "It crashes.", *quotes, facts=facts, place=Place("all.yaml", 1))


def unchanged(report: Report) -> Report:
    return replace(report, against=Against("main", compare_results(report.results, report.results)))


def formats(report: Report) -> list[str]:
    everything = click.unstyle(TerminalView(200, everything=True).text(report, Path("r/index.html")))
    return [screen(report), everything, render_markdown(report), html.unescape(render_page(report))]


@pytest.mark.parametrize(
    "unknown", [SLOW_START, NO_JOURNEY, UNREAD, replace(SLOW_START, not_checked=NotChecked.NO_ACCESS)]
)
def test_a_fail_has_what_is_undecided_between_its_errors_and_its_warnings(unknown: Result) -> None:
    for text in formats(report_of(*WARNINGS, unknown, LOSS)):
        assert text.index(LOSS.message) < text.index(unknown.message) < text.index("Untidy")


def test_a_stand_in_is_no_failed_start_and_counts_only_with_strict() -> None:
    stand_in = NOT_STARTED.unknown(API, "A stand-in ran.", origin=Origin.STAND_IN, not_checked=NotChecked.NO_ACCESS)
    report = report_of(*WARNINGS, stand_in, LOSS)
    assert "NOT TESTED" not in screen(report)
    assert "NOT TESTED Whether workloads start (api)" in screen(replace(report, strict=True))


def test_a_stand_in_that_decides_the_verdict_is_no_failed_start() -> None:
    stand_in = NOT_STARTED.unknown(API, "A stand-in ran.", origin=Origin.STAND_IN)
    assert "UNKNOWN Whether workloads start (api)" in screen(report_of(stand_in))
    assert "UNKNOWN api failed to start" in screen(report_of(SLOW_START))


def test_a_screen_full_of_errors_still_names_what_is_undecided() -> None:
    errors = [crash(f"Pod p{number}") for number in range(40)]
    text = screen(report_of(*errors, SLOW_START, NO_JOURNEY, UNREAD, *WARNINGS))
    assert "UNKNOWN api failed to start" in text
    assert "UNKNOWN 2 more: web, queue" in text
    assert "Untidy" not in text


def test_only_what_became_ready_has_run_also_if_both_versions_crash() -> None:
    report = unchanged(report_of(crash(API, "KeyError: PORT"), DRILLED, history=[start(WEB), start(API, ok=False)]))
    assert report.status == "PASS"
    for text in formats(report):
        assert "1 of 2 workloads ran their own application. Not tested: api did not start;" in text
        assert "api failed to start in both versions" in text
        assert "KeyError: PORT" in text
    assert step_lines(report)[2].word == "warning"
    assert json.loads(render_json(report, Path()))["coverage"]["own_programs"] == 2


@pytest.mark.parametrize("name", ["route-not-served", "url-fails", "route-fails", "journey-fails"])
def test_what_fails_in_both_versions_is_not_tested_unless_it_is_accepted(name: str) -> None:
    failure = Rule(name, Step.STARTS, Severity.WARNING, "It fails", "Add urls.").failed(WEB, "/board answers 404.")
    for text in formats(unchanged(report_of(failure, *WARNINGS))):
        assert all(words in text for words in ("/board answers 404.", "Add urls.", "in both versions of web"))
    assert "both versions" not in screen(unchanged(report_of(replace(failure, accepted="known"), *WARNINGS)))


def test_an_unknown_of_both_versions_is_shown() -> None:
    for text in formats(unchanged(report_of(UNREAD, DRILLED))):
        assert UNREAD.message in text
        assert "and 1 UNKNOWN unchanged" in text


def test_a_new_warning_that_fails_a_comparison_keeps_its_line() -> None:
    old = [crash(f"Pod p{number}") for number in range(40)]
    report = report_of(*old, WARNINGS[0])
    assert "WARNING Untidy" in screen(replace(report, against=Against("main", compare_results(old, report.results))))


@pytest.mark.parametrize("is_comparing", [False, True])
def test_a_failed_start_or_journey_is_news_once(is_comparing: bool) -> None:
    news = News(200, is_comparing=is_comparing)
    results = [*WARNINGS, UNREAD, NOT_TESTED.unknown(API, "It met no drill.", not_checked=NotChecked.NO_ACCESS)]
    assert bool(news.text(report_of(*results))) is not is_comparing
    for result in (SLOW_START, NO_JOURNEY, crash(WEB), crash("Pod other")):
        results.append(result)
        assert news.text(report_of(*results)).count(result.message) == 1
        assert not news.text(report_of(*results))


TWO_CRASHES = report_of(
    crash(WEB, "KeyError: PORT", "stopping", "closing", "bye"),
    crash(API, "starting", "no licence"),
    *(NO_RETURN.unknown(subject, "It was not running.") for subject in (WEB, API)),
    *WARNINGS,
    history=[start(WEB, ok=False), start(API, ok=False)],
)


def test_two_applications_that_crash_have_their_own_evidence_and_fix() -> None:
    for text in formats(TWO_CRASHES):
        assert all(words in text for words in ("KeyError: PORT", "no licence", "2 errors"))
        assert text.count(NOT_STARTED.fix) == 2


@pytest.mark.parametrize(("log", "causes"), [(("KeyError: PORT",), 1), ((), 2)])
def test_only_the_same_log_joins_two_crashes(log: tuple[str, ...], causes: int) -> None:
    assert len(causes_of(report_of(crash(WEB, *log), crash(API, *log)))) == causes


def test_a_divided_cause_keeps_its_key_and_the_page_accepts_one_part() -> None:
    def accepted_by(text: str) -> list[str]:
        entries = parse_acceptances(text, "accepted.yaml")
        results = with_acceptances(TWO_CRASHES.results, entries, date(2030, 1, 1), cause_keys(TWO_CRASHES))
        return [result.subject for result in results if result.accepted]

    key = "does-not-start/crashloopbackoff"
    (cause,) = (cause for cause in json.loads(render_json(TWO_CRASHES, Path()))["causes"] if cause["key"] == key)
    assert cause["subjects"] == [WEB, API]
    assert [part["subjects"] for part in cause["parts"]] == [[WEB], [API]]
    assert accepted_by(f"- {{cause: {key}, reason: known}}") == [WEB, API]
    assert accepted_by(re.findall(r"<pre>(- cause[^<]*)", html.unescape(render_page(TWO_CRASHES)))[0]) == [WEB]


def journey(found: dict[str, int], *, hit: str = WEB, part: str = "kill", ok: bool = True) -> list:
    """Three writes, of which ``c`` is not acknowledged."""
    target = "Journey order"
    timing = {"latency_s": 0.0, "intended_s": 0.0}
    tallies = [{"store": None, "usual": 1, "found": found}]
    return [
        seen(ops.JOURNEY, target, part=part, entries=[WEB], path=[WEB]),
        *(seen(ops.JOURNEY_WRITE, target, ok=name != "c", at_s=1, part=part, id=name, **timing) for name in "abc"),
        seen(ops.JOURNEY_COUNT, target, ok=ok, at_s=2, part=part, hit=[hit], when="", tallies=tallies),
    ]


@pytest.mark.parametrize(
    ("history", "sentence"),
    [
        ([], "No write was sent through web."),
        (journey({"a": 1, "b": 1, "c": 0}), "2 of 2 writes through web survived."),
        (journey({"a": 1, "b": 0, "c": 1}), "1 of 2 writes through web survived."),
        (journey({"a": 1}) + journey({"a": 0, "b": 0}, part=ops.UPGRADE), "1 of 3 writes through web survived."),
        (journey({"a": 1, "b": 1}, hit=API), "No write through web was tested in a drill."),
        (journey({}, ok=False), "No write through web was tested in a drill."),
    ],
)
def test_the_verdict_counts_the_writes_that_met_a_fault(history: list, sentence: str) -> None:
    assert verdict_sentence(report_of(DRILLED, history=[start(WEB), *history])).endswith(sentence)


def test_no_fix_is_proposed_while_the_verdict_is_unknown() -> None:
    warning = replace(LOSS, severity=Severity.WARNING)
    written = [start(WEB), *journey({"a": 1})]
    assert "--fix" in screen(report_of(DRILLED, warning, history=written))
    assert "--fix" not in screen(report_of(UNREAD, warning, history=written))


def test_without_a_write_the_next_step_is_a_journey() -> None:
    report = report_of(DRILLED, *WARNINGS)
    assert "Next: add a journey to sim.toml" in screen(report)
    assert all("sim docs journeys" in text for text in formats(report))
    assert "Next: add the report's journeys.toml" in screen(replace(report, journey_drafts="[[journeys]]"))
    assert "Next: sim verify k8s --fix then add a journey" in screen(report_of(LOSS))
    failed = seen(ops.JOURNEY, "Journey order", ok=False)
    assert "Next: get the journey in sim.toml to work" in screen(report_of(NO_JOURNEY, history=[start(WEB), failed]))
    written = report_of(DRILLED, history=[start(WEB), *journey({"a": 1})])
    assert not any("sim docs journeys" in text for text in formats(written))
