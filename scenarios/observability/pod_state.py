"""Changes the state of a pod, and compares what kube-state-metrics reports with the container engine."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from functools import partial
from typing import Final

from sim.actions.faults.kill import Kill
from sim.actions.faults.memory_squeeze import MemorySqueeze
from sim.actions.faults.pause import Pause
from sim.checks import operations as ops
from sim.checks.alerted import AFTER, BEFORE, DURING, FIRING
from sim.checks.facts import ask
from sim.errors import SimError
from sim.history import Outcome
from sim.scenario import Scenario, ScenarioContext
from sim.support.waiting import poll
from sim.topology.plan.model import ServerKind, ServerSpec
from sim.topology.plan.replicas import pods_of, with_replicas

from ..alerts.causes import CRASH_LOOP, crash_at_start
from ..failover.serving import serves
from . import pod_series
from .checks.pod_state import judge_pod_alert, judge_pod_state
from .pod_series import READINESS, REPLICA_COUNTS, RESOURCE_LIMITS, Containers, Measure, Series

_KIND: Final = "kube-state-metrics"
_VICTIM: Final = "node-exporter"
"""No other server depends on it, and it starts at once."""
_REPORTED_S: Final = 60.0
_FIRES_S: Final = 120.0
_POLL_S: Final = 0.5
_MEMORY_SHARE: Final = 4.0
"""The changed limit as a multiple of the memory in use: enough that no alert fires."""


def _restart(stage: ScenarioContext) -> None:
    """The engine has no count for containers that sim starts, so a new start time counts as one restart.

    The earlier counts are read once the pod is reported as down: every restart before that is reported by then, too.
    """
    victim, earlier = stage.plan.of_kind(_VICTIM)[0].name, _containers(stage)
    with Kill(victim, partial(serves, stage, victim)).inject(stage) as effective:
        if not effective or not _compare(stage, BEFORE, READINESS):
            return
        counts = pod_series.restarts(_page(stage))

    def started_again(containers: Containers) -> Series:
        pairs = zip(pod_series.container_names(containers), earlier, containers, strict=True)
        return {
            f"new restarts of {name}": float(old.started_at != new.started_at) for name, (_, old), (_, new) in pairs
        }

    def counted(page: str) -> Series:
        return {f"new restarts of {name}": now - counts.get(name, 0) for name, now in pod_series.restarts(page).items()}

    _compare(stage, DURING, Measure(started_again, counted))


def _readiness(stage: ScenarioContext) -> None:
    _compare(stage, BEFORE, READINESS)
    with Pause(stage.plan.of_kind("redis")[0].name).inject(stage) as effective:
        if effective:
            _compare(stage, DURING, READINESS)
    _compare(stage, AFTER, READINESS)


def _replicas(stage: ScenarioContext) -> None:
    app = stage.topology.gateway.name
    count = len(pods_of(stage.plan, app)) + 1
    _compare(stage, BEFORE, REPLICA_COUNTS)
    extra = stage.control.reserve_pods(app, count)[-1]
    try:
        stage.control.add(extra)
        _compare(stage, DURING, REPLICA_COUNTS, with_replicas(stage.plan, app, count).servers)
    finally:
        stage.control.release_pods(app)
    _compare(stage, AFTER, REPLICA_COUNTS)


def _limits(stage: ScenarioContext) -> None:
    redis = stage.plan.of_kind("redis")[0].name
    _compare(stage, BEFORE, RESOURCE_LIMITS)
    with MemorySqueeze(redis, partial(serves, stage, redis), _MEMORY_SHARE).inject(stage) as effective:
        if effective:
            _compare(stage, DURING, RESOURCE_LIMITS)
    _compare(stage, AFTER, RESOURCE_LIMITS)


def _crash_loop(stage: ScenarioContext) -> None:
    victim, source = stage.plan.of_kind(_VICTIM)[0], stage.plan.of_kind(_KIND)[0].aliases[-1]
    selector = f'ALERTS{{alertname="{CRASH_LOOP.alert}",alertstate="{FIRING}",pod="{victim.hostname}"}}'

    def targets(prometheus: str) -> list[str]:
        firing = stage.servers.prometheus(prometheus).query(selector)
        return sorted({labels.get("instance", "").partition(":")[0] for labels, _ in firing})

    def record(phase: str, deadline_s: float) -> None:
        for prometheus in stage.plan.of_kind("prometheus"):
            read = partial(targets, prometheus.name)
            wait = partial(
                poll, read, stage.clock, deadline_s=deadline_s, satisfied=lambda found: source in found, poll_s=_POLL_S
            )
            detail = {"phase": phase, "alert": CRASH_LOOP.alert, "pod": victim.hostname, "source": source}
            ask(stage, ops.POD_ALERT, prometheus.name, wait, **detail)

    record(BEFORE, 0.0)
    with crash_at_start(stage, victim) as effective:
        if effective:
            record(DURING, _FIRES_S)


def _containers(stage: ScenarioContext, servers: Sequence[ServerSpec] = ()) -> Containers:
    states = ((server, stage.control.state(server.name)) for server in servers or stage.plan.servers)
    return [(server, state) for server, state in states if state.state != "missing"]


def _page(stage: ScenarioContext) -> str:
    return stage.servers.exporter(stage.plan.of_kind(_KIND)[0].name).metrics()


def _compare(stage: ScenarioContext, phase: str, measure: Measure, servers: Sequence[ServerSpec] = ()) -> bool:
    """Record both sources' values as soon as they agree, or at the deadline. Returns whether they agree."""
    target, began_s = stage.plan.of_kind(_KIND)[0].name, stage.clock.now_s()
    engine = measure.from_engine(_containers(stage, servers))
    try:
        reported = poll(
            lambda: measure.from_page(_page(stage)),
            stage.clock,
            deadline_s=_REPORTED_S,
            satisfied=lambda found: found == engine,
            retry=SimError,
            poll_s=_POLL_S,
        )
    except SimError as error:
        stage.record(ops.POD_STATE, target, Outcome.INDETERMINATE, phase=phase, message=error.what)
        return False
    after_s = round(stage.clock.now_s() - began_s, 3)
    stage.record(ops.POD_STATE, target, Outcome.OK, phase=phase, engine=engine, reported=reported, after_s=after_s)
    return reported == engine


