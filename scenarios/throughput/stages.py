"""Sends one stage of a flow, measures what its containers use meanwhile, and records it."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from functools import partial
from itertools import chain

import msgspec

from sim.checks import operations as ops
from sim.checks.climb.stage import Stage
from sim.documented.checks.flow_history import Purpose, StageEntry
from sim.documented.load.shop_engine import ShopEngine
from sim.engine.on_host.resources import Pressure
from sim.errors import SimError
from sim.history import Outcome
from sim.load.open_loop import Segment
from sim.load.samples import LoadReport
from sim.load.stages import NO_CONNECTION_LEFT, stage_of
from sim.load.timed_actions import TimedAction
from sim.load.use_meter import MeteredContainer, UseMeter
from sim.scenario import ScenarioContext
from sim.support.redaction import GATE
from sim.support.waiting import poll
from sim.topology.plan.model import ServerSpec

from .recording import record

_LAST_READING_S = 0.05
"""Before a stage's end, while its load is still sent."""
_RESTART_DEADLINE_S = 60.0


@dataclass(frozen=True, slots=True, kw_only=True)
class Flow:
    """The load on one server, one journey or the checkout. Most fields are those of ``FlowTerms``.

    ``keys``: under which its objective may stand, the most specific first. ``servers``: all that may give out.
    """

    name: str
    label: str
    unit: str
    keys: Sequence[str]
    engine: ShopEngine
    servers: Sequence[ServerSpec]
    under_test: tuple[str, ...]
    usual_rate_per_s: float
    """For an objective without a rate."""
    max_rate_per_s: float
    most_stages: int
    """Of its climb."""
    usual_error_share: float | None = None
    """In place of the topology's."""
    paused: str = ""
    """The server that the control pauses; without one, there is no control."""
    requests_per_operation: int = 1
    is_serial: bool = False
    is_journey: bool = False
    stands_for: tuple[str, ...] = ()
    count_refusals: Callable[[], int] = lambda: 0
    """Returns how many requests got a status from 300 to 499 since the last call."""
    await_queues: Callable[[], float] = lambda: 0.0
    """Waits for its queues to empty, and returns by how many seconds they were behind."""


@dataclass(slots=True)
class StageRunner:
    """``prefix`` begins the names of the flow's segments, since a history has each name once."""

    context: ScenarioContext
    flow: Flow
    prefix: str
    _containers: list[MeteredContainer] = field(default_factory=list)
    _medians_s: list[float] = field(default_factory=list)
    _names: Counter[str] = field(default_factory=Counter)

    def send(self, name: str, rate_per_s: float, duration_s: float, actions: Sequence[TimedAction] = ()) -> LoadReport:
        """Sends and records one segment."""
        flow = self.flow
        self._names[name] += 1
        suffix = f"-{self._names[name]}" if self._names[name] > 1 else ""
        segment = Segment(f"{self.prefix}{name}{suffix}", rate_per_s * flow.requests_per_operation, duration_s)
        report = flow.engine.play(segment, actions)
        record(self.context, flow.engine.name, flow.name, report)
        return report

    def run(self, purpose: Purpose, rate_per_s: float, duration_s: int) -> Stage:
        """Raises SimError."""
        context, flow = self.context, self.flow
        self._containers = self._containers or [self._metered(server) for server in flow.servers]
        meter = UseMeter(context.clock, self._containers, self._pressures, context.control.host)
        readings = [TimedAction(at_s, meter.read) for at_s in (*range(duration_s), duration_s - _LAST_READING_S)]
        flow.count_refusals()
        report = self.send(purpose.value, rate_per_s, duration_s, readings)
        sent_s = context.clock.now_s() - report.began_s
        queue_delay_s = flow.await_queues()

        complaint = self._complaint_about_connections(report)
        limits = self._connection_limits() if complaint else {}
        stage = stage_of(report, meter, limits, self._medians_s, sent_s=sent_s, queue_delay_s=queue_delay_s)
        # If nothing succeeds, most requests only wait behind the first ones.
        first_error = next(iter(report.errors), "").removeprefix("failed: ")
        stage = replace(
            stage,
            rate_per_s=rate_per_s,
            carried_per_s=stage.carried_per_s / flow.requests_per_operation,
            turned_away=flow.count_refusals(),
            message=GATE.redact(stage.message if report.good else first_error),
            log=GATE.redact(complaint),
        )
        if stage.failed:
            stage = self._with_kills(stage)
        cores = tuple(round(used, 5) for used in meter.cores_by_reading(flow.under_test))
        entry = StageEntry(flow=flow.name, purpose=purpose, segment=report.name, stage=stage, cores=cores)
        context.record(ops.STAGE, flow.name, Outcome.OK, **msgspec.to_builtins(entry))
        return stage

    def _metered(self, server: ServerSpec) -> MeteredContainer:
        """With the limits in force, which need not be those of the plan."""
        state = self.context.control.state(server.name)
        return MeteredContainer(server.app, server.app, state.cpu_limit_cores, state.memory_limit_bytes)

    def _pressures(self) -> list[Pressure | None]:
        return [self._pressure_of(server.name) for server in self.flow.servers]

    def _pressure_of(self, server: str) -> Pressure | None:
        """Kills and exhausted connections make requests fail, so they are looked for only then."""
        try:
            usage = self.context.control.usage(server)
        except SimError:
            return None
        return Pressure(
            cpu_s=usage.cpu_s,
            periods=usage.periods,
            throttled_periods=usage.throttled_periods,
            memory_bytes=usage.memory_bytes,
            oom_kills=0,
            connections=0,
        )

    def _complaint_about_connections(self, report: LoadReport) -> str:
        lines = chain(report.errors, self._log_lines(report.began_s)) if report.errors else ()
        return next(filter(NO_CONNECTION_LEFT.search, lines), "")

    def _log_lines(self, since_s: float) -> Iterator[str]:
        for server in self.flow.servers:
            if server.app in self.flow.under_test:
                with suppress(SimError):
                    yield from (line for _, line in self.context.control.log_lines_since(server.name, since_s))

    def _connection_limits(self) -> Mapping[str, int]:
        limits = {}
        for server in self.flow.servers:
            if server.kind == "mysql":
                with suppress(SimError):
                    variables = self.context.servers.sql(server.name).variables("max_connections")
                    limits[server.app] = int(variables["max_connections"])
        return limits

    def _with_kills(self, stage: Stage) -> Stage:
        """Notes what the load has OOMKilled, and starts that again as a kubelet would: other scenarios follow."""
        control, killed = self.context.control, set()
        for server in self.flow.servers:
            state = control.state(server.name)
            if state.oom_killed and state.state == "exited":
                killed.add(server.app)
                control.start(server.name)
                poll(partial(control.ready, server.name), self.context.clock, deadline_s=_RESTART_DEADLINE_S)
        uses = (replace(use, oom_kills=1) if use.workload in killed else use for use in stage.containers)
        return replace(stage, containers=tuple(uses))
