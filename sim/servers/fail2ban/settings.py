"""A new stack has no bans, so a reset lifts all of them."""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import dataclass

from sim.servers.fail2ban.protocol import BanServer
from sim.servers.settings import Settings


@dataclass(frozen=True, slots=True)
class Bans:
    server: BanServer

    def read(self) -> Settings:
        return {f"ban {address}": jail for jail, banned in self.server.banned().items() for address in banned}

    def restore(self, fresh: Settings, names: Collection[str]) -> None:
        del fresh, names  # all bans are lifted together
        self.server.start_over()
