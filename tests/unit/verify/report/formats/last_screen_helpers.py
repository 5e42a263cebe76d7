"""The last screen of a verification with given results."""

from __future__ import annotations

from pathlib import Path

import click

from sim.result import Result, Step, StepRun
from sim.verify.checks.coverage import coverage_of
from sim.verify.events import operations as ops
from sim.verify.report.formats.terminal import TerminalView
from sim.verify.report.model import Report
from tests.unit.samples.verifications.verify_live_sample import deployment, inventory_of, seen

WEB = "Deployment shop/web"
SHOP = inventory_of(deployment("web"), deployment("api"))


def start(subject: str, *, ok: bool = True):
    cause = {} if ok else {"reason": "CrashLoopBackOff", "message": ""}
    return seen(ops.START, subject, ok=ok, own_program=True, stand_ins=[], is_application=True, **cause)


def report_of(*results: Result, history=()) -> Report:
    steps = [StepRun(step, tuple(result for result in results if result.rule.step is step)) for step in Step]
    coverage = coverage_of([seen(ops.CLUSTER, "", shared=False), *(history or [start(WEB)])], SHOP)
    return Report(("k8s",), "", steps=tuple(run for run in steps if run.results), coverage=coverage)


def screen(report: Report) -> str:
    text = click.unstyle(
        TerminalView(80, everything=False, command="sim verify k8s").text(report, Path("r/index.html"))
    )
    assert max(map(len, text.splitlines())) <= 80
    text = text.rpartition("In all, worst first:\n")[2]
    assert len(text.splitlines()) <= 23
    return " ".join(text.split())
