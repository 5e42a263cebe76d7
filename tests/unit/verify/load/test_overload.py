"""The search for the highest rate, what is named as its limit, and what an overload may and may not do."""

import pytest

from sim.checks.climb.rates import held_rate_per_s, next_rate_per_s
from sim.errors import BadInput
from sim.history import Outcome
from sim.not_checked import NotChecked
from sim.support.settings.load_settings import LoadSettings
from sim.support.settings.objectives import Objective
from sim.support.settings.project import find_project
from sim.verdict import Status
from sim.verify.checks.load.overload import judge_overload
from sim.verify.events.application_load import AfterLoad, BatchErrors, Climb, ContainerRestart, WriteCount
from sim.verify.options import LiveOptions
from sim.verify.steps.application_load import _may_send
from tests.unit.verify.checks.conditions.histories import verdicts
from tests.unit.verify.load.histories import DB, MIB, WEB, judged, stage, use

SLOW = {"last_median_s": 1.0, "p99_s": 1.5}
FAILING = {"failed": 50}
THROTTLED = {"containers": use(cores=0.1, limit_cores=0.1, throttled_share=0.9)}
KILLED = {"containers": use(oom_kills=1, limit_bytes=MIB)}
BUSY = {"machine_share": 0.95}
OOM = (ContainerRestart(workload=WEB, container="main", reason="OOMKilled"),)


def climb(*stages, objective=None):
    return Climb(target=WEB, outcome=Outcome.OK, flow="f", message="GET /", stages=stages, objective=objective)


def after(outcome=Outcome.OK, **fields):
    return AfterLoad(target=WEB, outcome=outcome, flow="f", **{"contention": (), **fields})


@pytest.mark.parametrize("refuses", [True, False])
def test_the_search_ends_within_a_quarter_of_any_capacity(refuses):
    for capacity in (3 * 1.1**power for power in range(65)):
        stages, rate = [], 4.0
        while rate:
            excess = max(0.0, rate / capacity - 1)
            queueing = {"last_median_s": excess * 1.5}
            shown = {"failed": round(200 * excess)} if refuses else queueing
            stages.append(stage(rate, carried_per_s=min(rate, capacity), **shown))
            rate = next_rate_per_s(stages, 2000)
        assert held_rate_per_s(stages) == pytest.approx(capacity, rel=0.25)


def test_the_search_never_exceeds_the_rate_that_is_allowed():
    assert (next_rate_per_s([stage(40)], 50), next_rate_per_s([stage(50)], 50)) == (50, None)


@pytest.mark.parametrize(
    ("shown", "limit"),
    [
        ({}, "none"),
        (THROTTLED, "none"),
        (SLOW | THROTTLED, "cpu-limit"),
        (SLOW | THROTTLED | BUSY, "cpu-limit"),
        (SLOW | {"containers": use(cores=0.05, limit_cores=0.1, throttled_share=0.9)}, "application"),
        (SLOW | BUSY, "machine"),
        (SLOW | {"generator_cores": 0.9}, "machine"),
        (SLOW | {"contention": ((0, 2, 0.6),), "lost_s": 1.2}, "machine"),
        (SLOW | {"contention": ((0, 2, 0.1),), "lost_s": 0.2}, "application"),
        (SLOW | FAILING | BUSY | {"containers": use(cores=1.2)}, "machine"),
        (SLOW | FAILING | BUSY | {"containers": use(cores=0.09)}, "application"),
        (SLOW | FAILING | {"contention": ((0, 9, 0.6),), "lost_s": 5.4}, "machine"),
        (SLOW | FAILING | {"contention": ((0, 2, 0.6),), "lost_s": 1.2}, "application"),
        (KILLED | BUSY, "memory-limit"),
        (KILLED | BUSY | SLOW, "machine"),
        (FAILING | {"containers": use(DB, connections=9, max_connections=10)}, "connections"),
        (FAILING | {"containers": use(DB, connections=2, max_connections=10)}, "application"),
        (FAILING | {"containers": use(DB, max_connections=10), "log": "Too many connections"}, "connections"),
        (FAILING | {"turned_away": 50}, "refusals"),
        ({"queue_delay_s": 2}, "worker"),
        ({"queue_delay_s": 2} | BUSY, "machine"),
    ],
)
def test_what_gave_out_is_named_and_is_no_failure(shown, limit):
    (result,) = judged(judge_overload, climb(stage(10), stage(20, **shown)), after())
    assert (result.status, result.facts.values) == (Status.PASS, (limit,))
    assert ("at least" in result.message) is (limit in {"none", "machine"})


@pytest.mark.parametrize(("workload", "limit"), [(WEB, "cpu-limit"), (DB, "application")])
def test_a_container_that_is_throttled_at_any_rate_is_named_only_if_it_takes_the_requests(workload, limit):
    busy = {"containers": use(workload, cores=0.1, limit_cores=0.1, throttled_share=1.0)}
    stages = stage(10, **busy), stage(20, **busy), stage(24, **SLOW | busy)
    (result,) = judged(judge_overload, climb(*stages), after())
    assert result.facts.values == (limit,)


