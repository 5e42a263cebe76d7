"""Asks the Prometheus of a stack, and tells what its active alerts are about."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import TYPE_CHECKING, TypeVar

from sim.errors import RigError, Unreachable
from sim.topology.model import Topology

if TYPE_CHECKING:
    from sim.documented.servers.prometheus.client import PrometheusServer
    from sim.stacks.live_stack import LiveStack

_T = TypeVar("_T")
_NAMING_LABELS = ("server", "pod", "container", "instance", "queue", "sans", "exported_service")
"""The labels by which an alert names its source, the most telling first."""


def any_prometheus(stack: LiveStack, ask: Callable[[PrometheusServer], _T]) -> _T:
    """The answer of the first replica that gives one. Raises RigError when none does."""
    silence = "the stack runs none"
    # A probe finds out much sooner than a query that one hangs.
    for server in sorted(stack.plan.of_kind("prometheus"), key=lambda server: stack.probe(server)() is not None):
        try:
            return ask(stack.servers.client(server.name))
        except Unreachable as error:
            silence = error.what
    raise RigError("Prometheus is not reachable.", evidence=silence, next_step="sim restart prometheus")


def about_platform(topology: Topology, alerts: Iterable[Mapping[str, str]]) -> list[Mapping[str, str]]:
    """Leaves out the alerts about the machine that it all runs on."""
    jobs = {job.name for job in topology.monitoring.prometheus.scrape_jobs if job.target == "node"}
    return [labels for labels in alerts if labels.get("job") not in jobs]


def alert_sources(alerts: Iterable[Mapping[str, str]]) -> Mapping[str, Sequence[str]]:
    """Alert → what it is about, from the labels of the active alerts."""
    found: dict[str, set[str]] = {}
    for labels in alerts:
        if source := next((labels[name] for name in _NAMING_LABELS if labels.get(name)), ""):
            found.setdefault(labels.get("alertname", ""), set()).add(source)
    return {alert: sorted(sources) for alert, sources in found.items()}
