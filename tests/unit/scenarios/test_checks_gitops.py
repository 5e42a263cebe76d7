"""The GitOps checks on histories as a cluster wrote them, and on the same with one wrong detail."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from typing import Any

import pytest
from sim.scenarios.kubernetes.checks import gitops as checks
from sim.scenarios.kubernetes.gitops import SCENARIOS

from sim.checks import operations as ops
from sim.cluster.inspection.parts import stand_ins
from sim.documented.checks.judging import judge
from sim.history import Observation, Outcome
from sim.scenario import Evidence
from sim.topology.load import read_topology_file
from sim.verdict import Status

_TOPOLOGY = read_topology_file(None).topology
_BY_NAME = {scenario.name.removeprefix("kubernetes/gitops-"): scenario for scenario in SCENARIOS}
_USUAL = {"sync": "Synced", "at_head": True, "message": "", "namespace": True, "release": "first", "replicas": 1}
_Steps = Mapping[str, Mapping[str, Any]]
_SECOND = {"release": "second"}
_NOTHING = {"sync": "OutOfSync", "namespace": False, "release": ""}
_EDITED = {"sync": "OutOfSync", "release": "edited"}
_REFUSAL = 'k8s/objects.yaml:20: Deployment a/workload: "workload" is invalid: spec.minReadySeconds: Invalid value: -1'

_DEPLOYED: _Steps = {checks.CREATED: {}, checks.COMMITTED: _SECOND, checks.SYNCED: _SECOND}
_WAITING: _Steps = {checks.CREATED: _NOTHING, checks.COMMITTED: _NOTHING, checks.SYNCED: _SECOND}
_PRUNED: _Steps = {checks.SYNCED: {}, checks.REMOVED: {**_SECOND, "extra": False}}
_KEPT: _Steps = {checks.SYNCED: {}, checks.REMOVED: {**_SECOND, "sync": "OutOfSync"}}
_HEALED: _Steps = {checks.SYNCED: {}, checks.DRIFTED: {}, checks.SCALED: {}}
_UNHEALED: _Steps = {checks.SYNCED: {}, checks.DRIFTED: _EDITED, checks.SCALED: {"replicas": 2}}
_ROLLED_BACK: _Steps = {
    checks.COMMITTED: _SECOND,
    checks.REVERTED: {},
    checks.REFUSED: {"sync": "OutOfSync", "message": _REFUSAL},
    checks.REFUSED_REVERTED: {},
}
_APPROVED: _Steps = {checks.DRIFTED: _EDITED, checks.SYNCED: {}}
_HISTORIES: Mapping[str, Mapping[str, _Steps]] = {
    "sync": {"development": _WAITING, "staging": _DEPLOYED, "production": _DEPLOYED, checks.OTHER_POLICY: _WAITING},
    "prune": {"development": _KEPT, "staging": _PRUNED, "production": _PRUNED, checks.OTHER_POLICY: _KEPT},
    "self-heal": {
        "development": _UNHEALED,
        "staging": _HEALED,
        "production": {**_HEALED, checks.SCALED: {"replicas": 2}},
        checks.OTHER_POLICY: _UNHEALED,
    },
    "rollback": {"staging": _ROLLED_BACK, "production": _ROLLED_BACK, checks.OTHER_BRANCH: {checks.REVERTED: _SECOND}},
    "approval": {"production": _APPROVED, checks.WITHOUT_SELF_HEAL: _APPROVED},
}
"""Scenario → environment, or the control (in production) → step → what differs from the usual."""


def _evidence(name: str, step: str = "", **wrong: Any) -> Evidence:
    """With ``wrong`` details after that step in production."""
    observations = []
    for trial, steps in _HISTORIES[name].items():
        environment, control = (trial, "") if trial in _TOPOLOGY.environments else ("production", trial)
        for one, differing in steps.items():
            detail = {**_USUAL, "extra": True, "by_hand": True, **differing, "step": one, "control": control}
            detail |= wrong if (trial, one) == ("production", step) else {}
            observations.append(Observation(0.0, name, "rig", ops.GITOPS, environment, Outcome.OK, detail))
    return Evidence(tuple(observations), _TOPOLOGY, "development", {one.component: one for one in stand_ins()})


@pytest.mark.parametrize("name", _BY_NAME)
def test_a_good_history_passes_only_with_its_control_and_proves_nothing_of_argo_cd(name: str) -> None:
    scenario, evidence = _BY_NAME[name], _evidence(name)
    assert scenario.judge(evidence).status is Status.PASS
    for kept in ((), tuple(o for o in evidence.observations if not o.detail["control"])):
        assert scenario.judge(replace(evidence, observations=kept)).status is Status.UNKNOWN
    result = judge(scenario, evidence)
    assert (result.verdict, result.beyond_fidelity) == (Status.UNKNOWN, True)
    assert "for Argo CD" in result.reason


@pytest.mark.parametrize(
    ("name", "step", "wrong", "contradiction"),
    [
        ("sync", checks.CREATED, {"namespace": False}, ""),
        ("sync", checks.COMMITTED, {"release": "first"}, ""),
        ("prune", checks.REMOVED, {"extra": True}, ""),
        ("prune", checks.REMOVED, {"by_hand": False}, ""),
        ("self-heal", checks.DRIFTED, {"release": "edited"}, ""),
        ("self-heal", checks.SCALED, {"replicas": 1}, ""),
        ("rollback", checks.REVERTED, _SECOND, ""),
        ("rollback", checks.REFUSED, _SECOND, ""),
        ("rollback", checks.REFUSED, {"message": "it failed"}, ""),
        ("approval", checks.DRIFTED, {"sync": "Synced", "release": "first"}, "C24"),
        ("approval", checks.SYNCED, _EDITED, ""),
    ],
)
def test_one_wrong_detail_fails(name: str, step: str, wrong: Mapping[str, Any], contradiction: str) -> None:
    verdict = _BY_NAME[name].judge(_evidence(name, step, **wrong))
    assert (verdict.status, verdict.contradiction) == (Status.FAIL, contradiction)
    assert verdict.reason.startswith(f"production, after {step}: ")