def _scenario(name: str, claim: str, run: Callable[[ScenarioContext], None], *needs: ServerKind) -> Scenario:
    return Scenario(
        name=f"observability/state-{name}",
        claim=claim,
        section="9",
        needs=(_KIND, *needs),
        run=run,
        judge=judge_pod_state,
        essential=False,
        source="kube-state-metrics documentation, Workload metrics",
    )


SCENARIOS: tuple[Scenario, ...] = (
    _scenario("restart", "The pod metrics count a restart once, and for that container alone.", _restart, _VICTIM),
    _scenario(
        "readiness",
        "The pod metrics show a frozen pod as not ready, and its workload with one ready replica fewer.",
        _readiness,
        "redis",
    ),
    _scenario("replicas", "The pod metrics follow a Deployment that is scaled up and down.", _replicas, "gateway"),
    _scenario("limits", "The pod metrics have every container's limits, also after one changes.", _limits, "redis"),
    # Last, because the alert goes on firing for a quarter of an hour.
    Scenario(
        name="observability/state-crash-loop",
        claim="The documented crash-loop alert fires for a crashing pod by the restart count in the pod metrics.",
        section="9",
        needs=(_KIND, _VICTIM, "prometheus"),
        run=_crash_loop,
        judge=judge_pod_alert,
        essential=False,
        source="Prometheus documentation, Alerting rules; kube-state-metrics documentation, Pod metrics",
        expected_duration_s=55.0,
    ),
)
