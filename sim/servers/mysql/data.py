"""How a reset records, compares and restores the schema of a MySQL server."""

from __future__ import annotations

from collections.abc import Sequence

from sim.history import Outcome
from sim.servers.data_parts import DataPart
from sim.servers.mysql.client import MySqlServer


class DatabasePart(DataPart[MySqlServer]):
    """Canary: a separate table with one row."""

    kind = "database"

    def record(self) -> None:
        self.fresh.databases[self.name] = self.client.contents(self.server.facts["schema"])

    def add_canary(self, mark: str) -> bool:
        ledger_store = self.client.ledger_store(self.server.facts["schema"], mark)
        try:
            return ledger_store.write("canary").outcome is Outcome.OK
        finally:
            ledger_store.close()

    def differences(self) -> Sequence[str]:
        return self.client.differences(self.server.facts["schema"], self.fresh.databases[self.name])

    def restore(self) -> tuple[int, int]:
        return self.client.restore(self.server.facts["schema"], self.fresh.databases[self.name])
