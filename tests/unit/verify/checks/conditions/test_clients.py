"""When failed requests and restarts are blamed on a workload, and how much it takes to pass."""

from __future__ import annotations

from dataclasses import replace

import pytest

from sim.history import Observation, Outcome
from sim.verify.checks.survives.clients.cascades import judge_cascades
from sim.verify.checks.survives.clients.readiness import judge_readiness
from sim.verify.checks.survives.clients.reconnects import judge_reconnects
from sim.verify.checks.survives.cold_start import judge_cold_start
from sim.verify.checks.survives.dropped_requests import judge_dropped
from sim.verify.checks.survives.workloads import judge_survives
from sim.verify.events import operations as ops
from tests.unit.samples.verifications.verify_live_sample import Object, inventory_of, made, seen, service, subject
from tests.unit.verify.checks.conditions.histories import changed, not_recovered, verdicts, without
from tests.unit.verify.checks.survives.clients_helpers import (
    API,
    BUSY,
    SERVICE,
    SHOP,
    STORE,
    WEB,
    cold,
    killed,
    outage,
    pod,
    request,
    stuck,
    turn,
    written_again,
)
from tests.unit.verify.checks.survives.survives_helpers import drill

_ENDING = pod("ending", 10, pre_stop=True)


@pytest.mark.parametrize(("after_the_fault", "expected"), [(9, ""), (10, "PASS")])
def test_it_takes_ten_requests_to_show_that_none_is_dropped(after_the_fault, expected):
    history = turn(_ENDING, good_requests=5 + after_the_fault)
    assert verdicts(judge_dropped(history, SHOP), "requests-dropped") == expected


@pytest.mark.parametrize(("failing_s", "is_blamed"), [(4, False), (6, True)])
def test_a_liveness_probe_that_failed_before_the_outage_is_no_cascade(failing_s, is_blamed):
    results = judge_cascades(outage(*killed("web-0", failing_s=failing_s)), SHOP)
    assert verdicts(results, "liveness-cascades") == ("error" if is_blamed else "not checked")


def _left(workload: Object, pods: int) -> Observation:
    return seen(ops.SAMPLE, workload, at_s=7, left=pods)


def _first_answer(failure: str = "", **detail: object) -> Observation:
    return replace(request(9, failure, pod="web-2", **detail), op=ops.FIRST_ANSWER, target=subject(WEB))


_CUT = request(9.8, "cut")
_UNAVAILABLE = request(12, status=503)
_NEEDS_API = seen(ops.DEPENDS, WEB, on=[subject(API)])
_API_DROPS = [replace(sent, target="Service shop/api") for sent in (request(1), _CUT, request(11))]
_WITH_API = (WEB, API, STORE, SERVICE, service("api", 80))
_DROPPED = {
    "it had no pod left for a moment": (turn(_ENDING, _CUT, _left(WEB, 0)), ""),
    "its pods were not sampled": (without(turn(_ENDING, _CUT), ops.SAMPLE), ""),
    "its server was replaced too": (turn(_ENDING, _CUT, _left(STORE, 1), hit=(WEB, STORE)), ""),
    "its API had a pod left": (turn(_ENDING, _CUT, _NEEDS_API, _left(API, 1), hit=(WEB, API)), "error"),
    "its API had none": (turn(_ENDING, _CUT, _NEEDS_API, _left(API, 0), hit=(WEB, API)), ""),
    "the status is its own": (turn(_ENDING, _UNAVAILABLE, _left(API, 1), hit=(WEB, API)), "error"),
    "its own, beside a timeout": (turn(_ENDING, _UNAVAILABLE, request(13, "timeout")), "error"),
    "it may come from one that was down": (turn(_ENDING, _UNAVAILABLE, _left(API, 0), hit=(WEB, API)), "PASS"),
    "or from one that drops requests": (
        turn(_ENDING, _UNAVAILABLE, _left(API, 1), *_API_DROPS, hit=(WEB, API)),
        "PASS",
    ),
    "no pod was seen to end": (turn(_CUT), "warning"),
    "the path was not asked before": (turn(_ENDING, request(9.8, "cut", path="/new")), "PASS"),
    "a second pod without a pause": (
        turn(_ENDING, pod("ending", 16, "web-1"), request(16, "refused"), busy=BUSY),
        "error",
    ),
    "a new pod has failed them": (turn(_ENDING, _first_answer("refused"), request(10.5, "refused")), ""),
}


