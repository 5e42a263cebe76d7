"""Step 5 as clients see it: dropped requests, reconnects, liveness probes, SIGTERM and cold starts, from histories."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from typing import Any

import pytest

from sim.history import Observation, Outcome
from sim.verify.checks.subjects import Subjects
from sim.verify.checks.survives.clients.cascades import judge_cascades
from sim.verify.checks.survives.clients.reconnects import judge_reconnects
from sim.verify.checks.survives.cold_start import judge_cold_start
from sim.verify.checks.survives.dropped_requests import judge_dropped
from sim.verify.checks.survives.recovery import judge_dropouts
from sim.verify.checks.survives.sigterm import judge_stopping
from sim.verify.events import operations as ops
from tests.unit.samples.verifications.verify_live_sample import (
    Object,
    inventory_of,
    outcomes,
    seen,
    service,
    subject,
)
from tests.unit.verify.checks.survives.clients_helpers import (
    API,
    BUSY,
    JOB,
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

_ENDING, _SECOND = pod("ending", 10, pre_stop=True), pod("ending", 16, "web-1", pre_stop=True)
_UNREADY = pod("unready", 6, "web-1")


@pytest.mark.parametrize(
    ("history", "expected"),
    [
        (turn(_ENDING), "PASS"),
        (turn(_ENDING, request(9.8, "cut")), "error"),
        (turn(_ENDING, request(10.5, "refused"), busy=BUSY), "error"),
        (turn(_ENDING, request(12, status=503)), "error"),
        (turn(_ENDING, request(9.5, status=503, latency_s=1.4), request(9.2, latency_s=1.8)), "error"),
        (turn(_ENDING, request(16, "refused")), "error"),
        (turn(_ENDING, _SECOND, request(16, "refused"), busy=BUSY), "UNKNOWN"),
        (turn(_ENDING, request(9.8, "cut", latency_s=8), busy=BUSY), "UNKNOWN"),
        (turn(_ENDING, request(11, "timeout")), "warning"),
        (turn(_ENDING, request(9.8, "cut"), wanted=1), "warning"),
        (turn(_ENDING, request(11, status=503, probe=True)), "PASS"),
        (turn(_ENDING, request(9.8, "cut"), left=0), ""),
        (turn(_UNREADY, _ENDING, request(9.8, "cut"), busy=BUSY), "error"),
        (turn(_UNREADY, _ENDING, request(9.8, "refused"), request(14, "cut"), request(9, "cut", latency_s=8)), ""),
        (turn(_UNREADY, _ENDING), ""),
        (turn(pod("restarted", 9), _ENDING, request(9.8, "cut")), ""),
        (turn(_ENDING, request(9.8, "cut"), hit=(WEB, STORE)), ""),
        (turn(_ENDING, request(9.8, "cut"), request(1.5, status=500)), "UNKNOWN"),
        (turn(_ENDING, request(9.8, "cut"), drill="outage"), ""),
    ],
)
def test_only_what_the_replacement_of_a_pod_cost_is_a_dropped_request(
    history: list[Observation], expected: str
) -> None:
    assert outcomes(judge_dropped(history, SHOP), "requests-dropped") == [(expected, "web")] * bool(expected)


def test_a_baseline_that_a_busy_machine_may_have_spoilt_calls_for_another_attempt() -> None:
    (on_a_quiet_one,) = judge_dropped(turn(_ENDING, request(1.5, "timeout")), SHOP)
    (on_a_busy_one,) = judge_dropped(turn(_ENDING, request(1.5, "timeout"), busy=BUSY), SHOP)
    assert on_a_quiet_one.not_checked
    assert not on_a_quiet_one.shortage
    assert on_a_busy_one.shortage


@pytest.mark.parametrize(
    ("busy", "first_status", "is_undecided"), [(BUSY, 200, True), (0.0, 200, False), (BUSY, 500, False)]
)
def test_probes_alone_do_not_pass_a_run_if_contention_may_have_cost_the_other_paths(busy, first_status, is_undecided):
    first_try = replace(request(0, status=first_status), op=ops.ROUTE)
    probes = [request(at_s, path="/healthz", probe=True) for at_s in range(30)]
    history = [first_try, *turn(_ENDING, request(1.5, "timeout"), *probes, busy=busy, good_requests=0)]
    (result,) = judge_dropped(history, SHOP)
    assert result.message.startswith("Only its probes' paths")
    assert result.is_undecided is is_undecided


@pytest.mark.parametrize(("pod_name", "expected"), [("api-0", []), ("", [("error", "web")])])
def test_the_client_of_a_single_pod_is_not_blamed_while_that_is_replaced(pod_name: str, expected: list[Any]) -> None:
    api, to_api = API | {"kind": "StatefulSet"}, service("api", 80)
    if pod_name:
        to_api["spec"]["selector"] = {"statefulset.kubernetes.io/pod-name": pod_name}
    needs = seen(ops.DEPENDS, WEB, on=[subject(api)]), seen(ops.SAMPLE, api, at_s=6, left=1)
    history = turn(_ENDING, request(9.8, "cut"), *needs, hit=(WEB, api))
    assert outcomes(judge_dropped(history, inventory_of(WEB, api, SERVICE, to_api)), "requests-dropped") == expected


@pytest.mark.parametrize(("name", "expected"), [("http-metrics", "warning"), ("http", "error")])
def test_a_request_that_only_a_scraper_would_send_is_no_error(name: str, expected: str) -> None:
    named = service("web", 80)
    named["spec"]["ports"][0]["name"] = name
    results = judge_dropped(turn(_ENDING, request(9.8, "cut")), inventory_of(WEB, STORE, named))
    assert outcomes(results, "requests-dropped") == [(expected, "web")]


def test_dropped_requests_are_counted_for_each_drill() -> None:
    (found,) = judge_dropped(turn(_ENDING, request(9.8, "cut"), request(10.2, "refused")), SHOP)
    assert "dropped 2 requests" in found.message
    assert "rollout: 2 of 27" in found.message
    assert found.evidence == ("GET /: 1 cut off, 1 refused",)


@pytest.mark.parametrize(("failure", "expected"), [("refused", "error"), ("", "PASS")])
def test_a_new_pod_that_is_ready_and_refuses_is_named_as_the_cause(failure: str, expected: str) -> None:
    first = replace(request(9, failure, pod="web-2"), op=ops.FIRST_ANSWER, target=subject(WEB))
    results = list(judge_dropped(turn(_ENDING, first, request(10.5, failure)), SHOP))
    assert outcomes(results, "traffic-before-ready") == [(expected, "web")]
    assert ("error", "web") not in outcomes(results, "requests-dropped")


@pytest.mark.parametrize(
    ("tried", "during", "expected"),
    [
        (request(0, "timeout"), (), "UNKNOWN"),
        (request(0, status=503), (), "UNKNOWN"),
        (request(0), (request(1, "timeout"), request(11, "timeout")), "UNKNOWN"),
        (request(0), (request(1), request(11)), "PASS"),
        (request(0, status=404), (), "PASS"),
        (request(0, "timeout", port=9000), (), "PASS"),
        (request(0, "timeout"), (request(1, path="/cart"), request(11, path="/cart")), "PASS"),
        (request(0, "timeout"), (request(9.8, "cut", path="/healthz", probe=True),), "error"),
    ],
)
def test_a_probes_path_does_not_pass_in_place_of_one_that_was_failing(tried, during, expected):
    probes = [request(at_s, path="/healthz", probe=True) for at_s in range(30)]
    first = replace(request(9, path="/healthz", probe=True, pod="web-2"), op=ops.FIRST_ANSWER, target=subject(WEB))
    history = turn(_ENDING, replace(tried, op=ops.ROUTE), first, *probes, *during, good_requests=0)

    results = list(judge_dropped(history, SHOP))

    assert outcomes(results, "requests-dropped") == [(expected, "web")]
    assert outcomes(results, "traffic-before-ready") == ([("PASS", "web")] if expected == "PASS" else [])


@pytest.mark.parametrize(
    ("during", "expected"),
    [
        (written_again(STORE), "PASS"),
        (written_again(API), "UNKNOWN"),
        (written_again(STORE, refusal="POST /orders answered 503"), "UNKNOWN"),
        (written_again(STORE, is_flowing=False), "UNKNOWN"),
        ((stuck(Outcome.OK),), "error"),
        ((stuck(Outcome.FAILED),), "warning"),
        ((stuck(Outcome.INDETERMINATE),), "error"),
        ((request(7, status=503), seen(ops.WORKS, WEB, at_s=29)), "PASS"),
        ((seen(ops.WORKS, WEB, at_s=29),), "UNKNOWN"),
    ],
)
def test_a_reconnect_passes_only_if_requests_failed_and_recovered(during: Sequence[Observation], expected: str) -> None:
    history = turn(*during, drill="outage", hit=[STORE])
    assert outcomes(judge_reconnects(history, SHOP), "does-not-reconnect") == [(expected, "web")]


@pytest.mark.parametrize(
    ("answer", "expected"), [(request(0, "timeout"), "UNKNOWN"), (request(0, status=503), "error")]
)
def test_on_a_busy_machine_only_an_answer_shows_that_a_program_is_stuck(answer: Observation, expected: str) -> None:
    found = stuck(Outcome.OK)
    history = turn(replace(found, detail={**found.detail, "answer": answer.detail}), hit=[STORE], busy=BUSY)
    assert outcomes(judge_reconnects(history, SHOP), "does-not-reconnect") == [(expected, "web")]


@pytest.mark.parametrize(("status", "expected"), [(0, "UNKNOWN"), (503, "error")])
def test_on_a_busy_machine_only_a_status_shows_that_writes_are_refused(status: int, expected: str) -> None:
    refused = {"answer": {}, "refused_write": {"description": "POST /orders failed", "status": status}}
    event = replace(stuck(Outcome.OK), detail={**stuck(Outcome.OK).detail, **refused})
    results = list(judge_reconnects(turn(event, drill="outage", hit=[STORE], busy=BUSY), SHOP))
    assert outcomes(results, "does-not-reconnect") == [(expected, "web")]
    assert results[0].evidence[0] == "no write was acknowledged: POST /orders failed"


def test_a_program_that_never_reconnects_is_reported_once_with_its_first_drill() -> None:
    history = [each for drill in ("pod killed", "outage") for each in turn(stuck(Outcome.OK), drill=drill, hit=[STORE])]
    (found,) = judge_reconnects(history, SHOP)
    assert "before store was disrupted (pod killed)" in found.message
    assert "the same after: outage" in found.evidence


def test_a_program_that_stays_broken_after_a_cold_start_is_told_to_retry_its_start() -> None:
    (found,) = judge_reconnects(turn(stuck(Outcome.OK), drill="cold start", hit=[WEB, STORE]), SHOP)
    assert found.message.startswith("It started before store (cold start)")
    assert "retry" in found.fix


@pytest.mark.parametrize(
    ("history", "expected"),
    [
        (outage(), "PASS"),
        (outage(pod("restarted", 9, exit_code=1)), "PASS"),
        (outage(pod("restarted", 9, exit_code=137)), "UNKNOWN"),
        (outage(pod("liveness-kill", 20)), "error"),
        (outage(needs_s=300), "UNKNOWN"),
        (outage(*killed("web-0"), busy=BUSY), "error"),
        (outage(*killed("web-0", timed_out=True)), "error"),
        (outage(*killed("web-0", timed_out=True), busy=BUSY), "UNKNOWN"),
        (outage(*killed("web-0", timed_out=True), *killed("web-1", timed_out=True), busy=BUSY), "error"),
        (outage(killed("web-0")[0], pod("restarted", 25, exit_code=137)), "error"),
    ],
)
def test_a_liveness_probe_cascades_if_it_restarts_pods_during_the_fault(
    history: list[Observation], expected: str
) -> None:
    assert outcomes(judge_cascades(history, SHOP), "liveness-cascades") == [(expected, "web")]


def test_the_blast_radius_names_what_failed_with_the_server() -> None:
    radius, _ = judge_cascades(outage(request(7, status=503), pod("unready", 9)), SHOP)
    assert radius.message == "Outage of 21 s: web failed with it."
    assert radius.evidence == ("web: 1 of 23 GET requests failed (GET /: 1 with status 503), 1 pod not Ready",)
    radius, _ = judge_cascades(outage(), SHOP)
    assert radius.message == "Outage of 21 s: its clients still answered GET /."
    unasked = [each for each in outage() if each.op != ops.REQUEST]
    assert outcomes(judge_cascades(unasked, SHOP), "blast-radius") == [("UNKNOWN", "store")]


@pytest.mark.parametrize(
    ("change", "grace_s", "expected"), [("killed", 30, "warning"), ("stopped", 30, "PASS"), ("killed", 1, "")]
)
def test_a_container_that_is_killed_after_its_grace_period_ignores_sigterm(
    change: str, grace_s: int, expected: str
) -> None:
    results = judge_stopping([pod(change, 40, grace_s=grace_s)], SHOP)
    assert outcomes(results, "sigterm-ignored") == [(expected, "web")] * bool(expected)


@pytest.mark.parametrize(
    ("second", "busy", "expected"),
    [("stopped", BUSY, "UNKNOWN"), ("killed", BUSY, "warning"), ("stopped", 0, "warning")],
)
def test_one_slow_stop_among_others_is_doubted_on_a_busy_machine(second: str, busy: float, expected: str) -> None:
    history = turn(pod("killed", 20, grace_s=10), pod(second, 25, "web-1", grace_s=10), busy=busy)
    assert outcomes(judge_stopping(history, SHOP), "sigterm-ignored") == [(expected, "web")]


@pytest.mark.parametrize(("second_busy", "expected"), [(BUSY, "UNKNOWN"), (0, "warning")])
def test_one_kill_on_a_quiet_machine_is_enough(second_busy: float, expected: str) -> None:
    first = turn(pod("killed", 20, grace_s=10), pod("stopped", 25, "web-1", grace_s=10), busy=BUSY)
    second = [replace(line, t_s=line.t_s + 100) for line in turn(pod("killed", 20, grace_s=10), busy=second_busy)]
    assert outcomes(judge_stopping([*first, *second], SHOP), "sigterm-ignored") == [(expected, "web")]


def test_a_kill_that_was_reported_in_time_counts_beside_a_late_one() -> None:
    late = pod("ending", 5), pod("killed", 28, grace_s=5)
    history = turn(*late, pod("ending", 20, "web-1"), pod("killed", 26, "web-1", grace_s=5), busy=BUSY)
    assert outcomes(judge_stopping(history, SHOP), "sigterm-ignored") == [("warning", "web")]


@pytest.mark.parametrize(
    ("killed_s", "busy", "expected"), [(28, BUSY, "UNKNOWN"), (12, BUSY, "warning"), (28, 0, "warning")]
)
def test_a_kill_that_a_starved_kubelet_reports_late_is_doubted(killed_s: float, busy: float, expected: str) -> None:
    history = turn(pod("ending", 5), pod("killed", killed_s, grace_s=5), busy=busy)
    assert outcomes(judge_stopping(history, SHOP), "sigterm-ignored") == [(expected, "web")]


@pytest.mark.parametrize(("back", "expected"), [(False, "error"), (True, "PASS")])
def test_workloads_that_need_each_other_and_stay_down_are_deadlocked(back: bool, expected: str) -> None:
    results = judge_cold_start([*cold(WEB, API, back=back), *cold(API, WEB, back=back)], SHOP)
    assert outcomes(results, "start-up-deadlock") == [(expected, "web"), (expected, "api")]


def test_a_slow_start_on_a_busy_machine_is_no_deadlock() -> None:
    results = judge_cold_start([*cold(WEB, API, back=False), *cold(API, WEB, back=False, outside_share=BUSY)], SHOP)
    assert outcomes(results, "start-up-deadlock") == [("UNKNOWN", "web"), ("UNKNOWN", "api")]


def test_workloads_that_need_each_other_are_not_blamed_while_their_server_is_down() -> None:
    history = [*cold(WEB, API, STORE, back=False), *cold(API, WEB, back=False), *cold(STORE, back=False)]
    results = list(judge_cold_start(history, SHOP))
    assert outcomes(results, "start-up-deadlock") == [("UNKNOWN", "web"), ("UNKNOWN", "api")]
    assert outcomes(results, "does-not-recover") == [("error", "store")]


def test_without_a_cycle_only_the_workload_that_waits_for_nothing_is_blamed() -> None:
    results = list(judge_cold_start([*cold(WEB, API, back=False), *cold(API, back=False)], SHOP))
    assert outcomes(results, "does-not-recover") == [("error", "api")]
    assert outcomes(results, "start-up-deadlock") == [("UNKNOWN", "web")]


_REFUSED, _EXISTS = "Can't connect to MySQL server on 'store'", "Table 'visits' already exists"


@pytest.mark.parametrize(
    ("early", "late", "control", "more", "expected"),
    [
        ("", "Complete", "", {}, "PASS"),
        ("", "", "", {}, "PASS"),
        (_REFUSED, _REFUSED, "Complete", {}, "error"),
        (_REFUSED, _REFUSED, _EXISTS, {}, "error"),
        (_REFUSED, _REFUSED, _REFUSED, {}, "UNKNOWN"),
        ("", _EXISTS, _EXISTS, {}, "UNKNOWN"),
        (_EXISTS, _EXISTS, _EXISTS, {}, "UNKNOWN"),
        ("", _REFUSED, "Complete", {}, "warning"),
        (_REFUSED, _REFUSED, "Complete", {"helm_hook": True}, "warning"),
        (_REFUSED, _REFUSED, "Complete", {"in_place": True, "backoff_limit": 4}, "UNKNOWN"),
        (_REFUSED, _REFUSED, "", {}, "UNKNOWN"),
        (_REFUSED, _REFUSED, "Complete", {"backoff_limit": 6}, "error"),
        (_REFUSED, _REFUSED, "Complete", {"in_place": True}, "error"),
    ],
)
def test_a_job_gives_up_only_if_the_order_is_why_it_failed(
    early: str, late: str, control: str, more: Object, expected: str
) -> None:
    own: Object = {"ran_s": 2, "on": [subject(STORE)], "backoff_limit": 0, "in_place": False, "helm_hook": False} | more
    history = [
        seen(
            ops.JOB,
            JOB,
            run=run,
            state=log if log in {"", "Complete"} else "Failed",
            log=log,
            reason="BackoffLimitExceeded",
            **own,
        )
        for run, log in (("early", early), ("late", late), ("control", control))
    ]
    assert outcomes(judge_cold_start(history, SHOP), "job-gives-up") == [(expected, "migrate")]

    slowed = seen(ops.TURN, "", hit=[], contention=[[0, 30, 0.5]], lost_s=15)
    rests_on_a_time = expected == "warning" and not early
    (result,) = judge_cold_start([*history, slowed], SHOP)
    assert bool(result.shortage) is rests_on_a_time


@pytest.mark.parametrize("check", [judge_dropped, judge_reconnects, judge_cascades, judge_stopping, judge_cold_start])
def test_nothing_passes_without_evidence(check: Any) -> None:
    assert not list(check([], SHOP))


@pytest.mark.parametrize(
    ("uncreated", "reason", "is_named"), [(2, "Unhealthy", True), (0, "Unhealthy", False), (2, "OOMKilled", False)]
)
def test_a_pod_that_holds_its_peers_back_is_told_of_the_pod_management_policy(
    uncreated: int, reason: str, is_named: bool
) -> None:
    down = seen(ops.DROPPED_OUT, WEB, ok=False, reason=reason, message="", definite=False, uncreated=uncreated)
    (result,) = judge_dropouts([down], Subjects(SHOP))
    assert ("podManagementPolicy" in result.fix) == is_named
