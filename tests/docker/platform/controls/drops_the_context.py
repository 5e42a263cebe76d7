"""Requests and events are handled in traces of their own: the context that came with them is dropped."""

from __future__ import annotations

from sim.services.framework.broker import events, requests
from sim.services.framework.telemetry.tracing import Trace, continue_trace


def _of_its_own(*_context: object) -> Trace:
    return continue_trace(None)


events.continue_trace = requests.continue_trace = _of_its_own  # type: ignore[attr-defined]