@pytest.mark.parametrize("case", _DROPPED)
def test_a_request_is_dropped_only_if_nothing_else_explains_its_failure(case):
    history, expected = _DROPPED[case]
    assert verdicts(judge_dropped(history, inventory_of(*_WITH_API)), "requests-dropped") == expected


_POLICY = made("NetworkPolicy", "deny", "networking.k8s.io/v1")
_NOT_WARM = [_first_answer(status=503), _UNAVAILABLE]


@pytest.mark.parametrize(
    ("during", "busy", "policies", "expected"),
    [
        ([_first_answer()], 0, [], "PASS"),
        ([_first_answer(), _first_answer("timeout"), request(12, "timeout")], 0, [], ""),
        ([_first_answer(status=503, path="/other"), _UNAVAILABLE], 0, [], ""),
        (_NOT_WARM, 0, [_POLICY], "error"),
        (_NOT_WARM, BUSY, [], "error"),
        (_NOT_WARM, BUSY, [_POLICY], ""),
    ],
)
def test_a_new_pod_is_ready_too_early_unless_the_machine_or_a_late_policy_explains_it(during, busy, policies, expected):
    results = judge_dropped(turn(_ENDING, *during, busy=busy), inventory_of(*_WITH_API, *policies))
    assert verdicts(results, "traffic-before-ready") == expected


def _probe_fails(name: str = "web-0", at_s: float = 8, **detail: object) -> Observation:
    return pod("liveness-failed", at_s, name, **{"timed_out": False, "message": ""} | detail)


@pytest.mark.parametrize(
    ("history", "expected"),
    [
        (outage(_probe_fails()), "PASS"),
        (outage(_probe_fails(), _probe_fails("web-1")), "not checked"),
        ([*outage(), *outage(_probe_fails(), _probe_fails("web-1"))], "not checked"),
        (outage(_probe_fails(at_s=2), _probe_fails("web-1", at_s=2)), "PASS"),
        (outage(_probe_fails(), pod("restarted", 20, exit_code=137, container="proxy")), "PASS"),
        (outage(_probe_fails(), pod("liveness-kill", 20, container="proxy")), "PASS"),
        (outage(_probe_fails(container="proxy"), pod("restarted", 20, exit_code=137)), "not checked"),
        (outage(_probe_fails(at_s=28), pod("restarted", 29, exit_code=137)), "not checked"),
        (outage(_probe_fails(), *killed("web-0", timed_out=True), busy=BUSY), "error"),
    ],
)
def test_a_cascade_takes_a_failure_during_the_outage_and_a_restart_of_the_same_container(history, expected):
    assert verdicts(judge_cascades(history, SHOP), "liveness-cascades") == expected


_BACK = [request(7, status=503), seen(ops.WORKS, WEB, at_s=29)]
_QUEUE = [{"workload": subject(STORE), "location": {"kind": "list", "name": "jobs", "role": "queued"}}]
_THROUGH_A_QUEUE = changed(written_again(API), ops.JOURNEY, queues=_QUEUE)


