"""Small stacks in a parallel run: when there are some, what they contain, and what the report makes of them."""

from __future__ import annotations

from contextlib import nullcontext
from dataclasses import replace
from pathlib import Path

import pytest

from scenarios import SCENARIOS
from sim.backends.preparing import StackOptions, TopologyFile, check_names
from sim.checks.judging import judge_run
from sim.report.write import PAGE_FILE
from sim.run.execution import Keep, Output
from sim.run.selection import needed_kinds, select
from sim.run.workers.parallel_run import Parallel, default_jobs, run_parallel
from sim.run.workers.sizing import sized_stacks, useful_stacks
from sim.servers.planning.budget import budget
from sim.topology.load import topology_text
from sim.topology.plan.model import Plan
from sim.verdict import Status
from tests.unit import worker_scenarios
from tests.unit.plan_sample import packaged
from tests.unit.worker_runs import SilentProgress, run_of
from tests.unit.worker_scenarios import FOLDER, TABLE


def _sized(stacks: int, *patterns: str, **given: object) -> tuple[tuple[StackOptions, Plan], ...]:
    document, scenarios = TopologyFile(topology_text(), packaged()), select(SCENARIOS, patterns)
    options = replace(StackOptions(kinds=needed_kinds(scenarios, watched=False)), **given)
    return sized_stacks(document, scenarios, options, check_names(document, options), stacks)


def _kinds(plan: Plan) -> set[str]:
    return {server.kind for server in plan.servers}


@pytest.mark.parametrize(("stacks", "small"), [(2, 1), (3, 2)])
def test_certificates_get_stacks_without_services_and_databases(stacks: int, small: int) -> None:
    plans = [plan for _, plan in _sized(stacks, "edge", "secrets")]
    assert [bool({"service", "mysql"} & _kinds(plan)) for plan in plans] == [False] * small + [True]
    for scenario in select(SCENARIOS, ["edge"]):
        assert not scenario.self_contained or set(scenario.needs) <= _kinds(plans[0]), scenario.name


@pytest.mark.parametrize("patterns", [("*",), ("failover",), ("edge/certificate-*",)])
def test_stacks_are_alike_where_few_or_all_scenarios_are_self_contained(patterns: tuple[str, ...]) -> None:
    assert len({len(plan.servers) for _, plan in _sized(3, *patterns)}) == 1


@pytest.mark.parametrize(
    ("patterns", "stacks"),
    [
        (("edge", "secrets"), 3),
        (("edge/certificate-*",), 3),
        (("edge/certificate-expired", "edge/certificate-revoked"), 2),
        (("edge/certificate-expired", "secrets"), 1),
        (("edge/ban-*",), 1),
        (("throughput/knee",), 1),
        (("*",), 1),
    ],
)
def test_more_stacks_are_useful_only_where_certificates_take_most_of_the_time(
    patterns: tuple[str, ...], stacks: int
) -> None:
    assert useful_stacks(select(SCENARIOS, patterns)) == stacks


@pytest.mark.parametrize(("short_bytes", "jobs"), [(0, 3), (1, 1)])
def test_by_default_small_stacks_start_only_if_they_fit(
    short_bytes: int, jobs: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    *small, (options, whole) = _sized(3, "edge", "secrets")
    needed_bytes = budget(whole, 0, 2, [plan for _, plan in small]).memory_bytes + 512 * 2**20
    monkeypatch.setattr("sim.backends.containers.engine.connect", lambda: None)
    monkeypatch.setattr(
        "sim.backends.containers.host.available_memory_bytes", lambda _: (needed_bytes - short_bytes, 2)
    )
    document = TopologyFile(topology_text(), packaged())
    assert default_jobs(document, select(SCENARIOS, ["edge", "secrets"]), options, whole) == jobs


def test_small_stack_has_no_server_that_the_whole_one_lacks() -> None:
    """Only the whole one's images are fetched. Here it has no Jaeger, because a scenario measures the machine."""
    (_, small), (_, whole) = _sized(2, "edge/certificate-*", "throughput/object-store")
    assert _kinds(small) < _kinds(whole)


def test_small_stack_runs_the_users_image_of_what_it_has() -> None:
    images = {"api-gateway": "shop/gateway:1", "orders-service": "shop/orders:1"}
    (small, _), (whole, _) = _sized(2, "edge", "secrets", images=images)
    assert (small.images, whole.images) == ({"api-gateway": "shop/gateway:1"}, images)


def test_report_and_exclusive_scenarios_go_by_the_whole_stack(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv(FOLDER, str(tmp_path))
    (tmp_path / "run").mkdir()
    run = run_of(("pings/contained", "pings/store", "pings/0", "pings/1", "alone/measures"), tmp_path / "run")
    options = StackOptions(kinds=needed_kinds(run.scenarios, watched=False))
    said: list[str] = []
    output = Output(said.append, lambda *_: None, lambda _: nullcontext(SilentProgress()))
    request = Parallel(2, Keep(), worker_scenarios.__name__)
    record = run_parallel(run, options, check_names(run.document, options, fake=True), request, output)
    assert said == ["stack 1 of 2: fake-1, 1 of the 2 servers", "stack 2 of 2: fake-2"]
    assert [(r.stack, r.verdict) for r in record.scenarios] == [("fake-1", Status.PASS)] + [("fake-2", Status.PASS)] * 4
    assert {image.component for image in record.images} == {"redis", "object-store"}
    assert "2 of 2 servers ran at the end" in (run.directory / PAGE_FILE).read_text(encoding="utf-8")
    assert judge_run(run.directory, TABLE) == record
