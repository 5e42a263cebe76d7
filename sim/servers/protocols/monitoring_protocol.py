"""Protocols for scenarios that use the monitoring: Prometheus, Alertmanager, exporters and the alert receivers."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, Literal, Protocol

Courses = Sequence[tuple[Mapping[str, str], Sequence[tuple[float, float]]]]
"""(labels, ((time, value), …)) for each series, in Unix time."""


@dataclass(frozen=True, slots=True)
class ScrapeTarget:
    job: str
    instance: str
    health: Literal["up", "down", "unknown"]
    interval_s: float
    path: str


class MetricsServer(Protocol):
    """One Prometheus."""

    name: str

    def version(self) -> str: ...
    def retention_s(self) -> float: ...
    def targets(self) -> tuple[ScrapeTarget, ...]: ...
    def rules(self) -> Mapping[str, Mapping[str, Any]]:
        """Alert name → ``{"expr", "for_s", "severity", "state", "health"}``."""
        ...

    def active_alerts(self) -> tuple[Mapping[str, str], ...]:
        """The labels of each pending or firing alert, with ``alertname`` and ``alertstate``.

        A query for ``ALERTS`` is no substitute: for five minutes, it also returns those from before a restart.
        """
        ...

    def alertmanagers(self) -> tuple[str, ...]: ...
    def metrics(self) -> frozenset[str]:
        """The names of all stored metrics, and of those that targets announce but have no sample yet."""
        ...

    def query(self, expression: str) -> tuple[tuple[Mapping[str, str], float], ...]:
        """Instant vector: (labels, value)."""
        ...

    def query_range(self, expression: str, from_s: float, to_s: float, step_s: float) -> Courses: ...


class AlertServer(Protocol):
    """One Alertmanager."""

    name: str

    def version(self) -> str: ...
    def peers(self) -> int: ...
    def retention_s(self) -> float: ...
    def routes(self) -> Mapping[str, str]:
        """Severity → receiver, according to the running configuration."""
        ...

    def fire(self, name: str, severity: str, labels: Mapping[str, str]) -> None: ...
    def resolve(self, name: str, severity: str, labels: Mapping[str, str]) -> None: ...


@dataclass(frozen=True, slots=True)
class Delivery:
    """One notification: ``channel`` is email, slack or webhook, ``receiver`` is its addressee.

    ``title`` tells notifications about one alert apart: a mail's subject or a message's heading.
    """

    channel: str
    receiver: str
    alert: str
    status: str
    title: str = field(default="", compare=False)


class AlertSink(Protocol):
    """The local receiver for every channel; it records what arrives."""

    name: str

    def deliveries(self, alert: str) -> tuple[Delivery, ...]: ...


class ExporterServer(Protocol):
    """Anything with a Prometheus text endpoint."""

    name: str

    def metrics(self, path: str = "/metrics", parameters: Mapping[str, str] | None = None) -> str: ...
