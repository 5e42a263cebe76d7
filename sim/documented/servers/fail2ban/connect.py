"""The client of Fail2Ban, and what a reset compares."""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import dataclass

from sim.documented.servers.connector import Connector
from sim.documented.servers.fail2ban.client import Fail2BanServer
from sim.documented.servers.fail2ban.protocol import BanServer
from sim.documented.servers.live import Live
from sim.servers.settings import Settings
from sim.topology.plan.model import ServerSpec


@dataclass(frozen=True, slots=True)
class Bans:
    """A new stack has none, so a reset lifts all of them."""

    server: BanServer

    def read(self) -> Settings:
        return {f"ban {address}": jail for jail, banned in self.server.banned().items() for address in banned}

    def restore(self, fresh: Settings, names: Collection[str]) -> None:
        del fresh, names  # all bans are lifted together
        self.server.start_over()


def client(stack: Connector, server: ServerSpec) -> Fail2BanServer:
    return Fail2BanServer(server.name, lambda argv: stack.execute(server.name, argv, {}))


def settings(stack: Connector, server: ServerSpec) -> Bans:
    return Bans(client(stack, server))


LIVE = Live(client=client, settings=settings)
