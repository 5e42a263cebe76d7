"""The client of the whole InnoDB cluster."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from contextlib import closing, contextmanager, suppress
from functools import partial

from sim.documented.servers.mysql_cluster.configuration import EXPEL_TIMEOUT, MEMBER, REPLICA
from sim.documented.servers.mysql_cluster.node import ONLINE, Node
from sim.documented.servers.mysql_cluster.protocol import READ_ONLY
from sim.errors import Refused, Unreachable
from sim.servers.endpoint import Endpoint
from sim.servers.mysql.admin import expire_logs_before
from sim.servers.mysql.driver import Connection, fetch, map_driver_errors, open_connection
from sim.servers.mysql.ledger_store import MySqlLedgerStore


class MySqlCluster:
    """Implements :class:`.SqlCluster`. ``logins``: schema → user and password. Ledgers are in the first schema."""

    def __init__(
        self,
        name: str,
        endpoint: Callable[[], Endpoint],
        nodes: Mapping[str, Node],
        logins: Mapping[str, tuple[str, str]],
    ) -> None:
        self.name = name
        self.members = tuple(node for node in nodes if nodes[node].spec.facts["role"] == MEMBER)
        self.replicas = tuple(node for node in nodes if nodes[node].spec.facts["role"] == REPLICA)
        self.schemas = tuple(logins)
        self._endpoint = endpoint
        self._nodes = nodes
        self._logins = logins
        self._names = {node.spec.address: node.spec.name for node in nodes.values()}

    def primary(self) -> str:
        for member in self.members:
            with suppress(Unreachable):
                view = self._nodes[member].view()
                online = {address: role for address, (state, role) in view.items() if state == ONLINE}
                primaries = [address for address, role in online.items() if role == "PRIMARY"]
                if primaries and 2 * len(online) > len(view):
                    return self._names[primaries[0]]
        return ""

    def is_online(self, member: str) -> bool:
        return self._nodes[member].state() == ONLINE

    def transactions(self, member: str) -> str:
        return self._nodes[member].transactions()

    def has(self, member: str, transactions: str) -> bool:
        return self._nodes[member].has(transactions)

    def source_of(self, replica: str) -> str:
        return self._names.get(self._nodes[replica].source_address(), "")

    def is_complete(self) -> bool:
        # Every member is asked: one that was expelled while it was frozen still lists itself as online.
        for member in self.members:
            if [state for state, _ in self._nodes[member].view().values()] != [ONLINE] * len(self.members):
                return False
        return all(map(self.source_of, self.replicas)) and self._router_accepts_writes()

    def create_ledger(self, table: str) -> None:
        with closing(MySqlLedgerStore(table, self._connect, partial(map_driver_errors, self.name))) as store:
            store.inventory()

    def ledger_store(self, table: str, node: str = "") -> MySqlLedgerStore:
        map_errors = partial(_map_errors, node or self.name)
        return MySqlLedgerStore(table, partial(self._connect, node), map_errors, creates_table=False)

    def expel_timeout_s(self) -> float:
        return float(self._nodes[self.members[0]].rows(f"SELECT @@GLOBAL.{EXPEL_TIMEOUT}")[0][0])

    def set_expel_timeout(self, seconds: float) -> None:
        for member in self.members:
            self._nodes[member].admin.rows(f"SET GLOBAL {EXPEL_TIMEOUT} = {seconds:.0f}")

    def expire_logs(self) -> None:
        for node in self._nodes.values():
            node.admin.rows(expire_logs_before(node.admin.rows("SHOW BINARY LOGS")[-1][0]))

    def switch_primary(self, member: str) -> None:
        self._nodes[member].admin.rows("DO group_replication_set_as_primary(@@GLOBAL.server_uuid)")

    @contextmanager
    def connection(self, schema: str) -> Iterator[Connection]:
        """To the primary, through the router. The driver's errors become Refused or Unreachable."""
        with map_driver_errors(self.name), closing(self._connect(schema=schema)) as connection:
            yield connection

    def _router_accepts_writes(self) -> bool:
        with self.connection(self.schemas[0]) as connection:
            return not fetch(self.name, connection, "SELECT @@GLOBAL.read_only")[0][0]

    def _connect(self, node: str = "", schema: str = "") -> Connection:
        endpoint, schema = self._nodes[node].endpoint if node else self._endpoint, schema or self.schemas[0]
        return open_connection(endpoint(), *self._logins[schema], schema)


@contextmanager
def _map_errors(name: str) -> Iterator[None]:
    """An error at COMMIT leaves its outcome open: a member that leaves the group rolls back what the others may commit.

    Only a read-only server is sure not to have sent the transaction to the group.
    """
    try:
        with map_driver_errors(name):
            yield
    except Refused as refusal:
        if refusal.code == READ_ONLY:
            raise
        raise Unreachable(refusal.what, evidence=refusal.evidence) from refusal
