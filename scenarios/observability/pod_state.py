"""Changes the state of a pod, and compares what kube-state-metrics reports with the container engine."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from functools import partial
from typing import Final

from sim.checks import operations as ops
from sim.documented.checks.alerted import AFTER, BEFORE, DURING, FIRING
from sim.documented.checks.facts import ask
from sim.documented.topology.plan.replicas import pods_of, with_replicas
from sim.errors import RigError, SimError
from sim.faults.kill import Kill
from sim.faults.memory_squeeze import MemorySqueeze
from sim.faults.pause import Pause
from sim.history import Outcome
from sim.scenario import Scenario, ScenarioContext
from sim.servers.protocols.monitoring_protocol import MetricsServer
from sim.support.waiting import poll
from sim.topology.plan.model import ServerKind, ServerSpec

from ..alerting import is_unevaluated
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
_EVALUATION_TIMEOUT_S: Final = 90.0
_POLL_S: Final = 0.5
_MEMORY_SHARE: Final = 4.0
"""The changed limit as a multiple of the memory in use: enough that no alert fires."""


def _restart(context: ScenarioContext) -> None:
    """The engine has no count for containers that sim starts, so a new start time counts as one restart.

    The earlier counts are read once the pod is reported as down: every restart before that is reported by then, too.
    """
    victim, earlier = context.plan.of_kind(_VICTIM)[0].name, _containers(context)
    with Kill(victim, partial(serves, context, victim)).inject(context) as effective:
        if not effective or not _compare(context, BEFORE, READINESS):
            return
        counts = pod_series.restarts(_page(context))

    def started_again(containers: Containers) -> Series:
        pairs = zip(pod_series.container_names(containers), earlier, containers, strict=True)
        return {
            f"new restarts of {name}": float(old.started_at != new.started_at) for name, (_, old), (_, new) in pairs
        }

    def counted(page: str) -> Series:
        return {f"new restarts of {name}": now - counts.get(name, 0) for name, now in pod_series.restarts(page).items()}

    _compare(context, DURING, Measure(started_again, counted))


def _readiness(context: ScenarioContext) -> None:
    _compare(context, BEFORE, READINESS)
    with Pause(context.plan.of_kind("redis")[0].name).inject(context) as effective:
        if effective:
            _compare(context, DURING, READINESS)
    _compare(context, AFTER, READINESS)


def _replicas(context: ScenarioContext) -> None:
    app = context.topology.gateway.name
    count = len(pods_of(context.plan, app)) + 1
    _compare(context, BEFORE, REPLICA_COUNTS)
    extra = context.control.reserve_pods(app, count)[-1]
    try:
        context.control.add(extra)
        _compare(context, DURING, REPLICA_COUNTS, with_replicas(context.plan, app, count).servers)
    finally:
        context.control.release_pods(app)
    _compare(context, AFTER, REPLICA_COUNTS)


def _limits(context: ScenarioContext) -> None:
    redis = context.plan.of_kind("redis")[0].name
    _compare(context, BEFORE, RESOURCE_LIMITS)
    with MemorySqueeze(redis, partial(serves, context, redis), _MEMORY_SHARE).inject(context) as effective:
        if effective:
            _compare(context, DURING, RESOURCE_LIMITS)
    _compare(context, AFTER, RESOURCE_LIMITS)


def _await_evaluation(context: ScenarioContext, prometheus: MetricsServer, alert: str) -> None:
    def is_evaluated() -> bool:
        return not is_unevaluated(prometheus, alert)

    if not poll(is_evaluated, context.clock, deadline_s=_EVALUATION_TIMEOUT_S, poll_s=_POLL_S):
        raise RigError(
            f"{prometheus.name} has not evaluated {alert} within {_EVALUATION_TIMEOUT_S:.0f} s.",
            next_step="read its file in the report's logs/",
        )


def _crash_loop(context: ScenarioContext) -> None:
    victim, source = context.plan.of_kind(_VICTIM)[0], context.plan.of_kind(_KIND)[0].aliases[-1]
    wanted = {"alertname": CRASH_LOOP.alert, "alertstate": FIRING, "pod": victim.hostname}

    def targets(prometheus: str) -> list[str]:
        server = context.servers.prometheus(prometheus)
        _await_evaluation(context, server, CRASH_LOOP.alert)
        firing = (labels for labels in server.active_alerts() if wanted.items() <= labels.items())
        return sorted({labels.get("instance", "").partition(":")[0] for labels in firing})

    def record(phase: str, deadline_s: float) -> None:
        for prometheus in context.plan.of_kind("prometheus"):
            read = partial(targets, prometheus.name)
            wait = partial(
                poll,
                read,
                context.clock,
                deadline_s=deadline_s,
                satisfied=lambda found: source in found,
                poll_s=_POLL_S,
            )
            detail = {"phase": phase, "alert": CRASH_LOOP.alert, "pod": victim.hostname, "source": source}
            ask(context, ops.POD_ALERT, prometheus.name, wait, **detail)

    record(BEFORE, 0.0)
    with crash_at_start(context, victim) as effective:
        if effective:
            record(DURING, _FIRES_S)


def _containers(context: ScenarioContext, servers: Sequence[ServerSpec] = ()) -> Containers:
    states = ((server, context.control.state(server.name)) for server in servers or context.plan.servers)
    return [(server, state) for server, state in states if state.state != "missing"]


def _page(context: ScenarioContext) -> str:
    return context.servers.exporter(context.plan.of_kind(_KIND)[0].name).metrics()


def _compare(context: ScenarioContext, phase: str, measure: Measure, servers: Sequence[ServerSpec] = ()) -> bool:
    """Record both sources' values as soon as they agree, or at the deadline. Returns whether they agree."""
    target, began_s = context.plan.of_kind(_KIND)[0].name, context.clock.now_s()
    engine = measure.from_engine(_containers(context, servers))
    try:
        reported = poll(
            lambda: measure.from_page(_page(context)),
            context.clock,
            deadline_s=_REPORTED_S,
            satisfied=lambda found: found == engine,
            retry=SimError,
            poll_s=_POLL_S,
        )
    except SimError as error:
        context.record(ops.POD_STATE, target, Outcome.INDETERMINATE, phase=phase, message=error.what)
        return False
    after_s = round(context.clock.now_s() - began_s, 3)
    context.record(ops.POD_STATE, target, Outcome.OK, phase=phase, engine=engine, reported=reported, after_s=after_s)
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
