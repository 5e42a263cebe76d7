"""Hands finished spans to OpenTelemetry's SDK in a background thread, which imports the SDK at the first span.

Loading the SDK costs a fifth of a CPU second, and fourteen services start at once: a process without requests never
loads it. Where the collector is dead or slow, only that thread waits, and the oldest spans are dropped.
"""

from __future__ import annotations

import threading
import time
from collections import deque
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from typing import Final

from sim.services.framework.broker.link import Log
from sim.services.framework.telemetry.sampling import sampler_of
from sim.services.framework.telemetry.spans import Span, recording_to

ENDPOINTS: Final = ("OTEL_EXPORTER_OTLP_TRACES_ENDPOINT", "OTEL_EXPORTER_OTLP_ENDPOINT")
MOST_WAITING: Final = 4096
"""The most spans queued for the thread; about 1 KiB each."""
_GATHERED_S: Final = 0.5
"""How long the thread batches spans, so that those of one request are exported together."""
_LAST_EXPORT_S: Final = 1.0


@contextmanager
def exporting_spans(environment: Mapping[str, str], service: str, pod: str, log: Log) -> Iterator[None]:
    """Export spans during the ``with`` block, if the environment names a collector.

    As the OpenTelemetry specification requires, an invalid variable is logged and does not stop the service.
    """
    if not _is_wanted(environment):
        yield
        return
    try:
        sampler = sampler_of(environment)
    except ValueError as error:
        log("warning", "no spans are exported", reason=str(error))
        yield
        return
    export = SpanExport(service, pod, log)
    with recording_to(export.record, sampler):
        yield
    export.close(_LAST_EXPORT_S)


def _is_wanted(environment: Mapping[str, str]) -> bool:
    if environment.get("OTEL_SDK_DISABLED", "").strip().lower() == "true":
        return False
    if environment.get("OTEL_TRACES_EXPORTER", "").strip().lower() == "none":
        return False
    return any(environment.get(name) for name in ENDPOINTS)


class SpanExport:
    """``record`` takes a span from any thread and returns at once."""

    def __init__(self, service: str, pod: str, log: Log) -> None:
        self._service = service
        self._pod = pod
        self._log = log
        self._waiting: deque[Span] = deque(maxlen=MOST_WAITING)
        self._woken = threading.Event()
        self._starting = threading.Lock()
        self._closing = False
        self._thread: threading.Thread | None = None

    def record(self, span: Span) -> None:
        self._waiting.append(span)
        if not self._woken.is_set():
            self._woken.set()
            if self._thread is None:
                self._start()

    def close(self, within_s: float) -> None:
        """Export what is left, if that takes no longer than ``within_s``."""
        self._closing = True
        self._woken.set()
        if self._thread is not None:
            self._thread.join(within_s)

    def _start(self) -> None:
        with self._starting:
            if self._thread is None:
                self._thread = threading.Thread(target=self._run, name="spans", daemon=True)
                self._thread.start()

    def _run(self) -> None:
        try:
            from sim.services.framework.telemetry.otlp import SpanPipeline  # noqa: PLC0415 - see the module's docstring

            pipeline = SpanPipeline(self._service, self._pod, self._log)
        except Exception as error:  # noqa: BLE001 - a service works without its spans
            self._log("error", "no spans are exported", reason=f"{type(error).__name__}: {error}"[:300])
            return
        closing = False
        while not closing:
            self._woken.wait()
            if not self._closing:
                time.sleep(_GATHERED_S)
            closing = self._closing
            self._woken.clear()
            pipeline.export([self._waiting.popleft() for _ in range(len(self._waiting))])
