"""The documented autoscaler with real pods: it reads their CPU usage and scales them while the load rises and falls."""

from __future__ import annotations

from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from typing import Any

from sim.checks import operations as ops
from sim.documented.autoscaling.controller import Controller
from sim.documented.autoscaling.model import PodPhase, Timing
from sim.documented.load.arrivals import customers_needed
from sim.errors import SimError
from sim.history import Outcome
from sim.load.open_loop import Segment
from sim.load.timed_actions import TimedAction
from sim.scenario import Scenario, ScenarioContext
from sim.topology.names import chosen_environment

from .checks.autoscaling_live import (
    LOAD,
    QUIET,
    controller_for,
    documented_row,
    is_steady_under_load,
    judge_autoscaling,
    seen_by,
)
from .recording import record
from .shop_load import people_for, shoppers

SERVICE = "products"
MIX = {"browse": 70.0, "search": 30.0}
LOAD_PER_S = 40.0
"""High enough that a pod's CPU use without requests (probes, heartbeats) is a small part of its CPU request."""
QUIET_PER_S = 1.0
MEASURED_S = 8.0
LOAD_S = 40.0
LONGEST_LOAD_S = 120.0
"""The load lasts until all pods are ready. A new pod's CPU use at its start can call for yet another."""
_STEADY_SYNCS = 3
TIME_SCALE = 10.0
"""The controller's 15 s become 1.5 s, its 5 minutes become 30 s."""
QUIET_S = Timing().downscale_stabilisation_s / TIME_SCALE + 3.0
"""One stabilisation window and two syncs: the shortest time in which it can scale down to the minimum."""
LONGER_S = 6.0
LONGEST_S = 3 * QUIET_S
"""The window starts again each time the load or another process makes the metrics call for more replicas."""
WANTED = 5
"""The number of replicas the load should need.

The pods' CPU request is set accordingly, since the load cannot be adjusted. If idle CPU use were a large part of the
request, the algorithm itself would scale down by one or two replicas per window, not at once.
"""
_AT_A_TIME = 8
_MICRO = 1_000_000


@dataclass(slots=True)
class _Pod:
    """``cpu_s`` and ``read_s`` are from the last reading.

    ``created_s`` is None once the pod was ready, and for pods that this scenario did not create.
    """

    name: str
    started_s: float | None = None
    ready: bool = False
    ready_changed_s: float | None = None
    created_s: float | None = None
    read_s: float | None = None
    cpu_s: float = 0.0


@dataclass(slots=True)
class _Fleet:
    """The current pods by name, and the pool that creates and removes them in the background."""

    context: ScenarioContext
    names: tuple[str, ...]
    pool: ThreadPoolExecutor
    pods: dict[str, _Pod] = field(default_factory=dict)

    def now_s(self) -> float:
        return self.context.clock.now_s() - self.context.origin_s

    def adopt(self, name: str) -> None:
        """Add a pod that has already been running for a long time."""
        self.pods[name] = _Pod(name, started_s=-1e6, ready=True, ready_changed_s=-1e6)

    def scale(self, desired: int) -> None:
        """Scale to ``desired`` pods; the newest are removed first, as by a ReplicaSet."""
        for name in self.names[len(self.pods) : desired]:
            self.pods[name] = _Pod(name, created_s=self.now_s())
            self.pool.submit(self._attempt, "create", name, self.context.control.add)
        for name in list(self.pods)[desired:]:
            del self.pods[name]
            self.pool.submit(self._attempt, "remove", name, self.context.control.remove)

    def _attempt(self, what: str, name: str, act: Callable[[str], None]) -> None:
        try:
            act(name)
        except Exception as error:  # noqa: BLE001 - nobody waits for this thread's answer; the history must have it
            self.context.record(ops.POD, name, Outcome.FAILED, what=what, message=f"{type(error).__name__}: {error}")
            return
        pod = self.pods.get(name)
        if pod is not None and what == "create":
            pod.started_s = self.now_s()
        self.context.record(ops.POD, name, Outcome.OK, what=f"{what}d")

    def read_metrics(self) -> list[dict[str, Any]]:
        """The state and usage of every pod, as reported by its kubelet and the metrics server."""
        return list(self.pool.map(self._read_pod, list(self.pods.values())))

    def _read_pod(self, pod: _Pod) -> dict[str, Any]:
        cpu_micro = memory_bytes = window_s = None
        if pod.started_s is not None:
            ready = self.context.control.ready(pod.name)
            if ready is not pod.ready:
                pod.ready, pod.ready_changed_s = ready, self.now_s()
                if ready and pod.created_s is not None:
                    after_s = round(pod.ready_changed_s - pod.created_s, 6)
                    self.context.record(ops.POD, pod.name, Outcome.OK, what="ready", after_s=after_s)
                    pod.created_s = None
            elif pod.ready_changed_s is None:
                pod.ready_changed_s = pod.started_s
            try:
                usage, now_s = self.context.control.usage(pod.name), self.now_s()
            except SimError:
                return _described(pod, None, None, None)
            if pod.read_s is not None and now_s > pod.read_s:
                window_s = now_s - pod.read_s
                cpu_micro = round(_MICRO * (usage.cpu_s - pod.cpu_s) / window_s)
                memory_bytes = usage.memory_bytes
            pod.read_s, pod.cpu_s = now_s, usage.cpu_s
        return _described(pod, cpu_micro, memory_bytes, window_s)


