"""The client of one Prometheus server."""

from __future__ import annotations

from sim.servers.connector import Connector
from sim.servers.live import Live
from sim.servers.prometheus.client import PrometheusServer
from sim.topology.plan.model import ServerSpec


def client(stack: Connector, server: ServerSpec) -> PrometheusServer:
    return PrometheusServer(server.name, stack.port(server, "http"))


LIVE = Live(client=client)
