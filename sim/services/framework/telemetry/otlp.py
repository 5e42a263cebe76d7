"""Exports spans by OTLP over HTTP with OpenTelemetry's SDK, which reads its other settings from ``OTEL_*``."""

from __future__ import annotations

import logging
from collections.abc import Iterable, Sequence

from opentelemetry.exporter.otlp.proto.http.trace_exporter import OTLPSpanExporter
from opentelemetry.sdk.resources import OTELResourceDetector, Resource
from opentelemetry.sdk.trace import ReadableSpan, TracerProvider
from opentelemetry.sdk.trace.export import BatchSpanProcessor, SpanExporter, SpanExportResult
from opentelemetry.sdk.trace.id_generator import IdGenerator
from opentelemetry.sdk.trace.sampling import ALWAYS_ON
from opentelemetry.trace import (
    NonRecordingSpan,
    SpanContext,
    SpanKind,
    Status,
    StatusCode,
    TraceFlags,
    TraceState,
    set_span_in_context,
)

from sim.services.framework.broker.link import Log
from sim.services.framework.telemetry.spans import Span

# Its loggers report every failed attempt; one line per change of state is enough.
logging.getLogger("opentelemetry").setLevel(logging.CRITICAL + 1)


class SpanPipeline:
    """For one thread: ``export`` blocks until the collector has the spans, or the exporter drops them."""

    def __init__(self, service: str, pod: str, log: Log) -> None:
        own = Resource.create({"service.name": service, "service.instance.id": pod})
        self._ids = _GivenIds()
        self._provider = TracerProvider(
            sampler=ALWAYS_ON,  # what arrives here was sampled when its trace entered the process
            # OTEL_SERVICE_NAME and OTEL_RESOURCE_ATTRIBUTES override our own attributes.
            resource=own.merge(OTELResourceDetector().detect()),
            shutdown_on_exit=False,
            id_generator=self._ids,
        )
        self._provider.add_span_processor(BatchSpanProcessor(_Reporting(OTLPSpanExporter(), log)))
        self._tracer = self._provider.get_tracer("sim.services")

    def export(self, spans: Iterable[Span]) -> None:
        for span in spans:
            self._add(span)
        self._provider.force_flush()

    def _add(self, span: Span) -> None:
        trace = span.trace
        self._ids.trace_id, self._ids.span_id = int(trace.trace_id, 16), int(trace.span_id, 16)
        parent = None
        if trace.parent_id:
            state = TraceState.from_header([trace.state]) if trace.state else None
            caller = SpanContext(
                self._ids.trace_id,
                int(trace.parent_id, 16),
                is_remote=True,
                trace_flags=TraceFlags(1),
                trace_state=state,
            )
            parent = set_span_in_context(NonRecordingSpan(caller))
        made = self._tracer.start_span(
            span.name, parent, SpanKind[span.kind.value], dict(span.attributes), start_time=span.began_ns
        )
        if span.error:
            made.set_attribute("error.type", span.error)
            made.set_status(Status(StatusCode.ERROR))
        made.end(span.ended_ns)


class _GivenIds(IdGenerator):
    """The ids that the trace's log lines and messages already carry."""

    trace_id = 0
    span_id = 0

    def generate_trace_id(self) -> int:
        return self.trace_id

    def generate_span_id(self) -> int:
        return self.span_id


class _Reporting(SpanExporter):
    """Logs when the collector is lost and when it is back."""

    def __init__(self, exporter: SpanExporter, log: Log) -> None:
        self._exporter = exporter
        self._log = log
        self._reached = True

    def export(self, spans: Sequence[ReadableSpan]) -> SpanExportResult:
        result = self._exporter.export(spans)
        reached = result is SpanExportResult.SUCCESS
        if reached is not self._reached:
            self._reached = reached
            told = "spans are exported again" if reached else "spans are lost: their collector takes none"
            self._log("info" if reached else "warning", told)
        return result

    def shutdown(self) -> None:
        self._exporter.shutdown()
