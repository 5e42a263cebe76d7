"""Reads the gateway's request counters per service from Prometheus, before and after a load."""

from __future__ import annotations

from collections.abc import Mapping

from sim.checks import operations as ops
from sim.errors import SimError
from sim.history import Outcome
from sim.scenario import ScenarioContext

_NAME = "gateway_http_request_duration_seconds"


def totals(context: ScenarioContext) -> Mapping[str, tuple[float, float]]:
    """Service → (requests, seconds the gateway waited for it) at the last scrape; empty if Prometheus has no answer."""
    servers = context.plan.of_kind("prometheus")
    if not servers:
        return {}
    client = context.servers.prometheus(servers[0].name)
    try:
        counts, seconds = (_by_service(client.query(f"{_NAME}_{part}")) for part in ("count", "sum"))
    except SimError:
        return {}
    return {service: (counts[service], seconds.get(service, 0.0)) for service in counts}


def write(context: ScenarioContext, before: Mapping[str, tuple[float, float]]) -> None:
    """Record the increase since ``before``."""
    name = next((server.name for server in context.plan.of_kind("prometheus")), "")
    after = totals(context)
    if not after:
        context.record(ops.SCRAPED, name, Outcome.INDETERMINATE, message="Prometheus returned no data")
    for service, (count, seconds) in sorted(after.items()):
        was_count, was_s = before.get(service, (0.0, 0.0))
        if count > was_count:
            context.record(
                ops.SCRAPED,
                service,
                Outcome.OK,
                source=name,
                requests=count - was_count,
                gateway_ms=round(1000 * (seconds - was_s) / (count - was_count), 3),
            )


def _by_service(vector: tuple[tuple[Mapping[str, str], float], ...]) -> dict[str, float]:
    found: dict[str, float] = {}
    for labels, value in vector:
        # If the scrape target has a label of the same name, Prometheus renames the metric's own label.
        service = labels.get("exported_service", labels.get("service", ""))
        if service and service != "none":
            found[service] = found.get(service, 0.0) + value
    return found
