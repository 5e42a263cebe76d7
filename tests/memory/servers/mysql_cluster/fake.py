"""The InnoDB cluster in memory: a commit needs a majority, a lost primary is replaced, and replicas copy it."""

from __future__ import annotations

from dataclasses import dataclass

from sim.documented.servers.mysql_cluster.configuration import EXPEL_TIMEOUT, MEMBER, REPLICA
from sim.documented.servers.mysql_cluster.plan import NODE_KIND
from sim.documented.servers.mysql_cluster.protocol import READ_ONLY
from sim.errors import Unreachable
from sim.history import Outcome
from sim.servers.protocols.messaging_protocol import OperationResult
from sim.topology.plan.model import ServerSpec
from tests.memory.servers.model import Model
from tests.memory.servers.processes import FakeProcesses

_DETECTION_S = 5.0
_CLIENT_TIMEOUT_S = 5.0
_SWITCH_S = 0.5
_COMMIT_S = 0.002


class FakeSqlCluster:
    """Implements :class:`.SqlCluster`. A test breaks it with these attributes.

    ``lost_at_failover``: so many of a ledger's latest entries do not reach a new primary. ``commits_alone``: a primary
    without a majority acknowledges commits, and forgets them. ``replicas_follow``: they connect to a new primary.
    """

    def __init__(self, router: ServerSpec, processes: FakeProcesses) -> None:
        nodes = [process.spec for process in processes.of_kinds(NODE_KIND)]
        self.name = router.name
        self.members = tuple(node.name for node in nodes if node.facts["role"] == MEMBER)
        self.replicas = tuple(node.name for node in nodes if node.facts["role"] == REPLICA)
        self.lost_at_failover = 0
        self.commits_alone = False
        self.replicas_follow = True
        self.replicas_are_read_only = True
        self.ledgers: dict[str, list[str]] = {}
        self._copies: dict[str, dict[str, int]] = {replica: {} for replica in self.replicas}
        self._processes = processes
        self._primary = self._first_primary = self.members[0]
        self._writable_from_s = 0.0
        self._suspected_s: float | None = None
        flags = dict(word.partition("=")[::2] for word in processes[self._primary].spec.command)
        self._expel_timeout_s = float(flags[f"--{EXPEL_TIMEOUT}"])

    def primary(self) -> str:
        with self._processes.lock:
            if self._has_majority(self._primary):
                self._suspected_s = None
                return self._primary
            now_s = self._processes.clock.now_s()
            self._suspected_s = now_s if self._suspected_s is None else self._suspected_s
            successor = next(filter(self._has_majority, self.members), "")
            if not successor or now_s - self._suspected_s < _DETECTION_S + self._expel_timeout_s:
                return ""
            self.switch_primary(successor)
            return successor

    def is_online(self, member: str) -> bool:
        return self._has_majority(member)

    def source_of(self, replica: str) -> str:
        source = self._primary if self.replicas_follow else self._first_primary
        return source if self._processes.talk(replica, source) else ""

    def is_complete(self) -> bool:
        return all(map(self.is_online, self.members)) and all(map(self.source_of, self.replicas))

    def create_ledger(self, table: str) -> None:
        self.ledgers.setdefault(table, [])

    def ledger_store(self, table: str, node: str = "") -> _Ledger:
        return _Ledger(self, table, node)

    def expel_timeout_s(self) -> float:
        return self._expel_timeout_s

    def set_expel_timeout(self, seconds: float) -> None:
        self._expel_timeout_s = seconds

    def expire_logs(self) -> None:
        """The model keeps no logs."""

    def switch_primary(self, member: str) -> None:
        with self._processes.lock:
            self._primary, self._writable_from_s = member, self._processes.clock.now_s() + _SWITCH_S
            for entries in self.ledgers.values():
                del entries[max(0, len(entries) - self.lost_at_failover) :]

    def commit(self, table: str, entry: str, node: str) -> OperationResult:
        self._processes.clock.sleep_s(_COMMIT_S)
        with self._processes.lock:
            primary = self.primary()
            node = node or self._primary
            if node in self.replicas and not self.replicas_are_read_only:
                return OperationResult(entry, Outcome.OK)
            if node == primary and self._processes.clock.now_s() >= self._writable_from_s:
                self.ledgers[table].append(entry)
                self._replicate()
                return OperationResult(entry, Outcome.OK)
            if node in self.replicas or self._has_majority(node):
                return OperationResult(entry, Outcome.FAILED, f"{node} refused ({READ_ONLY}).")
            if self._processes[node].state != "paused" and not self._processes.answers(node):
                return OperationResult(entry, Outcome.FAILED, f"{node} refused the connection.")
            if self.commits_alone and self._processes.answers(node):
                return OperationResult(entry, Outcome.OK)
        self._processes.clock.sleep_s(_CLIENT_TIMEOUT_S)
        return OperationResult(entry, Outcome.INDETERMINATE, f"{node} gave no answer over MySQL.")

    def entries(self, table: str, node: str) -> list[str]:
        with self._processes.lock:
            if node in self.replicas:
                self._replicate()
                return self.ledgers[table][: self._copies[node].get(table, 0)]
            if not self.primary():
                raise Unreachable(f"{self.name} gave no answer over MySQL.", evidence="the group has no primary")
            return list(self.ledgers[table])

    def _replicate(self) -> None:
        for replica in filter(self.source_of, self.replicas):
            self._copies[replica] = {table: len(entries) for table, entries in self.ledgers.items()}

    def _has_majority(self, member: str) -> bool:
        return 2 * sum(self._processes.talk(member, other) for other in self.members) > len(self.members)


@dataclass(frozen=True, slots=True)
class _Ledger:
    cluster: FakeSqlCluster
    table: str
    node: str

    def write(self, id: str) -> OperationResult:  # noqa: A002 - the entry's name
        return self.cluster.commit(self.table, id, self.node)

    def begin(self, id: str) -> bool:  # noqa: A002 - the entry's name
        return bool(id and self.cluster.primary())

    def inventory(self) -> dict[str, bool]:
        return dict.fromkeys(self.cluster.entries(self.table, self.node), True)

    def clear(self) -> None:
        self.cluster.ledgers.pop(self.table, None)

    def close(self) -> None:
        """No connection to close."""


MODEL = Model()
