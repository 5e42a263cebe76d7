"""Backs up and restores the InnoDB cluster as one server: read from one member, loaded through the primary."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import suppress

from sim.documented.servers.connector import Connector
from sim.documented.servers.mysql.backup.dumping import MySqlDumpClient, closing, opening
from sim.documented.servers.mysql.backup.journal import Journal
from sim.documented.servers.mysql.backup.replaying import statements_before
from sim.documented.servers.mysql_cluster.client import MySqlCluster
from sim.documented.servers.mysql_cluster.plan import APP
from sim.errors import RigError, Unreachable
from sim.servers.mysql.admin import LocalAdmin
from sim.servers.mysql.dump_session import Run
from sim.servers.protocols.dump_protocol import LogPosition
from sim.support.waiting import poll

_CATCH_UP_DEADLINE_S = 60.0


class ClusterDumpClient(MySqlDumpClient):
    """Reads from the first member that is online, whatever its role.

    Each member's binary logs hold all transactions, but at positions of their own. Staying with one member lets the
    saved logs continue across a change of the primary. It connects at once, and raises Unreachable without a primary.
    """

    def __init__(self, cluster: MySqlCluster, stack: Connector) -> None:
        self._cluster, self._stack = cluster, stack
        reader = next(self._online(), self._require_primary())
        super().__init__(reader, self._root_password(reader), stack.execute, stack.stream)
        self.name = APP

    def rotate_log(self) -> None:
        """A secondary may lag behind, and the closed log must hold everything that was committed before."""
        if not self._catch_up(self._server):
            raise RigError(
                f"{self._server} did not catch up with its primary within {_CATCH_UP_DEADLINE_S:.0f} s.",
                next_step=f"sim logs {self._server}",
            )
        super().rotate_log()

    def replay(
        self,
        logs: Mapping[str, Iterable[bytes]],
        start: LogPosition,
        before_s: int,
        through: Callable[[Iterator[bytes]], Iterator[bytes]] = iter,
    ) -> None:
        self._replay_printed(logs, start, lambda statements: statements_before(through(statements), before_s))

    def _close(self, journal: Journal) -> None:
        """Every member: any of them may become the primary meanwhile."""
        for member in self._online():
            self._admin_of(member).rows(closing(journal))

    def _open(self, journal: Journal) -> None:
        """Also a member that has left the group since it was closed. One that is down opens when it starts."""
        self._catch_up(*self._online())  # or the router would send readers to data that is half loaded
        for member in self._cluster.members:
            with suppress(Unreachable):
                self._admin_of(member).rows(opening(journal))

    def _writer(self) -> tuple[str, Run]:
        primary = self._require_primary()
        environment = {"MYSQL_PWD": self._root_password(primary)}
        return primary, lambda argv, stdin: self._stack.stream(primary, argv, environment, stdin)

    def _catch_up(self, *members: str) -> bool:
        """Wait until they have what the primary has committed; whether they do."""
        committed = self._cluster.transactions(self._require_primary())
        return poll(
            lambda: all(self._cluster.has(member, committed) for member in members),
            self._stack.clock,
            deadline_s=_CATCH_UP_DEADLINE_S,
        )

    def _require_primary(self) -> str:
        if primary := self._cluster.primary():
            return primary
        raise Unreachable(f"{APP} has no primary that a majority of its members can reach.", next_step="sim status")

    def _online(self) -> Iterator[str]:
        for member in self._cluster.members:
            with suppress(Unreachable):
                if self._cluster.is_online(member):
                    yield member

    def _admin_of(self, member: str) -> LocalAdmin:
        return LocalAdmin(member, self._root_password(member), self._stack.execute)

    def _root_password(self, member: str) -> str:
        return self._stack.secret(self._stack.plan.server(member), "root_password_secret")
