"""Jaeger in memory: it builds traces from the log lines of the modelled services."""

from __future__ import annotations

import json
from collections.abc import Iterator
from typing import NamedTuple

from sim.servers.protocols.trace_protocol import Trace, TraceSpan
from sim.topology.plan.model import ServerSpec
from tests.memory.servers.model import Model
from tests.memory.servers.processes import FakeProcesses

_SPAN_S = 0.001


class FakeJaeger:
    """Each line of the gateway starts a request's span; a service's line becomes a child of the latest one."""

    def __init__(self, spec: ServerSpec, processes: FakeProcesses) -> None:
        self.name = spec.name
        self._processes = processes

    def services(self) -> tuple[str, ...]:
        return tuple(sorted({span.service for trace in self._traces() for span in trace.spans}))

    def trace(self, trace_id: str) -> Trace | None:
        return next((trace for trace in self._traces() if trace.trace_id == trace_id), None)

    def find(self, service: str, *, failed: bool = False, most: int = 20) -> tuple[Trace, ...]:
        found = [
            trace
            for trace in self._traces()
            if any(span.service == service and (span.error or not failed) for span in trace.spans)
        ]
        return tuple(sorted(found, key=lambda trace: trace.began_s, reverse=True)[:most])

    def _traces(self) -> Iterator[Trace]:
        self._processes.require(self.name)
        lines: dict[str, list[_Line]] = {}
        with self._processes.lock:
            for process in self._processes.of_kinds("gateway", "service"):
                for at_s, line in process.log:
                    written = json.loads(line) if line.startswith("{") else {}
                    if "trace_id" in written:
                        found = _Line(
                            at_s,
                            process.spec.kind != "gateway",
                            process.spec.app,
                            written["message"],
                            written.get("parent_span_id", ""),
                            str(written.get("status", "")),
                        )
                        lines.setdefault(written["trace_id"], []).append(found)
        for trace_id, told in lines.items():
            yield Trace(trace_id, tuple(_spans(sorted(told))))


class _Line(NamedTuple):
    """In the order of time; at the same time the gateway's comes first."""

    at_s: float
    is_service: bool
    app: str
    message: str
    parent_id: str
    failure: str


def _spans(lines: list[_Line]) -> Iterator[TraceSpan]:
    """The gateway's lines begin requests; those after them are of the services that were asked.

    The gateway logs an error in a second line, with its status, which marks the request's span as failed.
    """
    request, error = "", next((line.failure for line in lines if line.failure and not line.is_service), "")
    spans = (line for line in lines if line.is_service or not line.failure)
    for number, line in enumerate(spans, 1):
        span_id, failure = f"{number:016x}", line.failure if line.is_service else error
        yield TraceSpan(span_id, line.parent_id or request, line.app, line.message, line.at_s, _SPAN_S, failure)
        if not line.is_service or not request:
            request = span_id


MODEL = Model(client=FakeJaeger)
