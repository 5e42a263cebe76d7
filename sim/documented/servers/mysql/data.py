"""How a reset records, compares and restores the schema of a MySQL server."""

from __future__ import annotations

from collections.abc import Collection, Sequence

from sim.history import Outcome
from sim.servers.data_parts import DataPart
from sim.servers.mysql.client import MySqlServer
from sim.servers.mysql.contents import Tables
from sim.servers.mysql.stored_objects import StoredObjects


class DatabasePart(DataPart[MySqlServer]):
    """Canary: a separate table with one row."""

    kind = "database"

    def record(self) -> None:
        self.fresh.databases[self.name] = self.client.contents(self.server.facts["schema"])
        self.fresh.stored_objects[self.name] = self.client.stored_objects(self.server.facts["schema"])

    def add_canary(self, mark: str) -> bool:
        ledger_store = self.client.ledger_store(self.server.facts["schema"], mark)
        try:
            return ledger_store.write("canary").outcome is Outcome.OK
        finally:
            ledger_store.close()

    def release(self, spared: Collection[str]) -> Sequence[str]:
        return self.client.release(spared)

    def differences(self) -> Sequence[str]:
        return self.client.differences(*self._recorded_schema())

    def restore(self) -> tuple[int, int]:
        return self.client.restore(*self._recorded_schema())

    def _recorded_schema(self) -> tuple[str, Tables, StoredObjects | None]:
        return self.server.facts["schema"], self.fresh.databases[self.name], self.fresh.stored_objects.get(self.name)
