"""A request for the metrics of a modelled server, with the models that its answer may come from."""

from __future__ import annotations

from collections.abc import Container, Mapping
from dataclasses import dataclass
from typing import Protocol

from sim.servers.protocol import Servers
from sim.topology.plan.model import Plan
from tests.memory.servers.processes import FakeProcesses


class _Host(Protocol):
    def node_metrics(self) -> str: ...


class _Database(Protocol):
    @property
    def accounts(self) -> Container[tuple[str, str]]: ...


class _Ingress(Protocol):
    def certificate_metrics(self) -> str: ...
    def monitor_metrics(self) -> str: ...


@dataclass(frozen=True, slots=True)
class Scrape:
    """``server`` is asked for ``path``; ``target`` is the query parameter of that name."""

    server: str
    path: str
    target: str
    plan: Plan
    processes: FakeProcesses
    servers: Servers
    host: _Host
    databases: Mapping[str, _Database]
    ingresses: Mapping[str, _Ingress]


def process_page(scrape: Scrape) -> str:
    """The metric that tells of a restart."""
    return f"process_start_time_seconds {scrape.processes[scrape.server].starts}\n"
