"""The clients of one Alertmanager."""

from __future__ import annotations

from sim.servers.alertmanager.client import AlertmanagerServer
from sim.servers.alertmanager.settings import AlertmanagerSettings
from sim.servers.connector import Connector
from sim.servers.live import Live
from sim.topology.plan.model import ServerSpec


def client(stack: Connector, server: ServerSpec) -> AlertmanagerServer:
    return AlertmanagerServer(server.name, stack.port(server, "http"))


def settings(stack: Connector, server: ServerSpec) -> AlertmanagerSettings:
    return AlertmanagerSettings(stack.port(server, "http"))


LIVE = Live(client=client, settings=settings)
