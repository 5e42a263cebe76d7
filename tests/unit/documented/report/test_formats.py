"""Each command's report in each format is what ``pinned_reports`` has. After a change on purpose: SIM_PIN=1 pytest."""

from __future__ import annotations

import os
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path
from xml.etree import ElementTree as ET

import click
import pytest

from sim import __version__
from sim.checks.statistics.changes import Call
from sim.documented.comparison.model import Comparison, ComparisonRequest, VerdictChange
from sim.documented.comparison.runs import ComparedBuild
from sim.documented.record import LeftOut, Record
from sim.documented.report.comparison import render_comparison_junit
from sim.documented.report.run_junit import render_junit
from sim.manifests.audit import model as audit
from sim.not_checked import NotChecked
from sim.result import Origin, Place, Rule, Severity, Step, StepRun
from sim.verdict import Status
from sim.verify.checks.against import compare_results
from sim.verify.report.formats import junit, sarif
from sim.verify.report.formats.audit import WRITERS
from sim.verify.report.formats.markdown import render_markdown
from sim.verify.report.formats.terminal import TerminalView
from sim.verify.report.model import Against, Report
from tests.unit.samples.report_sample import sample_record, sample_topology

_PINNED = Path(__file__).with_name("pinned_reports")
_DB, _WEB = "Deployment shop/db", "Deployment shop/web"


def _run() -> Record:
    record = sample_record(sample_topology())
    one_of_each = {(each.verdict, each.beyond_fidelity, bool(each.evidence)): each for each in record.scenarios}
    left_out = (LeftOut("edge/certificate", "It has one.", "3", "the stack lacks traefik"),)
    return replace(record, scenarios=tuple(one_of_each.values()), images=record.images[:1], left_out=left_out)


def _comparison() -> Comparison:
    verdicts = tuple(VerdictChange(f"failover/{call.name.lower()}", 0, 2, call, "it failed twice") for call in Call)
    old, new = ComparedBuild("old", ()), ComparedBuild("new", ())
    return Comparison(old, new, ComparisonRequest(), False, 0.95, (), verdicts, ())  # noqa: FBT003


def _audit() -> audit.Audit:
    broken, likely, fine, unasked = (
        audit.AuditRule(name, severity, f"It is {name}", f"Because it is {name}.", f"Change what is {name}.")
        for name, severity in (
            ("broken", audit.Severity.ERROR),
            ("likely", audit.Severity.WARNING),
            ("fine", audit.Severity.ERROR),
            ("unasked", audit.Severity.ERROR),
        )
    )
    findings = (
        broken.failed("", "a template", place=Place("/charts/my shop/a.yaml", 3), fix="name its chart"),
        broken.failed(_DB, "it has no port", place=Place("k8s/my db.yaml", 7)),
        broken.failed(_WEB, "it may have none", place=Place("k8s/web.yaml", 2), severity=Severity.WARNING),
        likely.failed(_WEB, "it has one replica", place=Place("k8s/web.yaml", 9)),
    )
    kinds, judged = {"Deployment": 2}, (broken, likely, fine)
    return audit.Audit(Path("k8s"), Path(), kinds, judged, findings, ("a note",), {unasked: "no server"}, "v1.34")


def _verification() -> Report:
    lost = Rule("lost", Step.SURVIVES, Severity.CRITICAL, "Writes are lost", "Mount a PVC.", "Writes survive")
    alone = Rule("alone", Step.SURVIVES, Severity.WARNING, "It has one replica")
    starts, slow, loud = (Rule(name, Step.STARTS, Severity.ERROR, f"It {name}") for name in ("starts", "waits", "logs"))
    started = (
        starts.passed(_DB, "Ready.", numbers={"ready_s": 2.0}),
        slow.unknown(_WEB, "It waits for a node.", "0/3 nodes"),
        loud.unknown(_WEB, "A stand-in ran.", origin=Origin.STAND_IN, not_checked=NotChecked.REPORTED_ELSEWHERE),
    )
    survived = (
        lost.failed(
            _DB, "4 of 4 rows were lost.", "on an emptyDir", aspect="pod deleted", place=Place("k8s/db.yaml", 8)
        ),
        alone.failed(_WEB, "It was down."),
        replace(alone.failed(_DB, "It was down."), accepted="only a test"),
    )
    steps = (StepRun(Step.STARTS, started, 2.5), StepRun(Step.ISOLATED, ()), StepRun(Step.SURVIVES, survived, 61.0))
    return Report(("k8s",), "2030-01-01T00:00:00+00:00", objects=4, workloads=2, steps=steps, notes=("a note",))


def _against() -> Report:
    report = _verification()
    old = [replace(each, status=Status.PASS) if each.rule.name == "lost" else each for each in report.results]
    return replace(report, against=Against("main", compare_results(old, report.results)))


_REPORTS: dict[str, Callable[[], str]] = {
    "run.xml": lambda: render_junit(_run()),
    "compare.xml": lambda: render_comparison_junit(_comparison()),
    "audit.xml": lambda: WRITERS["junit"](_audit()),
    "audit.sarif": lambda: WRITERS["sarif"](_audit()),
    "audit.txt": lambda: WRITERS["terminal"](_audit()),
    "audit.json": lambda: WRITERS["json"](_audit()),
    "verify.xml": lambda: junit.render_junit(_verification()),
    "verify.sarif": lambda: sarif.render_sarif(_verification()),
    "verify.md.txt": lambda: render_markdown(_verification()),
    "verify.txt": lambda: TerminalView(100, everything=False).text(_verification(), Path("index.html")),
    "against.xml": lambda: junit.render_junit(_against()),
    "against.sarif": lambda: sarif.render_sarif(_against()),
}


@pytest.mark.parametrize("file", _REPORTS)
def test_a_report_is_as_pinned(file: str) -> None:
    text = click.unstyle(_REPORTS[file]()).replace(f'"{__version__}"', '"VERSION"')
    if file.endswith(".xml"):  # the order of attributes means nothing
        text = ET.canonicalize(text)
    if os.environ.get("SIM_PIN"):
        (_PINNED / file).write_text(text, encoding="utf-8")
    assert text == (_PINNED / file).read_text(encoding="utf-8")
