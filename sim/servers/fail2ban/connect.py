"""The client of Fail2Ban, and what a reset compares."""

from __future__ import annotations

from sim.servers.connector import Connector
from sim.servers.fail2ban.client import Fail2BanServer
from sim.servers.fail2ban.settings import Bans
from sim.servers.live import Live
from sim.topology.plan.model import ServerSpec


def client(stack: Connector, server: ServerSpec) -> Fail2BanServer:
    return Fail2BanServer(server.name, lambda argv: stack.execute(server.name, argv, {}))


def settings(stack: Connector, server: ServerSpec) -> Bans:
    return Bans(client(stack, server))


LIVE = Live(client=client, settings=settings)
