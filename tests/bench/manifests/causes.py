"""Grouping 1,000 results of ``sim verify`` by cause, and writing them in every format. Seconds."""

from __future__ import annotations

import tempfile
import time
from collections.abc import Iterator
from pathlib import Path

from sim.facts import Facts, Problem
from sim.manifests.audit.audit import RULES
from sim.result import Place, Result, Step, StepRun
from sim.verify.checks.starts.workloads import NOT_STARTED
from sim.verify.checks.survives.availability import SINGLE_POINT
from sim.verify.checks.survives.data.durability import WRITES_LOST
from sim.verify.report.formats.terminal import TerminalView
from sim.verify.report.model import Report
from sim.verify.report.rows import ServerRow
from sim.verify.report.write import PAGE_FILE, write_report
from tests.bench.measuring import Figure, keep

_WORKLOADS = 100
_AUDIT = {rule.name: rule for rule in RULES}


def large_report(workloads: int = _WORKLOADS) -> Report:
    """Ten failures for each workload. Some share a cause with all others, and some have one of their own."""
    subjects = [f"Deployment shop/db-{number}" for number in range(workloads)]
    results = [each for number, subject in enumerate(subjects) for each in _failures(subject, number)]
    steps = (StepRun(step, tuple(each for each in results if each.rule.step is step)) for step in Step)
    servers = (ServerRow("mysql", each, "mysql:8.4", 1, "emptyDir", "its image", Place("k8s", 1)) for each in subjects)
    return Report(
        ("k8s",),
        "2030-01-01T00:00:00+00:00",
        workloads=workloads,
        servers=tuple(servers),
        steps=tuple(each for each in steps if each.results),
    )


def _failures(subject: str, number: int) -> Iterator[Result]:
    place = Place(f"k8s/db-{number}.yaml", 8)
    on_empty_dir = Facts(problem=Problem.NO_PVC, server="MySQL", entries="rows", volume_type="emptyDir")
    facts = {
        "data-not-persistent": on_empty_dir,
        "key-missing": Facts(referenced=f"Secret db-{number}", key="password"),
        "server-unreachable": Facts(denied=("ingress",), ports=(3306,)),
    }
    for rule, message in (
        ("data-not-persistent", "the data of MySQL in /var/lib/mysql is on emptyDir"),
        ("key-missing", f"Secret db-{number} has no key password"),
        ("server-unreachable", "accepts nobody on port 3306"),
        ("image-not-pinned", "image mysql:latest: which version runs depends on the day and the node"),
        ("password-literal", "MYSQL_PASSWORD holds a password or key in plain text"),
        ("container-privileged", "runAsUser: 0"),
    ):
        yield _AUDIT[rule].failed(subject, message, place=place, facts=facts.get(rule, Facts()))
    event = f"couldn't find key password in Secret shop/db-{number}"
    not_ready = Facts(reason="CreateContainerConfigError", quotes=(event,))
    yield NOT_STARTED.failed(
        subject, f"It cannot be configured ({not_ready.reason}).", event, place=place, facts=not_ready
    )
    yield SINGLE_POINT.failed(subject, f"It has one pod: up to {number} s of downtime.", place=place)
    for drill in ("pod deleted", "node drained"):
        rows = 20 + number
        yield WRITES_LOST.failed(
            subject,
            f"{rows} of {rows} acknowledged rows were lost when its {drill}.",
            aspect=drill,
            place=place,
            fix="Keep /var/lib/mysql on a PersistentVolumeClaim.",
            numbers={"lost": rows, "acknowledged": rows},
            facts=on_empty_dir,
        )


def measure(rounds: int, reports: Path) -> None:
    report, took_s = large_report(), []
    for _ in range(rounds):
        with tempfile.TemporaryDirectory(prefix="sim-bench-") as folder:
            began_s = time.perf_counter()
            write_report(report, Path(folder))
            TerminalView(80, everything=False).text(report, Path(folder, PAGE_FILE))
            took_s.append(time.perf_counter() - began_s)
    figure = Figure(f"Seconds to group and write {len(report.results):,} results", "≤", 2, took_s)
    keep("Causes", (figure,), {"took_s": took_s}, reports)
