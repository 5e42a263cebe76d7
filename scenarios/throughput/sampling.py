"""Measures how busy each component is during a load step, from readings before, during and after it.

Sources are the kernel (CPU use and throttling, memory, run queue, disk waits), the metrics pages that Prometheus
scrapes (handling times, requests in flight, database connections), and the queues.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from typing import Any

from sim.checks import operations as ops
from sim.errors import SimError
from sim.history import Outcome
from sim.load.samples import LoadReport
from sim.load.timed_actions import TimedAction
from sim.scenario import HostLoad, ScenarioContext, Usage
from sim.servers.exposition import total
from sim.services.contract.queues import requests_queue
from sim.topology.plan.model import ServerSpec
from sim.topology.programs import contract_services

_PARALLEL_READS = 8
_FEWEST_READINGS = 2
_HANDLED = "service_request_duration_seconds"
_ANSWERED = "gateway_http_request_duration_seconds"


@dataclass(frozen=True, slots=True)
class _Counters:
    """All counters at one time."""

    t_s: float
    usages: Mapping[str, Usage]
    pages: Mapping[str, str]
    host: HostLoad | None


@dataclass(slots=True)
class Sampler:
    """Call :meth:`begin`, run a load step with the actions of :meth:`actions`, then call :meth:`write`."""

    context: ScenarioContext
    host_readings: list[tuple[float, HostLoad]] = field(default_factory=list)
    under_way: dict[str, list[float]] = field(default_factory=dict)
    connections: dict[str, float] = field(default_factory=dict)
    depths: dict[str, int] = field(default_factory=dict)
    _before: _Counters | None = None

    def begin(self) -> None:
        self.host_readings, self.under_way, self.connections, self.depths = [], {}, {}, {}
        self._before = self._counters()

    def actions(self, duration_s: float) -> Sequence[TimedAction]:
        """Timed actions: read the host's load every second, and queues and connection pools shortly before the end."""
        host_readings = [TimedAction(at_s + 1.0, self._read_host) for at_s in range(int(duration_s) - 1)]
        return (*host_readings, TimedAction(max(0.0, duration_s - 1.0), self._gauges))

    def _read_host(self) -> None:
        host = self.context.control.host()
        if host is not None:
            self.host_readings.append((self.context.clock.now_s(), host))

    def write(self, report: LoadReport) -> None:
        """Record everything measured since :meth:`begin`, under the name of the step."""
        step, before, after = report.name, self._before, self._counters()
        if before is None:
            return
        seconds = max(after.t_s - before.t_s, 1e-6)
        for server in self.context.plan.servers:
            self._write_cores(step, server, (before, after), seconds)
        self._write_host(step, before.host, after.host, seconds)
        for key, service in contract_services(self.context.topology).items():
            self._write_handling(step, key, service.name, (before, after))

    def _counters(self) -> _Counters:
        context = self.context
        pods = [s.name for s in (*context.plan.of_kind("gateway"), *context.plan.of_kind("service"))]
        usages = self._each([s.name for s in context.plan.servers], context.control.usage)
        pages = self._each(pods, lambda pod: context.servers.service(pod).metrics().body.decode(errors="replace"))
        return _Counters(context.clock.now_s(), usages, pages, context.control.host())

    def _gauges(self) -> None:
        context = self.context
        services = [s.name for s in context.plan.of_kind("service") if s.keeps_contract]
        pages = self._each(services, lambda pod: context.servers.service(pod).metrics().body.decode(errors="replace"))
        for pod, page in pages.items():
            app = context.plan.server(pod).app
            self.under_way.setdefault(app, []).append(total(page, "service_requests_in_flight"))
            self.connections[app] = self.connections.get(app, 0.0) + total(
                page, "service_database_connections", state="in use"
            )
        broker = context.servers.broker()
        queues = [requests_queue(service.name) for service in contract_services(context.topology).values()]
        self.depths = self._each(queues, lambda queue: int((broker.queue(queue) or {}).get("messages", 0)))

    def _each(self, names: list[str], ask: Callable[[str], Any]) -> dict[str, Any]:
        """Name → answer; names without an answer are omitted."""

        def one(name: str) -> Any:
            try:
                return ask(name)
            except SimError:
                return None

        # The in-memory model does not support parallel requests.
        threads = 1 if self.context.servers.modelled else _PARALLEL_READS
        with ThreadPoolExecutor(threads) as pool:
            found = list(pool.map(one, names))
        return {name: value for name, value in zip(names, found, strict=True) if value is not None}

    def _write_cores(self, step: str, server: ServerSpec, span: tuple[_Counters, _Counters], seconds: float) -> None:
        was, now = (counters.usages.get(server.name) for counters in span)
        if was is None or now is None:
            self.context.record(ops.CORES, server.name, Outcome.INDETERMINATE, step=step, kind=server.kind)
            return
        periods = now.periods - was.periods
        limit_bytes = server.limits.memory_bytes or 0
        self.context.record(
            ops.CORES,
            server.name,
            Outcome.OK,
            step=step,
            kind=server.kind,
            app=server.app,
            cores=round((now.cpu_s - was.cpu_s) / seconds, 4),
            limit_cores=server.limits.cpu_cores or 0.0,
            throttled_share=round((now.throttled_periods - was.throttled_periods) / periods, 4) if periods > 0 else 0.0,
            memory_share=round(now.memory_bytes / limit_bytes, 4) if limit_bytes else 0.0,
        )

    def _write_host(self, step: str, was: HostLoad | None, now: HostLoad | None, seconds: float) -> None:
        if was is None or now is None:
            self.context.record(ops.HOST, "host", Outcome.INDETERMINATE, step=step)
            return
        cores_s = seconds * now.cpus
        self.context.record(
            ops.HOST,
            "host",
            Outcome.OK,
            step=step,
            duration_s=round(seconds, 6),
            cpus=now.cpus,
            busy_share=round((now.busy_s - was.busy_s) / cores_s, 4),
            disk_share=round((now.waiting_for_disk_s - was.waiting_for_disk_s) / cores_s, 4),
            run_queue=round(sum(host.running for _, host in self.host_readings) / len(self.host_readings), 2)
            if self.host_readings
            else 0.0,
            loaded_share=self._loaded_share(),
        )

    def _loaded_share(self) -> float:
        """The share of busy cores from the first to the last reading, without the time before and after the load."""
        if len(self.host_readings) < _FEWEST_READINGS:
            return 0.0
        (began_s, was), (ended_s, now) = self.host_readings[0], self.host_readings[-1]
        return round((now.busy_s - was.busy_s) / (max(ended_s - began_s, 1e-6) * now.cpus), 4)

    def _write_handling(self, step: str, key: str, app: str, span: tuple[_Counters, _Counters]) -> None:
        """Record a service's average handling time and the gateway's average waiting time for it."""
        pods = [s.name for s in self.context.plan.of_kind("service") if s.app == app]
        if not pods:
            return
        count, taken_s = (_increase(span, pods, f"{_HANDLED}_{part}") for part in ("count", "sum"))
        gateways = [s.name for s in self.context.plan.of_kind("gateway")]
        asked, waited_s = (_increase(span, gateways, f"{_ANSWERED}_{part}", service=key) for part in ("count", "sum"))
        self.context.record(
            ops.HANDLING,
            app,
            Outcome.OK if count > 0 else Outcome.INDETERMINATE,
            step=step,
            service=key,
            pods=len(pods),
            workers=sum(int(self.context.plan.server(pod).environment.get("WORKERS", "0")) for pod in pods),
            requests=count,
            handling_ms=round(1000 * taken_s / count, 3) if count > 0 else 0.0,
            gateway_ms=round(1000 * waited_s / asked, 3) if asked > 0 else 0.0,
            under_way=sum(self.under_way.get(app, [0.0])),
            connections=self.connections.get(app, 0.0),
        )
        depth = self.depths.get(requests_queue(app))
        self.context.record(
            ops.DEPTH,
            requests_queue(app),
            Outcome.OK if depth is not None else Outcome.INDETERMINATE,
            step=step,
            app=app,
            messages=depth or 0,
        )


def _increase(span: tuple[_Counters, _Counters], pods: list[str], name: str, **labels: str) -> float:
    was, now = span
    return sum(
        total(now.pages[pod], name, **labels) - total(was.pages[pod], name, **labels)
        for pod in pods
        if pod in was.pages and pod in now.pages
    )
