"""The Redis cluster in memory: asynchronous replication, elections by a majority of the masters, and empty nodes."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass

from sim.documented.servers.redis_cluster.plan import NODE_TIMEOUT_S
from sim.documented.servers.redis_cluster.write_mode import WriteMode
from sim.errors import Refused
from sim.history import Outcome
from sim.servers.protocols.messaging_protocol import OperationResult
from sim.servers.redis.membership import Shard, slot_of, slot_ranges
from sim.support.waiting import wait_until
from sim.topology.plan.model import ServerSpec
from tests.memory.servers.model import Model
from tests.memory.servers.processes import FakeProcesses

_JOINED_S = 90.0


@dataclass(slots=True)
class Flaws:
    """What a test can break."""

    needs_a_replica: bool = False
    never_elects: bool = False
    wait_returns_at_once: bool = False
    refuses_reads_when_down: bool = False
    skips_full_sync: bool = False


class FakeRedisCluster:
    """Implements :class:`.protocol.CacheCluster`. Each call first applies what has happened since the last one."""

    def __init__(self, server: ServerSpec, processes: FakeProcesses) -> None:
        self.name = server.app
        self.flaws = Flaws()
        self.keys: dict[str, set[str]] = {process.spec.name: set() for process in processes.of_kinds(server.kind)}
        self._processes = processes
        nodes, masters = list(self.keys), int(server.facts["masters"])
        self._slots = slot_ranges(masters)
        # The nodes of each shard; the first is its master.
        self._shards = [[master] for master in nodes[:masters]]
        for number, replica in enumerate(nodes[masters:]):
            self._shards[(number + 1) % masters].append(replica)
        self._without_majority_since_s: dict[str, float] = {}
        self._erased: set[str] = set()
        self._empty: set[str] = set()
        processes.died.append(self._died)

    def _died(self, node: str) -> None:
        if node in self._erased:
            self._erased.remove(node)
            self._empty.add(node)
            self.keys[node] = set()

    def _linked(self, one: str, other: str) -> bool:
        return not self._empty & {one, other} and self._processes.talk(one, other)

    def _has_majority(self, node: str) -> bool:
        return 2 * sum(self._linked(node, master) for master, *_ in self._shards) > len(self._shards)

    def _timed_out(self, node: str) -> bool:
        now_s = self._processes.clock.now_s()
        return now_s - self._without_majority_since_s.get(node, now_s) >= NODE_TIMEOUT_S

    def _advance(self) -> None:
        with self._processes.lock:
            for node in self.keys:
                if self._has_majority(node):
                    self._without_majority_since_s.pop(node, None)
                else:
                    self._without_majority_since_s.setdefault(node, self._processes.clock.now_s())
            for master, *replicas in self._shards:
                for replica in replicas:
                    if self._linked(master, replica) and not self.flaws.skips_full_sync:
                        self.keys[replica] = set(self.keys[master])
                elected = next(filter(self._has_majority, replicas), None) if self._timed_out(master) else None
                if elected and not self.flaws.never_elects:
                    self._make_master(elected)

    def _make_master(self, node: str) -> None:
        with self._processes.lock:
            for shard in self._shards:
                shard.sort(key=lambda member: member != node)

    def shards(self) -> tuple[Shard, ...]:
        self._advance()
        return tuple(
            Shard(master, tuple(filter(self._processes.answers, replicas)), (slots,))
            for (master, *replicas), slots in zip(self._shards, self._slots, strict=True)
        )

    def problem(self) -> str | None:
        self._advance()
        apart = (node for node in self.keys if not all(self._linked(node, other) for other in self.keys))
        return next((f"{node} does not reach every node" for node in apart), None)

    def accepts_writes(self, node: str) -> bool:
        self._processes.require(node)
        self._advance()
        return not self._timed_out(node)

    def is_empty(self, node: str) -> bool:
        self._processes.require(node)
        return node in self._empty

    def join_nodes(self) -> None:
        self._empty.clear()
        wait_until(self.problem, f"{self.name} is complete", self._processes.clock, deadline_s=_JOINED_S)

    def promote(self, replica: str, *, without_election: bool = False) -> None:
        self._processes.require(replica)
        if without_election or self._has_majority(replica):
            self._make_master(replica)

    def erase_disk(self, node: str) -> None:
        self._processes.require(node)
        self._erased.add(node)

    def ledger_store(self, prefix: str, mode: WriteMode) -> _FakeLedgerStore:
        return _FakeLedgerStore(self, prefix, mode, self._processes)

    def store(self, key: str, *, waits: bool) -> Outcome:
        with self._processes.lock:
            shard = next(shard for shard in self.shards() if shard.holds(slot_of(key)))
            refuses = self._timed_out(shard.master) or (self.flaws.needs_a_replica and not shard.replicas)
            if refuses or not self._processes.answers(shard.master):
                return Outcome.FAILED
            reached = [replica for replica in shard.replicas if self._linked(shard.master, replica)]
            for node in (shard.master, *reached):
                self.keys[node].add(key)
            # A replica behind a partition stays connected; one that has followed another master since does not.
            missed = set(shard.replicas) - {*reached, *self._empty, *filter(self._timed_out, shard.replicas)}
            confirmed = not (waits and missed) or self.flaws.wait_returns_at_once
            return Outcome.OK if confirmed else Outcome.INDETERMINATE

    def read(self) -> set[str]:
        with self._processes.lock:
            found: set[str] = set()
            for shard in self.shards():
                node = next(filter(self._processes.answers, (shard.master, *shard.replicas)), shard.master)
                self._processes.require(node)
                if self.flaws.refuses_reads_when_down and self._timed_out(node):
                    raise Refused(f"{node} refused (CLUSTERDOWN).", "CLUSTERDOWN")
                found |= self.keys[node]
            return found


@dataclass(frozen=True, slots=True)
class _FakeLedgerStore:
    cluster: FakeRedisCluster
    prefix: str
    mode: WriteMode
    processes: FakeProcesses

    def write(self, id: str) -> OperationResult:  # noqa: A002 - the entry's name
        def attempt() -> OperationResult:
            return OperationResult(id, self.cluster.store(f"{self.prefix}{id}", waits=self.mode.waits))

        return self.mode.write(attempt, self.processes.clock)

    def begin(self, id: str) -> bool:  # noqa: A002, ARG002 - the entry's name; a SET cannot be left incomplete
        return False

    def inventory(self) -> Mapping[str, bool]:
        return {key.removeprefix(self.prefix): True for key in self.cluster.read() if key.startswith(self.prefix)}

    def clear(self) -> None:
        with self.processes.lock:
            for keys in self.cluster.keys.values():
                keys.difference_update([key for key in keys if key.startswith(self.prefix)])

    def close(self) -> None:
        """No connection to close."""


MODEL = Model(client=FakeRedisCluster)
