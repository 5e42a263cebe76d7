"""``--against``: evidence that has disappeared is never better, and evidence that is new is never worse."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path

import pytest

from sim.checks.findings import DataFault
from sim.facts import NO_FACTS, Facts, Problem
from sim.not_checked import NotChecked
from sim.result import Origin, Result, Rule, Severity, Step
from sim.verdict import Fidelity
from sim.verify.checks.against import compare_results
from sim.verify.checks.isolated.connections import OPEN_SERVER
from sim.verify.checks.left_out import left_out
from sim.verify.checks.outcome import Changes, no_evidence
from sim.verify.checks.starts.workloads import NOT_STARTED
from sim.verify.checks.survives.availability import SINGLE_POINT
from sim.verify.checks.survives.data.durability import WRITES_LOST
from sim.verify.checks.survives.recovery import NO_RETURN
from sim.verify.earlier_releases import with_facts
from sim.verify.saved.writing import as_builtins
from tests.unit.samples.auditing import audit_manifests
from tests.unit.samples.repositories import deployment

_DB = "Deployment shop/db"
_LOST = WRITES_LOST.failed(_DB, "lost", aspect="pod deleted")
_KEPT = WRITES_LOST.passed(_DB, "kept", aspect="pod deleted")
_KEPT_IN_A_CRASH = replace(_KEPT, aspect="pod killed")
_NOT_WRITTEN = WRITES_LOST.unknown(_DB, "a stand-in ran", origin=Origin.STAND_IN, not_checked=NotChecked.NO_ACCESS)
_STARTS = NOT_STARTED.passed(_DB, "Ready")
_STAND_IN = NOT_STARTED.unknown(_DB, "a stand-in ran", origin=Origin.STAND_IN, not_checked=NotChecked.NO_ACCESS)
_CRASHES_HERE = NOT_STARTED.unknown(_DB, "It crashes here, but its host is outside")
_RECOVERS, _ALONE = NO_RETURN.passed(_DB, "back"), SINGLE_POINT.failed(_DB, "down")
_OPEN = OPEN_SERVER.failed(_DB, "open")
_BLIND = no_evidence(Step.SURVIVES).unknown("", "none of your programs ran")
_REFUSED = Rule("refused", Step.ACCEPTED, Severity.ERROR, "An API server refuses it")
_UNASKED = _REFUSED.unknown("", "--no-server", not_checked=NotChecked.NO_ACCESS)

_CASES: dict[str, tuple[list[Result], list[Result], str]] = {
    "a loss is fixed": ([_LOST], [_KEPT], "better"),
    "a loss is new": ([_KEPT], [_LOST], "worse"),
    "another copy shows it in a later drill": ([_LOST], [_LOST, replace(_LOST, aspect="rollout")], ""),
    "a later drill had kept the writes": (
        [_LOST, replace(_KEPT, aspect="rollout")],
        [_LOST, replace(_LOST, aspect="rollout")],
        "worse",
    ),
    "an earlier drill loses them too": ([_LOST], [replace(_LOST, aspect="pod killed"), _LOST], "worse"),
    "a loss stays": ([_LOST], [_LOST], ""),
    "a server became a stand-in": ([_LOST], [_NOT_WRITTEN], "undecided"),
    "a stand-in became a server that loses": ([_NOT_WRITTEN], [_LOST], "undecided"),
    "a stand-in became a server that keeps": ([_NOT_WRITTEN], [_KEPT], ""),
    "a stand-in stays": ([_STAND_IN], [_STAND_IN], ""),
    "a server is no longer recognised": ([_LOST, _RECOVERS], [_RECOVERS], ""),
    "only another drill passed": ([_LOST], [_KEPT_IN_A_CRASH], ""),
    "its drill was left out": ([_LOST], [_KEPT_IN_A_CRASH, left_out(Step.SURVIVES, "to delete", "no")], "undecided"),
    "it passes on another image": ([_LOST], [replace(_KEPT, fidelity=Fidelity.SAME_SOFTWARE)], "undecided"),
    "a program became a stand-in": ([_STARTS], [_STAND_IN], "undecided"),
    "a stand-in became a program that crashes": ([_STAND_IN], [_CRASHES_HERE], "undecided"),
    "a doubt stays": ([_CRASHES_HERE], [_CRASHES_HERE], ""),
    "a second replica": ([_ALONE, _RECOVERS], [_RECOVERS], "better"),
    "no evidence on both sides": ([_BLIND], [_BLIND], "undecided"),
    "no evidence before": ([_BLIND], [_LOST], "undecided"),
    "no evidence now": ([_ALONE], [_BLIND], "undecided"),
    "an old report has no extent": ([_OPEN], [replace(_OPEN, extent={"web": 1})], ""),
    "an object is accepted now": ([_REFUSED.failed(_DB, "no")], [_REFUSED.passed("", "none")], "better"),
    "broken YAML is fixed, and no side asked an API server": (
        [_REFUSED.failed(_DB, "no"), replace(_UNASKED, rule=replace(_REFUSED, name="warned"))],
        [_UNASKED, replace(_REFUSED, name="other").passed("", "none")],
        "better",
    ),
    "no API server was asked": (
        [_REFUSED.failed(_DB, "no")],
        [_UNASKED],
        "undecided",
    ),
}


@pytest.mark.parametrize("case", _CASES)
def test_a_change_is_called_what_the_evidence_shows(case: str) -> None:
    old, new, expected = _CASES[case]
    changes = compare_results(old, new)
    found = [word for word in ("worse", "better", "undecided") for _ in getattr(changes, word)]
    assert found == [expected] * bool(expected)


def _audited(folder: Path, *secrets: str, replicas: int = 2) -> list[Result]:
    """The findings for a database with several replicas, whose variables come from Secrets that do not exist."""
    variables = [{"name": name.upper(), "valueFrom": {"secretKeyRef": {"name": name, "key": "k"}}} for name in secrets]
    (folder / "db.yaml").write_text(deployment("db", image="mysql:8.0", replicas=replicas, env=variables))
    return list(audit_manifests(folder, folder).findings)


def test_a_reworded_old_side_is_unchanged(tmp_path: Path) -> None:
    findings = _audited(tmp_path, "first", "second")
    changes = compare_results([replace(finding, message="in other words") for finding in findings], findings)
    assert changes == Changes(worse=(), better=(), undecided=(), unchanged=len(findings))


def test_a_reworded_reason_for_asking_no_api_server_is_no_doubt() -> None:
    unasked = replace(_UNASKED, facts=Facts(problem=Problem.NO_API_SERVER))
    broken_yaml = _REFUSED.failed(_DB, "no")
    old = [broken_yaml, replace(unasked, message="in other words")]
    assert compare_results(old, [broken_yaml, unasked]).undecided == ()


@pytest.mark.parametrize("has_facts", [True, False])
@pytest.mark.parametrize("secrets", [("second", "first"), ("second",)])
def test_another_missing_secret_is_worse_and_another_number_is_not(
    tmp_path: Path, secrets: tuple[str, ...], has_facts: bool
) -> None:
    old = _audited(tmp_path, "first")
    if not has_facts:
        old = [with_facts(replace(finding, facts=NO_FACTS)) for finding in old]
    changes = compare_results(old, _audited(tmp_path, *secrets, replicas=3))
    assert [finding.facts.referenced for finding in changes.worse] == ["Secret second"]
    assert len(changes.better) + changes.unchanged == len(old)
    assert len(changes.better) == int("first" not in secrets)


def test_the_old_sides_loss_can_be_stored() -> None:
    lost = WRITES_LOST.failed(_DB, "lost", DataFault("3 rows are missing"))

    assert as_builtins([lost, _KEPT])[0]["evidence"] == ("3 rows are missing",)
