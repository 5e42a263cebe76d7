"""What a drill under load may do to a flow, and when the machine is to blame."""

import pytest

from sim.checks.climb.rates import usual_error_share
from sim.history import Outcome
from sim.support.settings.objectives import Objective
from sim.verdict import Status
from sim.verify.checks.load.drills_at_rate import judge_drills_at_rate
from sim.verify.events.application_load import ContainerRestart, DrillAtRate, Pods
from tests.unit.verify.load.histories import WEB, judged, stage

OBJECTIVE = Objective(p99_ms=200, rate_per_s=50)
FEWER = (Pods(workload=WEB, wanted=4, fewest_ready=3),)
ALL = (Pods(workload=WEB, wanted=4, fewest_ready=4),)
SLOW = {"p99_s": 0.9, "calm_p99_s": 0.8}
OTHER_WORK = {"contention": ((0, 20, 0.6),), "lost_s": 12.0}


def drill(shown=None, **fields):
    usual = {"outcome": Outcome.OK, "option": "rollout", "pods": FEWER, "stage": stage(50, **shown or {})}
    return DrillAtRate(target=WEB, flow="f", label="GET /", held_per_s=62, **usual | fields)


def outcome(event):
    (result,) = judged(judge_drills_at_rate, event)
    if result.status is Status.FAIL:
        return result.severity.value
    return "not checked" if result.not_checked else result.status.value


@pytest.mark.parametrize(
    ("shown", "with_objective", "without"),
    [
        ({}, "PASS", "PASS"),
        ({"failed": 1}, "PASS", "warning"),
        ({"failed": 20}, "error", "warning"),
        ({"failed": 20, "saturated_s": 2}, "error", "warning"),
        ({"failed": 20, "saturated_s": 3}, "not checked", "not checked"),
        ({"failed": 20, "turned_away": 20}, "UNKNOWN", "not checked"),
        ({"failed": 20, "saturated_s": 3, "calm_failed": 15}, "error", "warning"),
        (SLOW | {"failed": 20, "saturated_s": 3}, "error", "not checked"),
        ({"failed": 20} | OTHER_WORK, "UNKNOWN", "not checked"),
        ({"failed": 20} | OTHER_WORK | {"lost_s": 1.0}, "error", "warning"),
        (SLOW, "error", "PASS"),
        (SLOW | {"calm_p99_s": 0.1, "saturated_s": 1}, "not checked", "PASS"),
        (SLOW | OTHER_WORK, "UNKNOWN", "PASS"),
        ({"queue_delay_s": 9}, "PASS", "PASS"),
        ({"acknowledged": 0, "failed": 200}, "error", "warning"),
        ({"acknowledged": 99}, "UNKNOWN", "PASS"),
    ],
)
def test_a_miss_is_an_error_only_with_an_objective_and_a_free_core(shown, with_objective, without):
    assert (outcome(drill(shown, objective=OBJECTIVE)), outcome(drill(shown))) == (with_objective, without)


@pytest.mark.parametrize(
    "harm",
    [
        {"restarts": (ContainerRestart(workload=WEB, container="main", reason="OOMKilled"),)},
        {"evidence": "it still failed"},
    ],
)
def test_a_restart_and_a_lasting_failure_miss_any_objective(harm):
    assert outcome(drill(objective=OBJECTIVE, **harm)) == "error"


@pytest.mark.parametrize("excuse", [{"saturated_s": 20}, OTHER_WORK, {"turned_away": 577}])
@pytest.mark.parametrize("objective", [OBJECTIVE, None])
def test_nothing_excuses_an_application_that_stays_down(excuse, objective):
    down = drill({"failed": 577} | excuse, objective=objective, evidence="it still failed 77 s after the load")
    (result,) = judged(judge_drills_at_rate, down)
    assert (outcome(down), "77 s" in result.message) == ("error", True)
    assert outcome(drill({"failed": 577} | excuse, objective=objective)) != "error"


@pytest.mark.parametrize(("reason", "expected"), [("livenessProbe", "UNKNOWN"), ("OOMKilled", "error")])
def test_a_full_machine_may_fail_a_probe_and_ends_no_process(reason, expected):
    restarts = (ContainerRestart(workload=WEB, container="main", reason=reason),)
    assert outcome(drill({"saturated_s": 20}, objective=OBJECTIVE, restarts=restarts)) == expected


@pytest.mark.parametrize(
    ("failed", "more", "expected"),
    [
        (0, {}, "PASS"),
        (4, {}, "not checked"),
        (12, {}, "warning"),
        (4, {"evidence": "it still failed"}, "error"),
        (4, {"objective": Objective(p99_ms=200, rate_per_s=50, error_share=0.001)}, "error"),
    ],
)
def test_a_rollout_is_not_blamed_for_what_fails_without_it(failed, more, expected):
    assert outcome(drill({"acknowledged": 1000, "failed": failed}, usual_error_share=0.005, **more)) == expected


def test_the_usual_failures_are_those_at_the_rates_that_held():
    stages = [stage(50, acknowledged=500), stage(100, acknowledged=497, failed=3), stage(200, failed=300)]
    assert (usual_error_share(stages), usual_error_share([])) == (0.003, 0.0)


def test_a_drain_of_pods_that_need_not_share_a_node_is_only_a_warning():
    drained = {"objective": OBJECTIVE, "option": "drain"}
    assert outcome(drill({"failed": 20}, has_evicted_several=True, **drained)) == "warning"
    assert outcome(drill({"failed": 20}, **drained)) == "error"


def test_a_drill_that_did_not_take_its_course_does_not_pass():
    refused = {"outcome": Outcome.INDETERMINATE, "message": "its PDB allows none", "objective": OBJECTIVE}
    assert outcome(drill(stage=None, **refused)) == "not checked"
    assert outcome(drill(**refused)) == "not checked"
    assert outcome(drill({"failed": 20}, **refused)) == "error"
    assert judged(judge_drills_at_rate) == []


@pytest.mark.parametrize(
    ("with_fewest", "expected"),
    [
        ({"carried_per_s": 52}, "warning"),
        ({"carried_per_s": 61}, "PASS"),
        ({"carried_per_s": 52, "saturated_s": 1}, "PASS"),
        ({"carried_per_s": 52} | OTHER_WORK, "PASS"),
    ],
)
def test_the_pods_that_a_rollout_leaves_must_carry_about_as_much_as_all(with_fewest, expected):
    event = drill(overloaded=stage(124, carried_per_s=66), overloaded_with_fewest=stage(124, **with_fewest))
    assert outcome(event) == expected


@pytest.mark.parametrize(
    ("option", "pods", "advice"),
    [
        ("rollout", FEWER, "maxUnavailable: 0"),
        ("rollout", ALL, "preStop"),
        ("drain", FEWER, "PodDisruptionBudget"),
        ("delete", FEWER, "Add replicas"),
    ],
)
def test_the_advice_follows_from_what_the_pods_did(option, pods, advice):
    (result,) = judged(judge_drills_at_rate, drill({"failed": 20}, option=option, pods=pods))
    assert advice in result.fix
    assert "at 50 a second" in result.message
