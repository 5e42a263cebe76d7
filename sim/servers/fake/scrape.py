"""A request for the metrics of a modelled server, with the models that its answer may come from."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from typing import TYPE_CHECKING

from sim.servers.fake.processes import FakeProcesses
from sim.servers.protocol import Servers
from sim.topology.plan.model import Plan

if TYPE_CHECKING:  # the models import this module
    from sim.servers.exporters.fake import FakeHost
    from sim.servers.mysql.fake import FakeMySqlState
    from sim.servers.traefik.fake import FakeIngress


@dataclass(frozen=True, slots=True)
class Scrape:
    """``server`` is asked for ``path``; ``target`` is the query parameter of that name."""

    server: str
    path: str
    target: str
    plan: Plan
    processes: FakeProcesses
    servers: Servers
    host: FakeHost
    databases: Mapping[str, FakeMySqlState]
    ingresses: Mapping[str, FakeIngress]


def process_page(scrape: Scrape) -> str:
    """The metric that tells of a restart."""
    return f"process_start_time_seconds {scrape.processes[scrape.server].starts}\n"
