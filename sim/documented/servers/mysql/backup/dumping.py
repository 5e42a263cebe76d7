"""Dumps and restores a MySQL server's databases and binary logs, with MySQL's own programs in its container."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import AbstractContextManager, ExitStack, nullcontext, suppress
from datetime import UTC, datetime
from functools import cached_property
from secrets import token_hex

from sim.documented.servers.mysql.backup import rows
from sim.documented.servers.mysql.backup.journal import COMMITTED, LOADING, Journal, exclusive_session, journals
from sim.documented.servers.mysql.backup.loading import indexes_last
from sim.documented.servers.mysql.backup.replaying import without_accounts_and_metadata
from sim.documented.servers.mysql.backup.schemas import (
    TAIL_BYTES,
    Name,
    dump_definitions,
    is_complete,
    is_users,
    read_schemas,
)
from sim.errors import BadInput, Refused, RigError, SimError
from sim.servers.endpoint import Exec, ExecStream
from sim.servers.mysql.admin import LocalAdmin, expire_logs_before, quoted_identifier
from sim.servers.mysql.dump_session import DumpSession, Run, root_session
from sim.servers.mysql.ledger_store import HALVES
from sim.servers.protocols.dump_protocol import Dump, LogPosition, RestoreEnd

CLONE_FILE = "sim-clone"
"""In the data directory of a server from a snapshot: tells its binary logs from those of the server with its UUID."""

_NO_BINARY_LOG = "1381"
_REPLAY_FOLDER = "/tmp/sim-replay-"  # noqa: S108 - in a container
_DURING_A_RESTORE = {
    "event_scheduler": "OFF",  # an event would run as soon as it is loaded, and take the ids that the logs need
    "max_allowed_packet": str(2**30),
    "log_bin_trust_function_creators": "1",
    "automatic_sp_privileges": "0",  # or dropping a routine revokes the grants on it
}


class MySqlDumpClient:
    """Implements :class:`sim.servers.protocols.dump_protocol.DumpClient`, as root over the server's local socket.

    The official image has no ``mysqlbinlog``. ``log_reader`` then gives a container that has it, or raises SimError.
    """

    def __init__(self, name: str, root_password: str, execute: Exec, stream: ExecStream) -> None:
        self.name = name
        self.log_reader: Callable[[], AbstractContextManager[Run]] | None = None
        self._server = name
        self._environment = {"MYSQL_PWD": root_password}
        self._execute = execute
        self._stream = stream
        self._admin = LocalAdmin(name, root_password, execute)

    @cached_property
    def _facts(self) -> tuple[str, ...]:
        """The server's id, the path of its binary logs without their numbers, and its data directory."""
        return self._admin.rows("SELECT @@server_uuid, @@log_bin_basename, @@datadir")[0]

    @cached_property
    def _clone(self) -> str:
        script = 'test ! -e "$0" || cat "$0"'
        return b"".join(self._run(("sh", "-c", script, f"{self._facts[2]}/{CLONE_FILE}"))).decode().strip()

    def identity(self) -> str:
        return f"{self._facts[0]} {self._clone}".strip()

    def now_s(self) -> float:
        return float(self._admin.rows("SELECT UNIX_TIMESTAMP(NOW(6))")[0][0])

    def databases(self) -> tuple[str, ...]:
        return tuple(sorted(name for (name,) in self._admin.rows("SHOW DATABASES") if is_users(name)))

    def tables(self) -> int:
        counts = self._admin.rows("SELECT table_schema, COUNT(*) FROM information_schema.tables GROUP BY 1")
        return sum(int(count) for database, count in counts if is_users(database))

    def dump(self) -> Dump:
        with ExitStack() as opened:
            session = opened.enter_context(root_session(self._server, self._run))
            position = _begin_snapshot(session)
            if any(journal.state for journal in journals(session)):
                raise RigError(f"{self.name} is being restored.", next_step="wait for it, or sim fault heal --all")
            schemas, columns = read_schemas(session), rows.read_columns(session)
            if not schemas.databases:
                raise BadInput(f"{self.name} has no database to back up.")
            definitions = dump_definitions(self._run, schemas, "--where=false", "--routines", "--events")
            session.rows("SET SESSION character_set_results = binary")
            ending = opened.pop_all()

        def inserts(table: Name) -> Iterator[bytes]:
            own = columns.get(table, ())
            return rows.inserts(table[1], own, session.lines(rows.select(table, own)))

        def chunks() -> Iterator[bytes]:
            with ending:
                yield from rows.with_rows(definitions, schemas.tables, inserts)

        stale = map(".".join, schemas.stale_views)
        return Dump(
            position, chunks(), tuple(f"view {v} is skipped: it references a dropped table or column" for v in stale)
        )

    def is_complete(self, dump: Iterable[bytes]) -> bool:
        tail = b""
        for chunk in dump:
            tail = (tail + chunk[-TAIL_BYTES:])[-TAIL_BYTES:]
        return is_complete(tail)

    def binary_logs(self) -> tuple[str, ...]:
        try:
            return tuple(row[0] for row in self._admin.rows("SHOW BINARY LOGS"))
        except Refused as refusal:
            if refusal.code == _NO_BINARY_LOG:
                return ()
            raise

    def rotate_log(self) -> None:
        self._admin.rows("FLUSH BINARY LOGS")

    def expire_logs(self) -> None:
        if logs := self.binary_logs():
            self._admin.rows(expire_logs_before(logs[-1]))

    def read_log(self, log: str) -> Iterator[bytes]:
        return self._run(("cat", f"{self._facts[1].rpartition('/')[0]}/{log}"))

    def require_replay(self) -> None:
        with self._reading_logs():
            """It could be had."""

    def _reading_logs(self) -> AbstractContextManager[Run]:
        code, _ = self._execute(self._server, ("sh", "-c", "command -v mysqlbinlog"), {})
        if code == 0:
            return nullcontext(self._run)
        if self.log_reader is None:
            raise BadInput(f"The image of {self.name} has no mysqlbinlog, which replays binary logs.")
        return self.log_reader()

    def begin_restore(self, restore_id: int) -> None:
        with self._exclusive() as session:
            (values,) = session.rows("SELECT " + ", ".join(f"@@GLOBAL.{name}" for name in _DURING_A_RESTORE))
            # A scheduler that was disabled at start-up cannot be set, and need not be.
            settings = {n: value for n, value in zip(_DURING_A_RESTORE, values, strict=True) if value != "DISABLED"}
            journal = Journal(session, restore_id)
            journal.create(" ".join(f"{name}={value}" for name, value in settings.items()))
            self._close(journal)

    def load(self, dump: Iterable[bytes]) -> None:
        with self._exclusive() as session:
            found = journals(session)
            if not found:
                raise RigError(f"No restore of {self.name} has begun.")
            found[-1].set_aside()
            session.feed(indexes_last(dump))

    def replay(
        self,
        logs: Mapping[str, Iterable[bytes]],
        start: LogPosition,
        before_s: int,
        through: Callable[[Iterator[bytes]], Iterator[bytes]] = iter,
    ) -> None:
        stop = f"--stop-datetime={datetime.fromtimestamp(before_s, UTC):%Y-%m-%d %H:%M:%S}"
        self._replay_printed(logs, start, through, stop)

    def _replay_printed(
        self,
        logs: Mapping[str, Iterable[bytes]],
        start: LogPosition,
        through: Callable[[Iterator[bytes]], Iterator[bytes]],
        *options: str,
    ) -> None:
        """Replay what mysqlbinlog prints with these options, and ``through`` lets pass."""
        folder = f"{_REPLAY_FOLDER}{token_hex(4)}"
        files = [f"{folder}/{name}" for name in logs]
        # mysqlbinlog reads and prints times in the zone of TZ.
        printing = ("env", "TZ=UTC", "mysqlbinlog", "--verify-binlog-checksum", "--skip-gtids")
        with self._reading_logs() as run:
            b"".join(run(("mkdir", "-m", "700", folder), ()))
            for file, content in zip(files, logs.values(), strict=True):
                b"".join(run(("sh", "-c", 'cat > "$0"', file), content))
            statements = run((*printing, f"--start-position={start.offset}", *options, *files), ())
            with self._exclusive() as session:
                session.feed(through(without_accounts_and_metadata(statements)))
        with self._exclusive() as session:
            for earlier in journals(session)[:-1]:  # the replay has stopped in the middle of that restore
                earlier.undo()
                earlier.drop_set_aside()
                earlier.drop()

    def commit_restore(self, restore_id: int) -> None:
        with self._exclusive() as session:
            for journal in journals(session):
                if journal.id == restore_id and journal.state == LOADING:
                    journal.advance(LOADING, COMMITTED)

    def committed_restores(self) -> frozenset[int]:
        with self._exclusive() as session:
            return frozenset(journal.id for journal in journals(session)[-1:] if journal.state == COMMITTED)

    def end_restore(self) -> RestoreEnd:
        with self._exclusive() as session:
            found = journals(session)
            if not found:
                return RestoreEnd(replaced=False)
            *earlier, own = found
            for journal in earlier:  # they belong to what was being loaded
                journal.drop_set_aside()
                journal.drop()
            replaced, lost = own.state == COMMITTED, tuple[str, ...]()
            if own.state and not replaced:
                self._close(own)  # again, if the server has restarted
                lost = own.undo()
            own.drop_set_aside()
            with suppress(SimError):
                b"".join(self._run(("sh", "-c", f"rm -rf {_REPLAY_FOLDER}*")))
            self._open(own)
            own.drop()
        return RestoreEnd(replaced, lost)

    def _close(self, journal: Journal) -> None:
        """Also after a restart of the server: clients must not write to what is half loaded."""
        journal.session.rows(f"SET PERSIST offline_mode = ON; {closing(journal)}")

    def _open(self, journal: Journal) -> None:
        journal.session.rows(f"RESET PERSIST IF EXISTS offline_mode; {opening(journal)}")

    def _writer(self) -> tuple[str, Run]:
        """The server that takes writes."""
        return self._server, self._run

    def _exclusive(self) -> AbstractContextManager[DumpSession]:
        return exclusive_session(*self._writer())

    def read_ledger(self, schema: str, table: str) -> Mapping[str, bool]:
        where = f"{quoted_identifier(schema)}.{quoted_identifier(table)}"
        found = self._admin.rows(f"SELECT id, COUNT(*) FROM {where} GROUP BY id")  # noqa: S608 - identifiers, quoted
        return {entry: int(count) == len(HALVES) for entry, count in found}

    def _run(self, argv: Sequence[str], stdin: Iterable[bytes] = ()) -> Iterator[bytes]:
        return self._stream(self._server, argv, self._environment, stdin)


