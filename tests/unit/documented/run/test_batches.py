"""Where the scenarios of a run go, on which stacks, and what one report makes of several batches."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import contextmanager, nullcontext
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

from sim.documented.backends.interface import NO_CLUSTER, NewStack, ShowStartup, StackRequest
from sim.documented.backends.preparing import StackOptions
from sim.documented.backends.table import BACKENDS
from sim.documented.checks.judging import judge_run
from sim.documented.containers.backend import Containers
from sim.documented.record import RECORD_FILE, LeftOut, Record, read_record
from sim.documented.report.summary import rerun_command
from sim.documented.run.batches import Batch, Division, divide
from sim.documented.run.execution import Keep, Output
from sim.documented.run.pipeline import RunRequest, run_scenarios
from sim.documented.run.placement import assign, places_for
from sim.documented.run.selection import select
from sim.documented.run.sizing import WHOLE, side_groups
from sim.errors import RigError
from sim.history import Outcome, read_history
from sim.scenario import Evidence, Scenario
from sim.scenarios import SCENARIOS
from sim.support.shard_choice import ShardChoice
from sim.support.stored_files import HISTORY_FILE
from sim.support.wording import Say
from sim.topology.load import read_topology_file
from sim.topology.plan.model import Plan
from sim.topology.requirements import binary_log
from sim.verdict import Status, Verdict, failed, passed
from tests.memory.backend import Memory
from tests.unit.samples import worker_scenarios
from tests.unit.samples.worker_runs import SilentProgress
from tests.unit.samples.worker_scenarios import FOLDER, TABLE

_FILE = read_topology_file(None)


class _WithoutEngine(Containers):
    """Has every image, loop devices, and memory for this many stacks."""

    def __init__(self, room: int) -> None:
        self._room = room

    def lacks(self, *_: Any) -> Any:
        return NO_CLUSTER

    def missing_images(self, *_: Any) -> dict[str, RigError]:
        return {}

    def has_room_for(self, plans: Sequence[Plan]) -> bool:
        return len(plans) <= self._room


def _divided(
    *patterns: str, division: Division | None = None, room: int = 9, **options: Any
) -> tuple[tuple[Batch, ...], tuple[LeftOut, ...]]:
    places = places_for(_WithoutEngine(room), _FILE, StackOptions(**{"environment": "", **options}), None)
    assigned, left_out = assign(select(SCENARIOS, patterns), places)
    batches, without_stack = divide(assigned, division or Division(jobs=None), lambda _: None)
    return batches, (*left_out, *without_stack)


def _kinds(plan: Plan) -> set[str]:
    return {server.kind for server in plan.servers}


def test_whole_run_tries_every_claim_once() -> None:
    batches, left_out = _divided()
    assert left_out == ()
    assert sorted(scenario.name for batch in batches for scenario in batch.scenarios) == sorted(SCENARIOS)
    assert [(type(b.place.backend).__name__, b.place.options.environment, b.main) for b in batches] == [
        ("_WithoutEngine", "development", True),
        ("_WithoutEngine", "development", False),
        ("_WithoutEngine", "development", False),
        ("_WithoutEngine", "staging", False),
        ("_WithoutEngine", "production", False),
        ("Kubernetes", "development", False),
        ("Kubernetes", "staging", False),
        ("EmptyCluster", "development", False),
    ]
    main, _, clusters, with_volumes, with_binary_log, *_ = batches
    assert _kinds(with_volumes.stacks[0].plan) == {"mysql", "rabbitmq"}
    assert not [kind for kind in _kinds(main.stacks[-1].plan) if kind.endswith(("-cluster", "-router"))]
    assert all(scenario.own_stack for scenario in clusters.scenarios)
    assert _kinds(with_binary_log.stacks[0].plan) == {"mysql", "object-store"}


_LONG_RUN = ("isolation", "observability", "throughput")


def test_load_tests_of_a_long_run_get_the_stack_that_they_have_alone() -> None:
    (main, loaded), left_out = _divided(*_LONG_RUN, images={"orders-service": "shop/orders:1"})
    (alone,), _ = _divided("throughput", images={"orders-service": "shop/orders:1"})
    assert left_out == ()
    assert not any(scenario.load_test for scenario in main.scenarios)
    assert (loaded.steps, loaded.stacks[0].options) == (alone.steps, alone.stacks[0].options)
    assert "jaeger" in _kinds(main.stacks[-1].plan) - _kinds(loaded.stacks[0].plan)


def test_load_tests_cost_the_essential_run_no_further_start() -> None:
    essential = [scenario.name for scenario in select(SCENARIOS, (), essential_only=True)]
    (batch,), _ = _divided(*essential)
    assert any(scenario.load_test for scenario in batch.scenarios)


def test_load_tests_stay_on_the_stack_that_is_kept() -> None:
    (batch,), left_out = _divided(*_LONG_RUN, division=Division(None, Keep("always")))
    assert (left_out, len(batch.scenarios)) == ((), len(select(SCENARIOS, _LONG_RUN)))


def test_load_tests_stay_under_the_policies_of_the_user() -> None:
    (main, _), _ = _divided(*_LONG_RUN)
    (batch,), left_out = _divided(*_LONG_RUN, policies=main.stacks[-1].plan.policies)
    assert (left_out, len(batch.scenarios)) == ((), len(select(SCENARIOS, _LONG_RUN)))


@pytest.mark.parametrize("division", [Division(None), Division(1, serial=True), Division(4)])
def test_calm_is_observed_before_a_fault_can_excuse_an_alert(division: Division) -> None:
    (main, *_), _ = _divided(division=division)
    assert main.scenarios[0].name == "alerts/calm"


def test_environment_that_the_user_names_is_the_only_one() -> None:
    (_,), (left_out,) = _divided("recovery/binary-log", "conformance/cache-port", environment="development")
    assert "a binary log" in left_out.reason


@pytest.mark.parametrize(
    ("given", "words"),
    [({"division": Division(None, Keep("always"))}, "--keep"), ({"enforce_policies": False}, "--no-policies")],
)
def test_cluster_is_left_out_where_an_option_excludes_it(given: dict[str, Any], words: str) -> None:
    (_,), (left_out,) = _divided("conformance/cache-port", "kubernetes/roles", **given)
    assert words in left_out.reason


def test_cluster_that_is_kept_comes_last() -> None:
    batches, _ = _divided("kubernetes/roles", "kubernetes/rolling-update", division=Division(None, Keep("always")))
    assert [(batch.main, batch.keep.policy) for batch in batches] == [(False, "never"), (True, "always")]


@pytest.mark.parametrize(
    ("patterns", "jobs", "groups"),
    [
        (("edge", "secrets/sync"), None, ["edge", "edge"]),
        (("edge/certificate-expired", "edge/certificate-revoked"), None, ["edge"]),
        (("edge/certificate-expired", "secrets/sync"), None, []),
        (("edge/certificate-expired", "secrets"), None, ["edge"]),
        (("edge/ban-*",), None, []),
        (("throughput/knee",), None, []),
        (("failover",), None, []),
        (("alerts",), None, ["alerts", "alerts", "alerts"]),
        (("failover",), 3, [WHOLE, WHOLE]),
        (("edge", "secrets"), 2, ["edge"]),
    ],
)
def test_side_stacks_start_where_they_save_more_than_a_start(
    monkeypatch: pytest.MonkeyPatch, patterns: tuple[str, ...], jobs: int | None, groups: list[str]
) -> None:
    """By the declared durations, which do not change with each new measurement."""
    monkeypatch.setattr("sim.documented.run.durations._measured", dict)
    assert side_groups(select(SCENARIOS, patterns), jobs) == groups


def test_essential_run_has_one_stack() -> None:
    assert side_groups(select(SCENARIOS, (), essential_only=True), None) == []


@pytest.mark.parametrize("room", [1, 2])
def test_side_stacks_have_what_their_group_needs_and_start_only_if_they_fit(room: int) -> None:
    images = {"api-gateway": "shop/gateway:1", "orders-service": "shop/orders:1"}
    (batch,), _ = _divided("edge", "secrets", room=room, images=images)
    *sides, whole = batch.stacks
    assert (len(sides), whole.options.images) == (room - 1, images)
    for side in sides:
        assert _kinds(side.plan) < _kinds(whole.plan) - {"service", "mysql"}
        assert all(set(s.needs) <= _kinds(side.plan) for s in batch.scenarios if s.self_contained)
        assert side.options.images == {"api-gateway": "shop/gateway:1"}


def test_whole_stacks_begin_each_group_with_its_longest_scenario() -> None:
    """Groups that only observe have to come before those that break things."""
    names = ("conformance/cache-port", "failover/cache-entries", "failover/mysql-commits")
    (batch,), _ = _divided(*names, division=Division(jobs=2))
    assert [scenario.name for scenario in batch.scenarios] == [names[0], names[2], names[1]]


def test_serial_run_has_one_scenario_in_each_step() -> None:
    names = ("conformance/cache-port", "conformance/databases-port")
    assert [len(_divided(*names, division=Division(serial=serial))[0][0].steps) for serial in (False, True)] == [1, 2]


def _in_production(evidence: Evidence) -> Verdict:
    return passed("it is") if evidence.environment == "production" else failed(f"it is {evidence.environment}")


_ELSEWHERE = Scenario(
    "pings/production",
    "It runs where there is a binary log.",
    "5",
    ("object-store",),
    lambda context: context.record("ping", context.plan.environment, Outcome.OK),
    _in_production,
    requires=(binary_log(),),
)
_KNOWN = {**TABLE, _ELSEWHERE.name: _ELSEWHERE}


class _FailingInProduction(Memory):
    def __init__(self, error: BaseException) -> None:
        self._error = error

    @contextmanager
    def start(self, request: StackRequest, show: ShowStartup, say: Say) -> Iterator[NewStack]:
        if request.options.environment == "production":
            raise self._error
        with super().start(request, show, say) as new:
            yield new


def _run(reports: Path, *names: str, **given: Any) -> tuple[Record, list[tuple[str, int, int]]]:
    announced: list[tuple[str, int, int]] = []
    request = RunRequest(lambda _: [_KNOWN[name] for name in names], StackOptions(environment=""), reports, 1, "fake")
    output = Output(
        print,
        lambda s, number, total, _="": announced.append((s.name, number, total)),
        lambda _: nullcontext(SilentProgress()),
    )
    return run_scenarios(replace(request, **given), output), announced


def test_batches_are_in_one_report_that_can_be_judged_again(tmp_path: Path) -> None:
    record, announced = _run(tmp_path, "pings/production", "pings/0")
    assert announced == [("pings/0", 1, 2), ("pings/production", 2, 2)]
    assert [(r.stack, r.environment, r.verdict) for r in record.scenarios] == [
        ("fake-2", "production", Status.PASS),
        ("fake-1", "", Status.PASS),
    ]
    assert (record.environment, {image.component for image in record.images}) == (
        "development",
        {"redis", "object-store"},
    )
    assert "--env production" in rerun_command(record, record.scenarios[0])
    times_s = [o.t_s for o in read_history(tmp_path / record.run_id / HISTORY_FILE)]
    assert times_s == sorted(times_s)
    assert judge_run(tmp_path / record.run_id, _KNOWN) == record


def test_batch_in_workers_and_batch_in_this_process_share_a_report(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv(FOLDER, str(tmp_path))
    names = ("pings/contained", "pings/store", "pings/0", "alone/measures", "pings/production")
    record, announced = _run(tmp_path, *names, jobs=2, worker=worker_scenarios.__name__)
    assert [number for _, number, _ in announced] == [1, 2, 3, 4, 5]
    assert [result.stack for result in record.scenarios] == ["fake-1", "fake-2", "fake-2", "fake-2", "fake-3"]
    assert [server.stack for server in record.servers].count("fake-1") == 1
    assert record.verdict is Status.PASS
    assert judge_run(tmp_path / record.run_id, _KNOWN) == record


def test_further_stack_that_does_not_start_makes_only_its_scenarios_unknown(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setitem(BACKENDS, "fake", _FailingInProduction(RigError("No memory is left.")))  # type: ignore[arg-type]
    record, _ = _run(tmp_path, "pings/0", "pings/production")
    assert [result.verdict for result in record.scenarios] == [Status.PASS, Status.UNKNOWN]
    assert "No memory is left." in record.scenarios[-1].reason
    assert judge_run(tmp_path / record.run_id, _KNOWN) == record


def test_shard_whose_only_stack_is_a_further_one_that_does_not_start_is_unknown(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setitem(BACKENDS, "fake", _FailingInProduction(RigError("No memory is left.")))  # type: ignore[arg-type]
    record, _ = _run(tmp_path, "pings/0", "pings/production", shard=ShardChoice(2, 2))
    assert [(result.name, result.verdict) for result in record.scenarios] == [("pings/production", Status.UNKNOWN)]
    assert (record.environment, "No memory is left." in record.scenarios[0].reason) == ("development", True)
    assert judge_run(tmp_path / record.run_id, _KNOWN) == record


def test_main_stack_that_does_not_start_is_an_error_and_leaves_no_folder(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setitem(BACKENDS, "fake", _FailingInProduction(RigError("No memory is left.")))  # type: ignore[arg-type]
    with pytest.raises(RigError, match="No memory"):
        _run(tmp_path, "pings/production")
    assert not list(tmp_path.iterdir())


@pytest.mark.parametrize("error", [KeyboardInterrupt, ZeroDivisionError])
def test_first_batch_is_reported_when_the_next_is_interrupted_or_meets_a_bug(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, error: type[BaseException]
) -> None:
    monkeypatch.setitem(BACKENDS, "fake", _FailingInProduction(error()))  # type: ignore[arg-type]
    with pytest.raises(error):
        _run(tmp_path, "pings/0", "pings/production")
    (record,) = map(read_record, tmp_path.glob(f"2*/{RECORD_FILE}"))
    assert [result.verdict for result in record.scenarios] == [Status.PASS, Status.UNKNOWN]
    assert record.interrupted is (error is KeyboardInterrupt)
