"""The timeline of a run: from the stopwatch to the terminal, the page and the JSON document."""

from __future__ import annotations

import json
from pathlib import Path

import click
import msgspec
import pytest

from sim.verify.report.formats.document import render_json
from sim.verify.report.formats.page import render_page
from sim.verify.report.formats.terminal import TerminalView
from sim.verify.report.model import Report
from sim.verify.report.time_spent import RunPhase, totals_of
from sim.verify.stopwatch import Reading, Stopwatch


def _stopwatch(*readings):
    """Each reading is the time and the idle time."""
    return Stopwatch((Reading(*reading) for reading in readings).__next__)


@pytest.fixture
def report():
    run = _stopwatch((100, 0), (120, 2), (120, 2), (120, 2), (130, 7), (160, 22), (160, 22), (165, 23))
    run.begin(RunPhase.STARTING, "the cluster")
    run.stop()
    quick, slow = run.for_group("blog"), run.for_group("<shop>")
    quick.begin(RunPhase.FAULT, "outage")
    slow.begin(RunPhase.RECOVERY, "rollout")
    quick.stop()
    slow.stop()
    run.begin(RunPhase.CLEANUP, "the cluster")
    run.stop()
    return Report(paths=("k8s",), started_at="", timeline=run.spans())


def test_the_totals_follow_the_slowest_group_and_add_up_to_the_run(report):
    assert list(map(str, totals_of(report.timeline))) == [
        "40 s waiting for recovery, cores 50% busy",
        "20 s starting, cores 90% busy",
        "5 s cleaning up, cores 80% busy",
    ]


def test_an_interrupted_phase_goes_on_and_unknown_load_is_not_given():
    run = _stopwatch((0, None), (1, None), (11, None), (13, None))
    run.begin(RunPhase.CHECKING, "step 1")
    with run.during(RunPhase.STARTING, "the cluster"):
        pass
    run.stop()
    assert list(map(str, totals_of(run.spans()))) == ["10 s starting", "3 s probing and reading back"]


def test_each_format_has_it_and_it_is_stored(report):
    assert "40 s waiting for recovery" in click.unstyle(
        TerminalView(80, everything=True).text(report, Path("index.html"))
    )
    page = render_page(report)
    assert "outage: 10.0 s injecting and holding faults" in page
    assert "<b>&lt;shop&gt;</b>" in page
    assert json.loads(render_json(report, Path()))["timeline"][0] == {
        "phase": "starting",
        "what": "the cluster",
        "from_s": 0,
        "to_s": 20,
        "group": "",
        "copy": 0,
        "busy_share": 0.9,
    }
    assert msgspec.convert(msgspec.to_builtins(report), Report) == report


def test_a_report_without_a_live_step_has_none():
    assert 'id="time"' not in render_page(Report(paths=("k8s",), started_at=""))