@pytest.mark.parametrize(
    ("during", "hit", "expected"),
    [
        (_BACK, [STORE], "PASS"),
        (_BACK[:1], [STORE], "not checked"),
        (_BACK, [STORE, WEB], ""),
        (_BACK, [API], ""),
        (written_again(STORE, ok=False), [STORE], "not checked"),
        (without(written_again(STORE), ops.JOURNEY_COUNT), [STORE], "not checked"),
        (_THROUGH_A_QUEUE, [STORE], "PASS"),
        (changed(_THROUGH_A_QUEUE, ops.JOURNEY, entries=[], workers=[subject(WEB)]), [STORE], "PASS"),
        (
            changed(_THROUGH_A_QUEUE, ops.JOURNEY, entries=[], workers=[subject(WEB), subject(API)]),
            [STORE],
            "not checked",
        ),
        (changed(written_again(STORE), ops.JOURNEY, entries=[], workers=[subject(WEB)]), [STORE], "not checked"),
        (changed([stuck(Outcome.INDETERMINATE)], ops.STUCK, answer=request(0, "timeout").detail), [STORE], "warning"),
    ],
)
def test_a_program_has_reconnected_only_if_its_old_pods_were_seen_at_work_again(during, hit, expected):
    assert verdicts(judge_reconnects(turn(*during, drill="outage", hit=hit), SHOP), "does-not-reconnect") == expected


def _answering_in(latency_s: float) -> list[Observation]:
    """Every sample succeeds, but the one that ends at 12 s has taken that long."""
    history = [line for line in drill(WEB, gap_s=0, left=1) if not 12 - latency_s < line.t_s < 12]
    return [changed([line], ops.SAMPLE, latency_s=latency_s)[0] if line.t_s == 12 else line for line in history]


@pytest.mark.parametrize(
    ("history", "expected"),
    [
        (_answering_in(0.001), "PASS"),
        (_answering_in(3.0), "warning"),
        ([line for line in _answering_in(0.001) if line.op != ops.SAMPLE or line.t_s < 5], "UNKNOWN"),
        (not_recovered(drill(WEB, gap_s=99, left=1), outside_share=BUSY), "warning"),
    ],
)
def test_a_service_has_stayed_up_only_if_it_answered_promptly_after_the_fault(history, expected):
    assert verdicts(judge_survives(history, SHOP), "service-interrupted") == expected


@pytest.mark.parametrize(("injected", "expected"), [(Outcome.OK, "PASS"), (Outcome.FAILED, "")])
def test_a_cold_start_that_did_not_take_place_does_not_pass(injected, expected):
    history = changed(cold(WEB, STORE, back=True), "inject", injected)
    assert verdicts(judge_cold_start(history, SHOP), "start-up-deadlock") == expected


def _cut_off() -> Observation:
    path = {**request(0, "refused").detail, "is_named": False}
    return seen(ops.READINESS, WEB, ok=False, at_s=25, container="main", cut_off=[path])


def _without_api(*during: Observation, client: Object = WEB) -> list[Observation]:
    return turn(
        *during, seen(ops.HELD, API, at_s=26, held_s=21, clients={subject(client): {}}), drill="outage", hit=[API]
    )


@pytest.mark.parametrize(
    ("other_turn", "expected"),
    [
        (_without_api(_UNAVAILABLE), "error"),
        (_without_api(), "warning"),
        (_without_api(_UNAVAILABLE, client=STORE), "warning"),
        (_without_api(request(1, path="/cart"), request(12, status=503, path="/cart")), "warning"),
        (outage(_UNAVAILABLE), "warning"),
    ],
)
def test_a_path_is_more_than_a_static_page_only_if_it_fails_without_another_dependency(other_turn, expected):
    assert verdicts(judge_readiness([*outage(_cut_off()), *other_turn], SHOP), "readiness-cascades") == expected


@pytest.mark.parametrize("lost_share", [0.0, 0.5])
def test_a_busy_machine_does_not_hide_a_path_that_was_cut_off_by_failing_it_before_the_outage(lost_share):
    *during, end = outage(request(4.5, status=503), _cut_off())
    end = replace(end, detail={**end.detail, "contention": [[0, 30, lost_share]]})

    (result,) = judge_readiness([*during, end], SHOP)

    assert (result.status, bool(result.not_checked), bool(result.shortage)) == (
        "UNKNOWN",
        not lost_share,
        bool(lost_share),
    )
