"""Dumps and binary logs of the in-memory MySQL: JSON of its ledgers, and of each change since the server started."""

from __future__ import annotations

import json
from collections.abc import Callable, Iterable, Iterator, Mapping

from sim.errors import Refused, RigError
from sim.servers.protocols.dump_protocol import Dump, LogPosition, RestoreEnd
from tests.memory.servers.mysql.fake import EPOCH_S, SYSTEM_SCHEMAS, FakeMySqlState, FakeRestore
from tests.memory.servers.processes import FakeProcesses

_LOAD_S = 1.5
_LOG_NAME = "binlog.{:06d}"


class FakeDumpClient:
    """Implements ``DumpClient``. ``reach`` raises Unreachable when nothing answers."""

    def __init__(
        self, name: str, state: FakeMySqlState, processes: FakeProcesses, reach: Callable[[], None] = lambda: None
    ) -> None:
        self.name = name
        self._state = state
        self._clock = processes.clock
        self._lock = processes.lock
        self._reach = reach

    def identity(self) -> str:
        return f"{self.name} {id(self._state)}"

    def now_s(self) -> float:
        self._reach()
        return EPOCH_S + self._clock.now_s()

    def databases(self) -> tuple[str, ...]:
        self._reach()
        return tuple(sorted(self._state.schemas - set(SYSTEM_SCHEMAS)))

    def tables(self) -> int:
        self._reach()
        return len(self._state.entries.ledgers)

    def dump(self) -> Dump:
        self._reach()
        entries, logs = self._state.entries, self.binary_logs()
        with self._lock:
            content = {"schemas": self.databases(), "ledgers": entries.ledgers, "halves": sorted(entries.halves)}
            chunk = json.dumps(content).encode()
            position = LogPosition(logs[-1], len(entries.journal)) if logs else None
        return Dump(position, iter((chunk,)))

    def binary_logs(self) -> tuple[str, ...]:
        self._reach()
        if self._state.variables["log_bin"] == "OFF":
            return ()
        return tuple(_LOG_NAME.format(n) for n in range(self._state.expired_logs + 1, len(self._state.log_ends) + 2))

    def rotate_log(self) -> None:
        with self._lock:
            self._state.log_ends.append(len(self._state.entries.journal))

    def expire_logs(self) -> None:
        if self.binary_logs():
            self._state.expired_logs = len(self._state.log_ends)
            self.rotate_log()

    def read_log(self, log: str) -> Iterator[bytes]:
        self._reach()
        number = self._state.expired_logs + self.binary_logs().index(log)
        ends = (0, *self._state.log_ends, len(self._state.entries.journal))
        events = enumerate(self._state.entries.journal)
        yield json.dumps([(at, event) for at, event in events if ends[number] <= at < ends[number + 1]]).encode()

    def require_replay(self) -> None:
        """The model can always replay."""

    def is_complete(self, dump: Iterable[bytes]) -> bool:
        return b"".join(dump).endswith(b"}")

    def begin_restore(self, restore_id: int) -> None:
        self._reach()
        self._state.restore = FakeRestore(restore_id)
        self._state.variables["offline_mode"] = "ON"

    def load(self, dump: Iterable[bytes]) -> None:
        if self._state.restore is None:
            raise RigError(f"No restore of {self.name} has begun.")
        self._state.restore.set_aside = b"".join(self.dump().chunks)
        self._state.entries.ledgers.clear()
        content = b"".join(dump)
        self._clock.sleep_s(_LOAD_S)
        self._replace(content)

    def commit_restore(self, restore_id: int) -> None:
        self._reach()
        if (restore := self._state.restore) and restore.id == restore_id and restore.set_aside:
            restore.committed = True

    def committed_restores(self) -> frozenset[int]:
        self._reach()
        restore = self._state.restore
        return frozenset([restore.id] if restore and restore.committed else [])

    def end_restore(self) -> RestoreEnd:
        self._reach()
        restore, self._state.restore = self._state.restore, None
        if restore and restore.set_aside and not restore.committed:
            self._replace(restore.set_aside)
        self._state.variables["offline_mode"] = "OFF"
        return RestoreEnd(replaced=bool(restore and restore.committed))

    def _replace(self, dump: bytes) -> None:
        content = json.loads(dump)
        self._state.schemas = {*SYSTEM_SCHEMAS, *content["schemas"]}
        self._state.entries.ledgers.clear()
        self._state.entries.ledgers |= content["ledgers"]
        self._state.entries.halves = set(content["halves"])

    def replay(
        self,
        logs: Mapping[str, Iterable[bytes]],
        start: LogPosition,
        before_s: int,
        through: Callable[[Iterator[bytes]], Iterator[bytes]] = iter,
    ) -> None:
        self._reach()
        entries = self._state.entries
        for log in through(b"".join(log) for log in logs.values()):
            for at, (at_s, ledger, entry) in json.loads(log):
                if EPOCH_S + at_s >= before_s:
                    return
                if at >= start.offset:
                    entries.change(ledger, entry, at_s)

    def read_ledger(self, schema: str, table: str) -> Mapping[str, bool]:
        self._reach()
        found = self._state.entries.ledgers.get(f"{schema}.{table}")
        if found is None:
            raise Refused(f"{self.name} refused root (1146).", "1146", evidence=f"Table '{schema}.{table}' is missing")
        return {entry: entry not in self._state.entries.halves for entry in found}