@pytest.mark.parametrize(
    ("throttled_share", "said"),
    [(1.0, "db (container main) was at its CPU limit"), (0.0, "below every limit that sim reads")],
)
def test_a_server_that_is_throttled_at_any_rate_is_not_called_below_its_limits(throttled_share, said):
    busy = {"containers": use(DB, cores=0.1, limit_cores=0.1, throttled_share=throttled_share)}
    stages = stage(10, **busy), stage(20, **busy), stage(24, **SLOW | busy)
    (result,) = judged(judge_overload, climb(*stages), after())
    assert said in result.message


@pytest.mark.parametrize(
    ("end", "expected"),
    [
        (after(writes=WriteCount(examined=9)), "PASS"),
        (after(writes=WriteCount(examined=9, lost=1)), "error"),
        (after(writes=WriteCount(examined=9, stuck=1)), "error"),
        (after(writes=WriteCount(examined=9, lost=3, vanished=2)), "UNKNOWN"),
        (after(writes=WriteCount(examined=9, lost=3, vanished=2), restarts=OOM), "error"),
        (after(writes=WriteCount()), "UNKNOWN"),
        (after(writes=WriteCount(message="the search did not get to the end")), "UNKNOWN"),
        (after(writes=WriteCount(message="its read is a list", not_checked=NotChecked.NO_ACCESS)), "not checked"),
        (after(Outcome.FAILED, was_turned_away=True, may_be_broken=True), "UNKNOWN"),
        (after(Outcome.FAILED, waited_s=60), "error"),
        (after(Outcome.FAILED, waited_s=60, contention=((0, 60, 0.5),), lost_s=30), "UNKNOWN"),
        (after(Outcome.FAILED, was_turned_away=True), "not checked"),
    ],
)
def test_a_loss_and_a_missing_recovery_are_errors_even_on_a_busy_machine(end, expected):
    results = judged(judge_overload, climb(stage(10), stage(20, **SLOW | BUSY)), end)
    assert verdicts(results, "overload-not-survived") == expected


def test_server_errors_without_an_overload_are_a_warning():
    errors = BatchErrors(target=WEB, outcome=Outcome.FAILED, flow="f", count=3, message="GET /: 500")
    assert verdicts(judged(judge_overload, errors), "overload-not-survived") == "warning"


@pytest.mark.parametrize("events", [[climb(stage(10))], [climb(), after()], [climb(stage(1, **FAILING)), after()]])
def test_without_evidence_nothing_passes(events):
    assert verdicts(judged(judge_overload, *events), "overload-not-survived") == "UNKNOWN"


@pytest.mark.parametrize(
    ("shown", "objective", "expected"),
    [
        ({}, None, "warning"),
        ({}, Objective(99, 19), "warning"),
        ({}, Objective(99, 20), "error"),
        (SLOW | BUSY, None, "not checked"),
    ],
)
def test_a_kill_is_an_error_only_within_the_objective(shown, objective, expected):
    results = judged(
        judge_overload, climb(stage(10), stage(20, **KILLED | shown), objective=objective), after(restarts=OOM)
    )
    assert verdicts(results, "restarts-under-load") == expected


@pytest.mark.parametrize(
    ("rate", "shown", "expected"),
    [
        (20, {}, "PASS"),
        (19, {}, "UNKNOWN"),
        (20, {"acknowledged": 50}, "UNKNOWN"),
        (20, {"is_for_objective": False}, "UNKNOWN"),
        (20, SLOW, "error"),
        (10, FAILING, "error"),
        (20, {"queue_delay_s": 3}, "error"),
        (20, SLOW | BUSY, "UNKNOWN"),
    ],
)
def test_an_objective_passes_only_at_its_rate(rate, shown, expected):
    measured = climb(stage(rate, **{"is_for_objective": True} | shown), objective=Objective(100, 20))
    assert verdicts(judged(judge_overload, measured, after()), "service-too-slow") == expected


@pytest.mark.parametrize(
    ("options", "sends"),
    [
        ({}, True),
        ({"load": LoadSettings(0)}, False),
        ({"shared": object(), "load": LoadSettings(5)}, False),
        ({"deploy": object()}, False),
        ({"deploy": object(), "objectives": {"*": Objective(9, 9)}}, False),
        ({"deploy": object(), "load": LoadSettings(5)}, True),
        ({"stack": "mine"}, False),
    ],
)
def test_a_cluster_of_the_users_gets_only_load_that_was_asked_for(options, sends):
    assert _may_send(LiveOptions(**options)) is sends


@pytest.mark.parametrize("text", ["1", "{soak = 60}", "{soak_s = '1m'}", "{soak_s = nan}", "{max_rate_per_s = -1}"])
def test_a_wrong_setting_is_bad_input(tmp_path, monkeypatch, text):
    monkeypatch.delenv("SIM_PROJECT", raising=False)
    (tmp_path / "sim.toml").write_text(f"load = {text}")
    with pytest.raises(BadInput, match="load cannot be"):
        find_project(tmp_path)


@pytest.mark.parametrize(("is_unexplained", "expected"), [(True, "UNKNOWN"), (False, "not checked")])
def test_what_stops_working_without_a_fault_prevents_a_pass(is_unexplained, expected):
    unsent = Climb(target=WEB, outcome=Outcome.INDETERMINATE, flow="f", message="503", is_unexplained=is_unexplained)
    assert verdicts(judged(judge_overload, unsent), "overload-not-survived") == expected
