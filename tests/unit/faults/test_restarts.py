"""Restart, crash loop, rolling restart, node drain, zone loss, and faults that are combined or scheduled."""

from __future__ import annotations

import pytest

from sim.checks.operations import EVICTION, ROLLED
from sim.clock import SteppedClock
from sim.errors import RigError
from sim.faults.crash_loop import CrashLoop
from sim.faults.drain import Drain
from sim.faults.pause import Pause
from sim.faults.restart import Restart
from sim.faults.rolling import Rolling
from sim.faults.together import ScheduledFault, Together, run_schedule
from sim.faults.zone_loss import ZoneLoss
from sim.history import Outcome
from sim.topology.cluster import DisruptionBudget
from sim.topology.plan.zones import zones
from tests.unit.samples.contexts import StubbornControl, make_context, phases, platform_context

_NODES = tuple(f"rabbitmq-cluster-server-{n}" for n in range(3))
_OK = [("inject", Outcome.OK), ("heal", Outcome.OK)]


def _always_ready(_: str) -> bool:
    return True


def _budget(least: int, policy: str | None = None) -> DisruptionBudget:
    stated = {"unhealthyPodEvictionPolicy": policy} if policy else {}
    return DisruptionBudget.model_validate({"service": "auth", "minAvailable": least, "section": "12", **stated})


def test_restart_is_effective_only_if_the_servers_start_time_changed() -> None:
    context = make_context(StubbornControl())
    with Restart("redis", lambda: True).inject(context) as effective:
        assert effective
    assert phases(context) == _OK
    context = make_context(StubbornControl(ignores=frozenset({"stop", "start"})))
    with Restart("redis", lambda: True).inject(context) as effective:
        assert not effective


def test_crash_loop_kills_the_server_repeatedly_until_healed() -> None:
    context, platform = platform_context()
    deaths: list[str] = []
    platform.processes.died.append(deaths.append)
    with CrashLoop("redis", lambda: platform.processes.answers("redis")).inject(context) as effective:
        assert effective
    assert len(deaths) >= 2
    assert platform.processes.answers("redis")
    assert list(context.history)[-1].detail["crashes"] == len(deaths)
    assert phases(context) == _OK


def test_crash_loop_with_limited_deaths_leaves_the_server_down_until_healed() -> None:
    """Like a pod in CrashLoopBackOff."""
    context, platform = platform_context()
    with CrashLoop("redis", lambda: platform.processes.answers("redis"), deaths=4).inject(context) as effective:
        assert effective
        assert platform.control.state("redis").state == "exited"
    assert platform.processes["redis"].starts == 5
    assert list(context.history)[-1].detail["crashes"] == 4
    assert platform.processes.answers("redis")


def test_crash_loop_that_cannot_kill_the_server_is_recorded_as_failed() -> None:
    context = make_context(StubbornControl(refuses=frozenset({"kill"})))
    with CrashLoop("redis", lambda: True).inject(context) as effective:
        assert not effective
    assert phases(context)[0] == ("inject", Outcome.FAILED)


def test_rolling_restart_stops_one_server_at_a_time_and_only_when_allowed() -> None:
    context, platform = platform_context()
    stopped: list[int] = []
    platform.processes.died.append(lambda _: stopped.append(sum(not platform.processes.answers(n) for n in _NODES)))
    permission_requests: list[str] = []

    def may_stop(node: str) -> bool:
        permission_requests.append(node)
        return permission_requests.count(node) > 1

    with Rolling(_NODES, platform.processes.answers, may_stop).inject(context) as effective:
        assert effective
    assert stopped == [1, 1, 1]
    assert [o.target for o in context.history if o.op == ROLLED] == list(_NODES)
    assert all(permission_requests.count(node) == 2 for node in _NODES)


def test_rolling_restart_gives_up_at_its_deadline_if_no_server_may_be_stopped() -> None:
    context, _ = platform_context()
    with Rolling(_NODES, _always_ready, lambda _: False, deadline_s=1.0).inject(context) as effective:
        assert not effective
    assert "may be stopped" in next(o for o in context.history if o.op == "fault").detail["evidence"]


def test_rolling_image_change_is_reverted_to_the_plans_image() -> None:
    context, platform = platform_context()
    before = {node: platform.control.state(node).image_digest for node in _NODES}
    with Rolling(_NODES, platform.processes.answers, change_image=True).inject(context) as effective:
        assert effective
        assert all(platform.control.state(node).image_digest != before[node] for node in _NODES)
    assert {node: platform.control.state(node).image_digest for node in _NODES} == before
    assert phases(context) == _OK


def test_drain_evicts_all_pods_but_those_protected_by_a_disruption_budget() -> None:
    context, platform = platform_context()
    pods = ("auth-service-0", "redis", "products-service-0")
    names = [s.name for s in context.plan.servers if s.app in {"auth-service", "redis", "products-service"}]
    assert names, pods
    budget = {"auth-service": _budget(2)}
    with Drain("node-1", tuple(names), budget, platform.processes.answers).inject(context) as effective:
        assert effective
        states = {name: platform.control.state(name).state for name in names}
    auth = next(name for name in names if name.startswith("auth"))
    assert states == {name: "running" if name == auth else "exited" for name in names}
    refused = [o for o in context.history if o.op == EVICTION and o.outcome is Outcome.FAILED]
    assert [(o.target, o.detail["available"], o.detail["least"]) for o in refused] == [(auth, 1, 2)]
    assert all(platform.processes.answers(name) for name in names)


