"""The judges of ``kubernetes/*``. There is no Kubernetes in memory to sabotage, so they get written histories."""

from __future__ import annotations

from collections.abc import Sequence

import pytest
from sim.scenarios.kubernetes.table import SCENARIOS

from sim.history import Observation
from sim.verdict import Status, Verdict
from tests.unit.samples.histories.drill_histories import evidence
from tests.unit.samples.histories.kubernetes_claims_certificate_histories import CERT_MANAGER
from tests.unit.samples.histories.kubernetes_claims_histories import ACCESS_AND_ADMISSION, FAILED, UNSURE, change
from tests.unit.samples.histories.kubernetes_claims_monitoring_histories import MONITORING
from tests.unit.samples.histories.kubernetes_claims_pod_histories import WITH_PODS

CASES = {**ACCESS_AND_ADMISSION, **WITH_PODS, **MONITORING, "cert-manager": CERT_MANAGER}
_JUDGES = {scenario.name.removeprefix("kubernetes/"): scenario.judge for scenario in SCENARIOS}
_every_scenario = pytest.mark.parametrize("name", CASES)


def _judged(name: str, history: Sequence[Observation]) -> Verdict:
    return _JUDGES[name](evidence(history))


def test_every_scenario_has_histories_of_each_kind() -> None:
    """Those about GitOps have theirs in test_checks_gitops.py."""
    assert CASES.keys() == {name for name in _JUDGES if not name.startswith("gitops-")}
    assert all(case.good and case.failing and case.harmless for case in CASES.values())


def test_no_scenario_is_part_of_the_short_verification() -> None:
    assert all(scenario.cluster and not scenario.essential for scenario in SCENARIOS)


@_every_scenario
def test_good_history_passes_and_names_what_the_control_found(name: str) -> None:
    verdict = _judged(name, CASES[name].good)
    assert verdict.status is Status.PASS, verdict.reason
    assert any("fails, as it must" in line for line in verdict.evidence)


@_every_scenario
def test_bad_histories_fail(name: str) -> None:
    for words, spoil in CASES[name].failing.items():
        verdict = _judged(name, spoil(CASES[name].good))
        assert (verdict.status, words in verdict.reason) == (Status.FAIL, True), (words, verdict.reason)


@_every_scenario
def test_control_that_did_not_fail_or_did_not_run_is_unknown(name: str) -> None:
    case = CASES[name]
    trial = [o for o in case.good if not o.detail.get("control")]
    for history in (trial, *(disarm(case.good) for disarm in case.harmless)):
        assert _judged(name, history).status is Status.UNKNOWN


@_every_scenario
def test_unclear_histories_are_unknown(name: str) -> None:
    case = CASES[name]
    assert _judged(name, ()).status is Status.UNKNOWN
    assert _judged(name, [o for o in case.good if o.detail.get("control")]).status is Status.UNKNOWN
    for words, blur in case.unclear.items():
        verdict = _judged(name, blur(case.good))
        assert (verdict.status, words in verdict.reason) == (Status.UNKNOWN, True), (words, verdict.reason)


def test_unready_pod_that_answers_503_is_the_documents_contradiction_only_if_nothing_else_is_wrong() -> None:
    case = CASES["unready-rollout"]
    answered = change({"target": "at 13"}, UNSURE, status=503)(case.good)
    verdict = _judged("unready-rollout", answered)
    assert (verdict.status, verdict.contradiction) == (Status.FAIL, "C35")
    assert not _judged("failed-rollout", answered).contradiction
    for spoil in (*case.failing.values(), *case.harmless):
        assert not _judged("unready-rollout", spoil(answered)).contradiction


@pytest.mark.parametrize("status", [502, 504])
def test_a_slow_checkout_before_a_rollout_excuses_no_failure_in_it(status: int) -> None:
    history = change({"target": "at 2"}, FAILED, latency_s=1.8)(CASES["rolling-update"].good)
    assert _judged("rolling-update", change({"target": "at 13"}, UNSURE, status=status)(history)).status is Status.FAIL
