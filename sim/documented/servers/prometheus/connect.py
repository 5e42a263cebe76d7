"""The client of one Prometheus server."""

from __future__ import annotations

from sim.documented.servers.connector import Connector
from sim.documented.servers.live import Live
from sim.documented.servers.prometheus.client import PrometheusServer
from sim.topology.plan.model import ServerSpec


def client(stack: Connector, server: ServerSpec) -> PrometheusServer:
    return PrometheusServer(server.name, stack.port(server, "http"))


LIVE = Live(client=client)
