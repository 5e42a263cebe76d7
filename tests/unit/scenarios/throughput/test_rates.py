"""The three answers of a load test, on a server whose costs and limits are known."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

import pytest
from sim.scenarios.throughput.own_service import rate_for

from sim.checks import operations as ops
from sim.history import Observation, only
from sim.support.settings.objectives import Objective
from sim.verdict import Status, Verdict
from tests.unit.scenarios.throughput.rates_helpers import BUSY, Server, history_of, judged


@pytest.fixture(scope="module")
def healthy() -> Verdict:
    """2 ms of CPU time at a limit of 500m: it carries 250 a second."""
    return judged(history_of(Server()))


def _with_generator(history: Sequence[Observation], cores: float) -> list[Observation]:
    return [
        replace(line, detail={**line.detail, "cpu_share": cores}) if line.op == ops.SEGMENT else line
        for line in history
    ]


def _calls(verdict: Verdict) -> dict[str, str]:
    return {shift.figure: shift.call for shift in verdict.rates[0].changes}


def test_without_an_objective_the_documents_second_applies(healthy: Verdict) -> None:
    objective = healthy.rates[0].objective
    assert healthy.status is Status.PASS, healthy.reason
    assert (objective.key, objective.p99_ms, objective.rate_per_s, objective.is_met) == ("", 1000, 25, True)


def test_the_climb_ends_near_the_limit_and_names_it(healthy: Verdict) -> None:
    capacity = healthy.rates[0].capacity
    assert capacity is not None
    assert 200 <= capacity.held_per_s <= 275
    assert (capacity.limit, capacity.is_lower_bound) == ("cpu-limit", False)
    assert "db reached its CPU limit of 500m" in healthy.reason


def test_a_full_machine_is_named_as_its_limit() -> None:
    verdict = judged(history_of(Server(limit_cores=0.0, machine_factor=2.0)))
    assert verdict.status is Status.PASS
    assert "held at least" in verdict.reason
    assert "a limit of this machine" in verdict.reason


def test_a_queue_that_falls_behind_gives_out_first() -> None:
    server = Server(limit_cores=0.0)
    last_used_s = [0.0]

    def behind_s() -> float:
        """Its consumer does 120 jobs in each stage."""
        jobs, last_used_s[0] = (server.used_s - last_used_s[0]) / server.cpu_s, server.used_s
        return max(0.0, jobs - 120) / 60

    assert "db fell behind its queue" in judged(history_of(server, await_queues=behind_s)).reason


def test_the_objectives_rate_is_sent_for_a_hundred_answers() -> None:
    verdict = judged(history_of(Server(), Objective(50, 10)))
    assert verdict.status is Status.PASS
    assert verdict.numbers["offered_per_s"] == 10
    assert verdict.numbers["samples"] >= 100


@pytest.mark.parametrize(
    ("server", "objective", "said"),
    [
        (Server(), Objective(3), "db missed its objective of 3 ms"),
        (Server(), Objective(50, 400), "db reached its CPU limit of 500m"),
        (Server(fails=lambda number: number % 20 == 0), Objective(50, 50), "10 of 200 failed"),
        (Server(fails=lambda _: True), None, "100 of 100 failed (answered 503)"),
    ],
)
def test_a_missed_objective_fails(server: Server, objective: Objective | None, said: str) -> None:
    verdict = judged(history_of(server, objective))
    assert (verdict.status, verdict.rates[0].objective.is_met) == (Status.FAIL, False)
    assert said in verdict.reason


def test_errors_within_the_objectives_share_pass() -> None:
    server = Server(fails=lambda number: number % 20 == 0)
    assert judged(history_of(server, Objective(50, 50, 0.1))).status is Status.PASS


def test_a_busy_machine_excuses_a_delay_but_not_a_service_that_never_answers() -> None:
    assert judged(history_of(Server(), Objective(3)), BUSY).status is Status.UNKNOWN
    assert judged(history_of(Server(fails=lambda _: True)), BUSY).status is Status.FAIL


def test_an_objective_beyond_this_machine_is_unknown() -> None:
    verdict = judged(history_of(Server(limit_cores=0.0, machine_factor=2.0), Objective(50, 800)))
    assert (verdict.status, verdict.rates[0].objective.is_met) == (Status.UNKNOWN, None)
    assert "this machine had no CPU left" in verdict.reason


def test_refused_requests_are_not_the_services_failure() -> None:
    history = history_of(Server(fails=lambda _: True), count_refusals=lambda: 100)
    assert judged(history).status is Status.UNKNOWN


def test_too_few_answers_do_not_pass() -> None:
    history = [
        replace(line, detail={**line.detail, "stage": {**line.detail["stage"], "acknowledged": 99}})
        if line.op == ops.STAGE
        else line
        for line in history_of(Server(), Objective(50))
    ]
    assert "99 answers are too few" in judged(history).reason


@pytest.mark.parametrize("op", [ops.INTENT, ops.LOAD_FLOW, ops.STAGE, ops.SEGMENT, ops.INTERVAL])
def test_missing_evidence_is_unknown(op: str) -> None:
    assert judged([line for line in history_of(Server()) if line.op != op]).status is Status.UNKNOWN


def test_an_empty_history_is_unknown() -> None:
    assert judged([]).status is Status.UNKNOWN


def test_a_flow_that_was_announced_and_not_measured_is_unknown() -> None:
    intent, *rest = history_of(Server())
    verdict = judged([replace(intent, detail={**intent.detail, "flows": ["db", "other-db"]}), *rest])
    assert (verdict.status, verdict.reason) == (Status.UNKNOWN, "the objective of other-db was not measured")


@pytest.mark.parametrize("cpu_s", [0.002, 0.003, 0.001])
def test_a_change_within_the_noise_between_runs_or_for_the_better_passes(healthy: Verdict, cpu_s: float) -> None:
    verdict = judged(history_of(Server(cpu_s=cpu_s), earlier=healthy))
    assert verdict.status is Status.PASS, verdict.reason
    assert "no worse than in yesterday" in verdict.reason
    assert set(_calls(verdict).values()) == {"improvement" if cpu_s == 0.001 else "no change"}


@pytest.mark.parametrize(
    ("server", "worse"),
    [
        (Server(wait_s=lambda _: 0.008), {"latency_ms", "carried_per_s"}),
        (Server(cpu_s=0.006, limit_cores=1.5), {"cpu_ms"}),
        (Server(limit_cores=0.1), {"latency_ms", "carried_per_s"}),
    ],
    ids=["waits", "computes", "a fifth of its limit"],
)
def test_a_clear_regression_fails_and_is_named(healthy: Verdict, server: Server, worse: set[str]) -> None:
    verdict = judged(history_of(server, earlier=healthy))
    assert (verdict.status, verdict.rates[0].objective.is_met) == (Status.FAIL, True)
    assert verdict.reason.startswith("db is worse than in yesterday")
    assert {figure for figure, call in _calls(verdict).items() if call == "regression"} == worse


def test_a_journey_is_worse_from_a_smaller_change_of_its_latency(healthy: Verdict) -> None:
    for is_journey, status in ((False, Status.PASS), (True, Status.FAIL)):
        history = history_of(Server(wait_s=lambda _: 0.0024), earlier=healthy, is_journey=is_journey)
        assert judged(history).status is status


@pytest.mark.parametrize(
    ("generator_factor", "wait_s", "status"),
    [(1.6, 0.0024, Status.PASS), (0.8, 0.001, Status.FAIL), (1.0, 0.001, Status.PASS), (0.3, 0.0, Status.PASS)],
    ids=["a slower machine", "hidden by a faster one", "the same one", "a faster one does not shorten waits"],
)
def test_the_generators_cpu_time_tells_the_machines_speed(
    generator_factor: float, wait_s: float, status: Status
) -> None:
    earlier = judged(_with_generator(history_of(Server()), 0.1))
    history = history_of(Server(wait_s=lambda _: wait_s), earlier=earlier, is_journey=True)
    assert judged(_with_generator(history, 0.1 * generator_factor)).status is status


def test_a_slower_machine_explains_a_lower_rate_at_the_same_cpu_limit() -> None:
    earlier = judged(_with_generator(history_of(Server()), 0.1))
    history = history_of(Server(cpu_s=0.004), earlier=earlier)
    assert _calls(judged(_with_generator(history, 0.1)))["carried_per_s"] == "regression"
    assert judged(_with_generator(history, 0.2)).status is Status.PASS


def test_a_generator_that_fills_a_core_is_the_limit_although_the_server_idles() -> None:
    history = []
    for line in history_of(Server(cpu_s=0.0001, limit_cores=0.0, wait_s=lambda _: 0.008)):
        stage = {**line.detail["stage"], "generator_cores": 1.5} if line.op == ops.STAGE else None
        history.append(replace(line, detail={**line.detail, "stage": stage}) if stage else line)
    assert "sim's load generator had no CPU left (a limit of this machine)" in judged(history).reason


def test_a_slow_spell_is_measured_again_and_does_not_count(healthy: Verdict) -> None:
    history = history_of(Server(wait_s=lambda now_s: 0.012 if now_s < 5 else 0.0), earlier=healthy)
    assert [line.detail["purpose"] for line in only(history, ops.STAGE)][:2] == ["measured", "compared"]
    assert judged(history).status is Status.PASS


def test_another_objective_is_compared_at_the_earlier_rate(healthy: Verdict) -> None:
    verdict = judged(history_of(Server(wait_s=lambda _: 0.008), Objective(500, 40), healthy))
    assert _calls(verdict)["latency_ms"] == "regression"


def test_a_regression_is_undecided_beside_other_work_or_on_another_machine(healthy: Verdict) -> None:
    busy = judged(history_of(Server(limit_cores=0.1), earlier=healthy), BUSY)
    elsewhere = judged(history_of(Server(limit_cores=0.1), earlier=healthy, cpus=16))
    for verdict in (busy, elsewhere):
        assert verdict.status is Status.UNKNOWN
        assert "regression" not in _calls(verdict).values()
    assert "that run had 16 cores" in elsewhere.reason


def test_the_machines_limit_is_no_regression(healthy: Verdict) -> None:
    verdict = judged(history_of(Server(limit_cores=0.0, machine_factor=10.0, wait_s=lambda _: 0.004), earlier=healthy))
    assert "carried_per_s" not in _calls(verdict)


def test_a_flow_without_earlier_figures_says_so(healthy: Verdict) -> None:
    of_another = replace(healthy, rates=(replace(healthy.rates[0], name="cache"),))
    verdict = judged(history_of(Server(), earlier=of_another))
    assert (verdict.status, verdict.rates[0].changes) == (Status.PASS, ())
    assert "not compared with yesterday" in verdict.reason


def test_a_flow_that_the_earlier_run_could_not_decide_is_not_passed_uncompared(healthy: Verdict) -> None:
    verdict = judged(history_of(Server(), earlier=replace(healthy, status=Status.UNKNOWN)))
    assert verdict.status is Status.UNKNOWN
    assert "it was UNKNOWN in yesterday" in verdict.reason


def test_a_server_is_compared_with_the_one_that_stood_for_it(healthy: Verdict) -> None:
    of_another = replace(healthy, rates=(replace(healthy.rates[0], name="other-db", stands_for=("db",)),))
    assert judged(history_of(Server(limit_cores=0.1), earlier=of_another)).status is Status.FAIL


@pytest.mark.parametrize(("latencies_s", "rate_per_s"), [([], 25), ([0.01], 25), ([0.03, 0.05], 10), ([5.0], 0.5)])
def test_a_slow_journey_gets_a_rate_that_it_can_carry(latencies_s: list[float], rate_per_s: float) -> None:
    assert rate_for(latencies_s) == rate_per_s


def test_a_limit_is_named_also_for_an_objective_at_twice_the_rate_that_it_allows() -> None:
    """The rate that holds takes all of that limit too, and shows no other work."""
    verdict = judged(history_of(Server(cpu_s=0.0045, limit_cores=0.1), Objective(1000, 45)))
    assert "db reached its CPU limit of 100m" in verdict.reason
