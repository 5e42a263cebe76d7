"""Records the evidence of a few failed requests right after a scenario, while their traces and log lines are kept.

The gateway's own counters tell whether there is anything to look for, so a scenario without failures costs nothing.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass, replace
from typing import Final

from sim.clock import Clock
from sim.documented.backends.stack_under_test import StackUnderTest
from sim.documented.failed_requests.access_log import FailedAnswer, failed_answers, is_failure, sample_failures
from sim.documented.failed_requests.evidence import FailedRequest, FailedRequests, Line, as_observation, spans_of
from sim.documented.servers.kinds import TRACED_KINDS, trace_stores
from sim.errors import SimError
from sim.history import History
from sim.servers.exposition import samples
from sim.servers.protocols.trace_protocol import Trace, TraceServer
from sim.services.contract.signals import ERRORS_LABEL, GATEWAY_SIGNALS, TRAFFIC
from sim.support.redaction import GATE
from sim.support.waiting import poll

MOST_SPANS: Final = 60
MOST_LINES: Final = 60
LONGEST_TEXT: Final = 1200
_SEARCHED: Final = 100
"""How many of the newest failed traces are searched for the requests' trace ids."""
_ARRIVAL_S: Final = 2.0
"""How long to wait for spans to be exported."""
_LOOK_AGAIN_S: Final = 0.5
_GATHERED_S: Final = 0.2
"""Servers buffer their log lines, so a request's first line may be older than its computed start."""
_NO_STORE: Final = "this stack has no trace store"
_NOT_SAMPLED: Final = "it was not sampled: under load only some requests are traced"


@dataclass(frozen=True, slots=True)
class FailureRecorder:
    """Times in the history are counted from ``origin_s``."""

    stack: StackUnderTest
    clock: Clock
    history: History
    origin_s: float

    @contextmanager
    def during(self, scenario: str) -> Iterator[None]:
        """Record the requests that failed at the gateway in the ``with`` block, unless the block raises."""
        began_s, before = self.clock.now_s(), self._counted()
        yield
        if before and self._counted() == before:
            return
        found = FailedRequests(scenario, round(began_s - self.origin_s, 3))
        try:
            found = self._found(found, sorted(self._failures(began_s)))
        except Exception as error:  # noqa: BLE001 - a mistake here must change neither the scenario nor its verdict
            found = replace(found, problem=f"{type(error).__name__}: {error}")
        if found.count or found.problem:
            self.history.append(as_observation(self.clock.now_s() - self.origin_s, found))

    def _found(self, found: FailedRequests, failures: Sequence[FailedAnswer]) -> FailedRequests:
        if not failures:  # the failures were another scenario's, or the gateway logs in another format
            return found
        return replace(
            found,
            first_s=round(failures[0].at_s - self.origin_s, 3),
            last_s=round(failures[-1].at_s - self.origin_s, 3),
            count=len(failures),
            kept=self._kept(failures),
        )

    def _counted(self) -> Mapping[str, float]:
        """Gateway pod → its number of failed requests since it started; pods without that metric are left out."""
        counted = {}
        for pod in self.stack.plan.of_kind("gateway"):
            page = self.stack.servers.service(pod.name).metrics()
            if page.accepted:
                requests = samples(page.body.decode("utf-8", "replace"), GATEWAY_SIGNALS[TRAFFIC])
                counted[pod.name] = sum(s.value for s in requests if is_failure(s.labels.get(ERRORS_LABEL, "")))
        return counted

    def _failures(self, since_s: float) -> Iterator[FailedAnswer]:
        for pod in self.stack.plan.of_kind("gateway"):
            yield from failed_answers(self._log(pod.name, since_s))

    def _log(self, server: str, since_s: float) -> Sequence[tuple[float, str]]:
        """Empty for a server whose container is gone."""
        with suppress(SimError):
            return self.stack.control.log_lines_since(server, since_s)
        return ()

    def _kept(self, failures: Sequence[FailedAnswer]) -> tuple[FailedRequest, ...]:
        traces, untraced = self._traces(failures[-1])
        chosen = sample_failures(failures, {trace_id: len(trace.spans) for trace_id, trace in traces.items()})
        lines = self._lines(chosen)
        found = tuple(
            FailedRequest(
                at_s=round(one.at_s - self.origin_s, 3),
                method=one.method,
                path=one.path,
                status=one.status,
                duration_s=round(one.duration_s, 6),
                trace_id=one.trace_id,
                spans=spans_of(traces[one.trace_id]) if one.trace_id in traces else (),
                untraced="" if one.trace_id in traces else untraced,
                lines=lines[one.trace_id],
            )
            for one in chosen
        )
        # Redact before truncating: a truncated secret would no longer be recognised.
        return tuple(map(bounded, GATE.redact_all(found)))

    def _traces(self, newest: FailedAnswer) -> tuple[Mapping[str, Trace], str]:
        """The newest failed traces by id, and the reason why others are missing."""
        stores = trace_stores(self.stack.plan)
        if not stores:
            return {}, _NO_STORE
        store: TraceServer = self.stack.servers.client(stores[0].name)
        gateway = self.stack.plan.of_kind("gateway")[0].app

        def failed() -> Mapping[str, Trace]:
            return {trace.trace_id: trace for trace in store.find(gateway, failed=True, most=_SEARCHED)}

        on_their_way_s = newest.at_s + newest.duration_s + _ARRIVAL_S - self.clock.now_s()
        try:
            found = poll(
                failed,
                self.clock,
                deadline_s=on_their_way_s,
                satisfied=lambda found: newest.trace_id in found,
                poll_s=_LOOK_AGAIN_S,
            )
        except SimError as error:
            return {}, error.what
        return found, _NOT_SAMPLED

    def _lines(self, chosen: Sequence[FailedAnswer]) -> Mapping[str, tuple[Line, ...]]:
        """Trace id → the log lines of that request, from all servers that requests pass, in the order of time."""
        found: dict[str, list[tuple[float, str, str]]] = {one.trace_id: [] for one in chosen}
        since_s = min(one.at_s for one in chosen) - _GATHERED_S
        for server in self.stack.plan.servers:
            if server.kind in TRACED_KINDS:
                for written_s, text in self._log(server.name, since_s):
                    for trace_id, lines in found.items():
                        if trace_id in text:
                            lines.append((written_s, server.name, text))
        return {trace_id: tuple(_since_the_first(sorted(lines))) for trace_id, lines in found.items()}


def _since_the_first(lines: Sequence[tuple[float, str, str]]) -> Iterator[Line]:
    for written_s, server, text in lines:
        yield Line(round(written_s - lines[0][0], 6), server, text)


def bounded(request: FailedRequest) -> FailedRequest:
    """The request with only its first spans and lines, and long texts truncated."""
    spans, lines = request.spans[:MOST_SPANS], request.lines[:MOST_LINES]
    return replace(
        request,
        path=_cut(request.path),
        spans=tuple(replace(span, operation=_cut(span.operation), error=_cut(span.error)) for span in spans),
        lines=tuple(replace(line, text=_cut(line.text)) for line in lines),
        left_out=len(request.spans) + len(request.lines) - len(spans) - len(lines),
    )


def _cut(text: str) -> str:
    return text if len(text) <= LONGEST_TEXT else f"{text[: LONGEST_TEXT - 1]}…"