def _begin_snapshot(session: DumpSession) -> LogPosition | None:
    """Begin a transaction that sees one instant, and keep definitions from changing until the session ends.

    Writers wait only while the position in the binary log is read.
    """
    snapshot = "LOCK INSTANCE FOR BACKUP; START TRANSACTION WITH CONSISTENT SNAPSHOT"
    ((is_logged,),) = session.rows("SET SESSION TRANSACTION ISOLATION LEVEL REPEATABLE READ; SELECT @@log_bin")
    if is_logged == "0":
        session.rows(snapshot)
        return None
    # The first FLUSH waits for long statements without blocking writers.
    logs = session.rows(f"FLUSH LOCAL TABLES; FLUSH TABLES WITH READ LOCK; {snapshot}; SHOW BINARY LOGS; UNLOCK TABLES")
    return LogPosition(logs[-1][0], int(logs[-1][1]))


def closing(journal: Journal) -> str:
    """The statement that disconnects clients and prepares a server for a restore."""
    names = (pair.partition("=")[0] for pair in journal.settings.split())
    return "SET GLOBAL " + ", ".join(("offline_mode = ON", *(f"{name} = {_DURING_A_RESTORE[name]}" for name in names)))


def opening(journal: Journal) -> str:
    """The statement that undoes :func:`closing`."""
    return "SET GLOBAL " + ", ".join((*journal.settings.split(), "offline_mode = OFF"))
