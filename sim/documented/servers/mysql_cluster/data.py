"""How a reset records, compares and restores the schemas of the InnoDB cluster, through its router."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import closing

from sim.documented.servers.mysql_cluster.client import MySqlCluster
from sim.history import Outcome
from sim.servers.data_parts import DataPart
from sim.servers.mysql import contents
from sim.servers.mysql.stored_objects import StoredObjects


class ClusterPart(DataPart[MySqlCluster]):
    """Canary: a separate table with one row."""

    kind = "database"

    def record(self) -> None:
        for schema in self.client.schemas:
            with self.client.connection(schema) as connection:
                self.fresh.databases[self._key(schema)] = contents.read(connection)
                self.fresh.stored_objects[self._key(schema)] = contents.read_objects(connection)

    def add_canary(self, mark: str) -> bool:
        self.client.create_ledger(mark)
        with closing(self.client.ledger_store(mark)) as store:
            return store.write("canary").outcome is Outcome.OK

    def differences(self) -> Sequence[str]:
        found: list[str] = []
        for schema in self.client.schemas:
            with self.client.connection(schema) as connection:
                found += (f"{schema}.{name}" for name in contents.compare(connection, *self._fresh(schema)))
        return found

    def restore(self) -> tuple[int, int]:
        counts = []
        for schema in self.client.schemas:
            with self.client.connection(schema) as connection:
                counts.append(contents.restore(connection, *self._fresh(schema)))
        return sum(removed for removed, _ in counts), sum(inserted for _, inserted in counts)

    def _fresh(self, schema: str) -> tuple[contents.Tables, StoredObjects | None]:
        key = self._key(schema)
        return self.recorded(self.fresh.databases.get(key)), self.fresh.stored_objects.get(key)

    def _key(self, schema: str) -> str:
        return f"{self.name}/{schema}"
