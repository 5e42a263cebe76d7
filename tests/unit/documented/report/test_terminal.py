"""What a terminal shows at the end of a run: order, width, colours, encoding and escaping."""

from __future__ import annotations

import io
import re
from dataclasses import replace
from pathlib import Path

import pytest
from rich.console import Console

from sim.documented.record import Record
from sim.documented.report.terminal import print_record
from sim.verdict import Status
from tests.unit.samples.report_sample import sample_record, sample_topology


@pytest.fixture(scope="module")
def record() -> Record:
    return sample_record(sample_topology())


@pytest.fixture(autouse=True)
def _outside_ci(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delenv("CI", raising=False)


def _printed(
    record: Record, *, encoding: str = "utf-8", terminal: bool = True, colours: bool = False, report: Path | None = None
) -> str:
    buffer = io.BytesIO()
    stream = io.TextIOWrapper(buffer, encoding=encoding, newline="\n")
    console = Console(file=stream, width=80, force_terminal=terminal, color_system="standard" if colours else None)
    print_record(console, record, report)
    stream.flush()
    return buffer.getvalue().decode(encoding)


def test_scenarios_have_a_line_each_followed_by_failures_and_the_verdict(record: Record) -> None:
    lines = _printed(record, report=Path("reports/latest/index.html")).splitlines()
    for result in record.scenarios:
        assert any(result.name in line and result.verdict in line for line in lines[: len(record.scenarios)])
    text = "\n".join(lines[len(record.scenarios) :])
    order = [
        text.index("Not provable on these images"),
        text.index("mysqld-exporter: connection reset by peer"),
        text.index("an anonymous client read an object of bucket sav"),
        text.index("anonymous GET sav/attachment-1.pdf: 200"),
        text.index("15 passed, 2 failed, 1 unknown, 1 not provable"),
        text.index("FAIL  2 of 18 scenarios failed"),
        text.index("Run it again: sim run "),
        text.index("Report: reports/latest/index.html"),
    ]
    assert order == sorted(order)


def test_lines_fit_into_80_columns_except_the_command_and_the_report_path(record: Record) -> None:
    """Those two are for copying."""
    long = replace(record.scenarios[0], name="conformance/" + "n" * 90, reason="r" * 300)
    path = Path("/very" * 30) / "index.html"
    *lines, again, last = _printed(replace(record, scenarios=(*record.scenarios, long)), report=path).splitlines()
    assert max(map(len, lines)) <= 80
    assert again.startswith("Run it again: sim run ")
    assert last == f"Report: {path}"


def test_a_run_on_a_stack_that_is_up_is_repeated_there(record: Record) -> None:
    """That stack decides the environment and stays up: ``--env`` and ``--keep`` would be refused."""
    reused = replace(record, environment="production", options=("--reuse", "--stack", "shop"))
    assert _printed(reused).splitlines()[-1].endswith(f" --stack shop --seed {record.seed}")
    assert "--reuse" not in _printed(reused)
    assert _printed(replace(reused, options=("--stack", "shop"))) == _printed(reused)


def test_key_number_comes_before_the_reason_which_is_cut_between_words(record: Record) -> None:
    drill = replace(record.scenarios[0], name="failover/x", numbers={"rto_ms": 480.0, "lost": 0.0}, reason="word " * 40)
    line = _printed(replace(record, scenarios=(drill,) * 4)).splitlines()[0]
    assert re.fullmatch(r"✓ PASS +\S failover/x RTO 480 ms, 0 lost  (word )+…", line), line


@pytest.mark.parametrize("in_ci", [False, True])
def test_a_log_has_whole_lines_and_words_for_marks(
    record: Record, monkeypatch: pytest.MonkeyPatch, *, in_ci: bool
) -> None:
    if in_ci:
        monkeypatch.setenv("CI", "true")
    long = replace(record.scenarios[0], reason="word " * 40)
    text = _printed(replace(record, scenarios=(long, *record.scenarios[1:])), terminal=in_ci)
    assert text.splitlines()[0].count("word") == 40
    assert "[not provable on these images; servers: " in text
    assert not set(text) & set("…✓✗≈≠")
    assert "Servers: " not in text


def test_a_long_log_summarises_passes_by_group_but_not_failures_or_measurements(record: Record) -> None:
    one = replace(record.scenarios[0], verdict=Status.PASS, reason="as promised", beyond_fidelity=False)
    passes = [replace(one, name=f"conformance/c{number}") for number in range(40)]
    drills = [replace(one, name=f"failover/f{number}") for number in range(4)]
    failure = replace(one, name="conformance/bad", verdict=Status.FAIL, reason="broken")
    text = _printed(replace(record, scenarios=(*passes, failure, *drills)), terminal=False)
    assert text.startswith("PASS    conformance: 40 passed [servers: ")
    assert {each.name for each in passes} <= set(text.replace(",", "").split())
    assert ("FAIL    conformance/bad: " in text, text.count("as promised")) == (True, len(drills))
    assert _printed(replace(record, scenarios=tuple(passes)), terminal=False).count("as promised") == len(passes)


def test_key_number_of_an_alert_is_when_it_fired(record: Record) -> None:
    alert = replace(record.scenarios[0], numbers={"fired_after_ms": 480.0, "rto_ms": 14_500.0, "lost": 0.0})
    line = _printed(replace(record, scenarios=(alert,) * 4)).splitlines()[0]
    assert "fired after 480 ms" in line
    assert "RTO" not in line


def test_reason_of_a_single_scenario_is_printed_in_full(record: Record) -> None:
    alone = replace(record.scenarios[0], reason="word " * 40)
    assert _printed(replace(record, scenarios=(alone,))).count("word") == 40


def test_output_has_colour_codes_only_on_a_terminal(record: Record) -> None:
    assert "\x1b" not in _printed(record, terminal=False)
    assert "\x1b[" in _printed(record, colours=True)


def test_no_color_variable_turns_colours_off(record: Record, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("NO_COLOR", "1")
    text = _printed(record, colours=True)
    assert "\x1b[31m" not in text
    assert "\x1b[32m" not in text
    assert "✗ FAIL" in text.replace("\x1b[1m", "").replace("\x1b[0m", "")


def test_ascii_terminal_gets_ascii_symbols(record: Record) -> None:
    """As with the locale C."""
    tainted = replace(record, scenarios=(replace(record.scenarios[0], reason="café → ✗", verdict=Status.FAIL),))
    text = _printed(tainted, encoding="ascii")
    assert "x FAIL" in text
    assert "caf?" in text


def test_terminal_escapes_and_rich_markup_in_evidence_have_no_effect(record: Record) -> None:
    hostile = "\x1b[2J\x1b]0;title\x07[bold red]x[/bold red] :smile: \x08\x07\r"
    tainted = replace(
        record, scenarios=(replace(record.scenarios[0], verdict=Status.FAIL, reason=hostile, evidence=(hostile,)),)
    )
    text = _printed(tainted)
    assert not set(text) & {"\x1b", "\x07", "\x08", "\r"}
    assert "[bold red]x[/bold red] :smile:" in text


def test_run_without_scenarios_prints_unknown_and_the_reason(record: Record) -> None:
    text = _printed(replace(record, scenarios=(), verdict=Status.UNKNOWN))
    assert "UNKNOWN  No scenario ran, so there is no verdict on the platform." in text


def test_duration_is_repeated_only_for_a_scenario_that_has_one(record: Record) -> None:
    """For any other, ``--minutes`` would be refused."""
    assert " --minutes 120 " in _printed(replace(record, minutes={result.name: 120.0 for result in record.scenarios}))
    assert "--minutes" not in _printed(replace(record, minutes={"failover/game-day": 120.0}))
