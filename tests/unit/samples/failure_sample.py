"""Failed requests as a run would have kept them, to look at on the page (``report_sample.py``)."""

from __future__ import annotations

import json
from collections.abc import Sequence

from sim.documented.boards.grafana import board_documents
from sim.documented.boards.time_series import TimeSeries
from sim.documented.failed_requests.evidence import FailedRequest, FailedRequests, Line, NestedSpan, as_observation
from sim.documented.failed_requests.monitoring import MonitoredPeriod, signals
from sim.history import Observation
from sim.topology.model import Topology

_TRACE = "4bf92f3577b34da6a3ce929d0e0e4736"
_ZERO_S = 1_793_700_902.0


def sample_failures(topology: Topology, scenario: str) -> Sequence[Observation]:
    """An outage of the orders' database: checkouts and lists of orders fail."""
    found = FailedRequests(scenario, 20.0, 28.2, 35.8, 214, (_checkout(), _list()))
    board = board_documents(topology)["ecommerce-overview"]
    panel = next(panel for panel in board["panels"] if panel["title"] == "Failed requests by service")
    times_s = [_ZERO_S + 15.0 * step for step in range(-3, 7)]
    orders = TimeSeries("orders", [(at_s, 0.62 if at_s > _ZERO_S + 30 else 0.0) for at_s in times_s])
    products = TimeSeries("products", [(at_s, 0.0) for at_s in times_s])
    alert = {"alertname": "DatabaseConnectionFailure", "alertstate": "pending"}
    watched = MonitoredPeriod([(board["title"], panel, [products, orders])], [(alert, [(_ZERO_S + 45, 1.0)])], 15.0)
    return [as_observation(60.0, found), as_observation(61.0, signals(watched, topology, found, _ZERO_S))]


def _checkout() -> FailedRequest:
    spans = (
        NestedSpan(0, "api-gateway", "POST /api/orders/checkout", 0.0, 0.0241, "503"),
        NestedSpan(1, "api-gateway", "send orders-service", 0.0008, 0.0226),
        NestedSpan(2, "orders-service", "POST /api/orders/checkout", 0.0031, 0.0192, "503"),
        NestedSpan(3, "orders-service", "SELECT baskets", 0.0044, 0.0171, "OperationalError"),
    )
    lines = (
        _line(0.0, "orders-service", level="error", message="database lost", reason="(2013, 'Lost connection')"),
        _line(0.0012, "orders-service", message="request", route="orders.checkout", status=503, duration_ms=19.2),
        _line(0.0031, "api-gateway", message="request", path="/api/orders/checkout", status=503, duration_ms=24.1),
    )
    return FailedRequest(28.2, "POST", "/api/orders/checkout", 503, 0.0241, _TRACE, spans, lines=lines)


def _list() -> FailedRequest:
    trace = _TRACE[::-1]
    line = _line(0.0, "api-gateway", message="request", path="/api/orders", status=503, duration_ms=3.2)
    return FailedRequest(28.9, "GET", "/api/orders", 503, 0.0032, trace, untraced="it was not sampled", lines=(line,))


def _line(after_s: float, server: str, level: str = "info", **fields: object) -> Line:
    return Line(after_s, server, json.dumps({"level": level, "service": server, **fields, "trace_id": _TRACE}))