@pytest.mark.parametrize(
    ("healthy", "least", "policy", "ready", "allowed"),
    [
        (3, 2, None, True, True),
        (2, 2, None, True, False),
        (2, 2, None, False, True),  # enough others are healthy
        (1, 2, None, False, False),
        (1, 2, "AlwaysAllow", False, True),
        (1, 2, "AlwaysAllow", True, False),
        (0, 0, None, False, False),  # Kubernetes requires a minimum above 0 here
        (1, 0, None, False, True),
    ],
)
def test_disruption_budget_decides_like_the_kubernetes_eviction_api(
    healthy: int, least: int, policy: str | None, *, ready: bool, allowed: bool
) -> None:
    """Without a policy, an unready pod may be evicted while enough other pods are healthy."""
    assert _budget(least, policy).allows_eviction(healthy, ready=ready) is allowed


def test_drain_evicts_an_unready_pod_but_none_of_the_ready_ones_the_budget_needs() -> None:
    context, platform = platform_context()
    broken, *others = _NODES
    budget, unready = {context.plan.server(broken).app: _budget(2)}, {broken}
    with Drain("node-1", _NODES, budget, lambda name: name not in unready).inject(context) as effective:
        assert effective
        assert [platform.control.state(node).state for node in _NODES] == ["exited", "running", "running"]
        unready.clear()
    evictions = [(o.target, o.outcome, o.detail["ready"]) for o in context.history if o.op == EVICTION]
    assert evictions == [(broken, Outcome.OK, False), *((other, Outcome.FAILED, True) for other in others)]


def test_drain_of_a_node_without_pods_has_no_effect() -> None:
    context, _ = platform_context()
    with Drain("node-1", (), {}, _always_ready).inject(context) as effective:
        assert not effective


def test_zones_separate_broker_nodes_and_zone_loss_stops_all_pods_of_one_zone() -> None:
    context, platform = platform_context()
    found = zones(context.plan, context.topology.spread)
    where = {server: zone for zone, servers in found.items() for server in servers}
    assert sorted(where) == sorted(s.name for s in context.plan.servers)
    assert len({where[node] for node in _NODES}) == 3
    zone = where[_NODES[0]]
    with ZoneLoss(zone, found[zone], platform.processes.answers).inject(context) as effective:
        assert effective
        assert not any(platform.processes.answers(server) for server in found[zone])
        assert all(platform.processes.answers(s) for s in where if where[s] != zone)
    assert all(platform.processes.answers(server) for server in where)


def test_platform_that_is_not_spread_over_zones_has_a_single_zone() -> None:
    context, _ = platform_context()
    spread = context.topology.spread.model_copy(update={"over_zones": False})
    assert [len(servers) for servers in zones(context.plan, spread).values()] == [len(context.plan.servers)]


def test_combined_faults_have_an_effect_only_if_each_of_them_has() -> None:
    control = StubbornControl()
    context = make_context(control)
    with Together((Pause("redis"), Pause("minio"))).inject(context) as effective:
        assert effective
        assert {control.state(name).state for name in ("redis", "minio")} == {"paused"}
    assert {control.state(name).state for name in ("redis", "minio")} == {"running"}
    context = make_context(StubbornControl(refuses=frozenset({"pause"})))
    with Together((Pause("redis"), Pause("minio"))).inject(context) as effective:
        assert not effective


def test_error_while_healing_one_combined_fault_does_not_keep_others_in_force() -> None:
    control = StubbornControl()
    unpause = control.unpause

    def stubborn(server: str) -> None:
        if server != "redis":
            unpause(server)

    control.unpause = stubborn  # type: ignore[method-assign]
    with (
        pytest.raises(RigError, match="redis"),
        Together((Pause("redis"), Pause("minio"))).inject(make_context(control)),
    ):
        pass
    assert control.state("minio").state == "running"


def test_scheduled_faults_are_injected_and_healed_at_their_times() -> None:
    context = make_context(StubbornControl(), SteppedClock())
    with run_schedule(
        context, [ScheduledFault(Pause("redis"), 1.0, 2.0), ScheduledFault(Pause("minio"), 2.0, 3.0)]
    ) as done:
        assert done.wait(60)
    times = {(o.target, o.detail["phase"]): o.t_s for o in context.history}
    assert times["redis", "inject"] >= 1.0
    assert times["redis", "heal"] >= 3.0
    assert times["minio", "heal"] >= 5.0
    assert times["minio", "inject"] < times["redis", "heal"]


def test_leaving_a_schedule_early_heals_active_faults_and_skips_later_ones() -> None:
    control = StubbornControl()
    context = make_context(control)
    timed = [ScheduledFault(Pause("redis"), 0.0, 1e6), ScheduledFault(Pause("minio"), 1e6, 1.0)]

    def cut_short() -> None:
        with run_schedule(context, timed):
            while control.state("redis").state != "paused":
                context.clock.sleep_s(0.1)
            raise ZeroDivisionError

    with pytest.raises(ZeroDivisionError):
        cut_short()
    assert control.state("redis").state == "running"
    assert {o.target for o in context.history} == {"redis"}