def _described(pod: _Pod, cpu_micro: int | None, memory_bytes: int | None, window_s: float | None) -> dict[str, Any]:
    return {
        "name": pod.name,
        "phase": (PodPhase.PENDING if pod.started_s is None else PodPhase.RUNNING).value,
        "ready": pod.ready,
        "started_s": pod.started_s,
        "ready_changed_s": pod.ready_changed_s,
        "cpu_micro": cpu_micro,
        "memory_bytes": memory_bytes,
        "window_s": window_s,
    }


@dataclass(slots=True)
class _ControlLoop:
    """The control loop of one autoscaler; each sync is a timed action of the load generator."""

    context: ScenarioContext
    fleet: _Fleet
    controller: Controller
    conditions: dict[str, Any]
    current: int
    steady_syncs: int = 0
    """How many of the latest syncs in a row had all desired pods ready under load."""

    def actions(self, phase: str, duration_s: float) -> tuple[TimedAction, ...]:
        period_s = self.controller.timing.sync_s
        return tuple(
            TimedAction(number * period_s, lambda: self._sync(phase)) for number in range(int(duration_s / period_s))
        )

    def _sync(self, phase: str) -> None:
        readings = self.fleet.read_metrics()
        at_s = round(self.fleet.now_s(), 6)
        sync: dict[str, Any] = {"at_s": at_s, "current": self.current, "pods": readings, "phase": phase}
        pods, usage = seen_by(sync, self.conditions)
        decision = self.controller.sync(at_s, self.current, pods, usage)
        self.context.record(
            ops.SYNC,
            self.conditions["deployment"],
            Outcome.OK,
            **sync,
            desired=decision.desired,
            proposed=decision.proposed,
            stabilised=decision.stabilised,
            reason=decision.reason,
            percents=dict(decision.percents),
        )
        is_steady = is_steady_under_load(sync | {"desired": decision.desired})
        self.steady_syncs = self.steady_syncs + 1 if is_steady else 0
        self.fleet.scale(decision.desired)
        self.current = decision.desired


def run(context: ScenarioContext) -> None:
    topology = context.topology
    app, gateway = topology.services[SERVICE].name, context.servers.gateway().name
    row = documented_row(topology, SERVICE)
    running = [server.name for server in context.plan.servers if server.app == app]
    people = people_for(context, customers_needed(MIX, LOAD_PER_S))
    names = context.control.reserve_pods(app, row.max_replicas)
    try:
        with ThreadPoolExecutor(_AT_A_TIME) as pool, shoppers(context, LOAD_PER_S, MIX, people) as engine:
            fleet = _Fleet(context, names, pool)
            for name in running:
                fleet.adopt(name)
            engine.play(Segment("warm-up", LOAD_PER_S, 2.0))
            fleet.read_metrics()
            record(context, engine.name, gateway, engine.play(Segment("measured", LOAD_PER_S, MEASURED_S)))
            busy_cores = sum(p["cpu_micro"] or 0 for p in fleet.read_metrics()) / _MICRO
            conditions: dict[str, Any] = {
                "service": SERVICE,
                "deployment": app,
                "scale": TIME_SCALE,
                "busy_cores": round(busy_cores, 6),
                "request_micro": max(1, round(_MICRO * busy_cores / (WANTED * row.cpu_percent / 100))),
                "memory_request_bytes": topology.environments[
                    chosen_environment(topology, usual="production")
                ].limits.memory_bytes
                or 0,
            }
            context.record(ops.CONDITIONS, app, Outcome.OK, **conditions)
            loop = _ControlLoop(
                context, fleet, controller_for(topology, SERVICE, TIME_SCALE), conditions, current=len(running)
            )
            load = Segment(LOAD, LOAD_PER_S, LOAD_S)
            record(context, engine.name, gateway, engine.play(load, loop.actions(LOAD, LOAD_S)))
            loaded_s = LOAD_S
            while loaded_s < LONGEST_LOAD_S and loop.steady_syncs < _STEADY_SYNCS:
                load = Segment(f"{LOAD}-{loaded_s:.0f}", LOAD_PER_S, LONGER_S)
                record(context, engine.name, gateway, engine.play(load, loop.actions(LOAD, LONGER_S)))
                loaded_s += LONGER_S
            quiet_s, waited_s = QUIET_S, 0.0
            while waited_s < LONGEST_S and loop.current > (row.min_replicas if waited_s else 0):
                quiet = Segment(f"quiet-{waited_s:.0f}", QUIET_PER_S, quiet_s)
                record(context, engine.name, gateway, engine.play(quiet, loop.actions(QUIET, quiet_s)))
                quiet_s, waited_s = LONGER_S, waited_s + quiet_s
    finally:
        context.control.release_pods(app)


AUTOSCALING_LIVE = Scenario(
    name="throughput/autoscaling-live",
    claim="Replicas scale up and down as the documented HPA specifies, share the load, and no request fails meanwhile.",
    section="12",
    needs=("gateway", "service", "mysql", "rabbitmq"),
    needs_reset_after=True,
    run=run,
    judge=judge_autoscaling,
    essential=False,
    source="Kubernetes, Horizontal Pod Autoscaling, algorithm details; pkg/controller/podautoscaler",
    parameters={
        "load_per_s": LOAD_PER_S,
        "load_s": LOAD_S,
        "quiet_s": QUIET_S,
        "quiet_most_s": LONGEST_S,
        "time_scale": TIME_SCALE,
        "wanted_replicas": float(WANTED),
    },
)
