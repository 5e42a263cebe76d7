"""Dumps and loads a MySQL server's databases and binary logs, with MySQL's own programs in the server's container."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Iterator, Mapping
from datetime import UTC, datetime
from functools import cached_property
from itertools import chain
from secrets import token_hex

from sim.errors import BadInput, Refused, RigError
from sim.servers.dump_protocol import Dump, LogPosition
from sim.servers.endpoint import Exec, ExecStream
from sim.servers.mysql.admin import LocalAdmin, expire_logs_before, quoted_identifier
from sim.servers.mysql.ledger_store import HALVES
from sim.servers.mysql.loading import indexes_last
from sim.servers.mysql.plan import METADATA_SCHEMA
from sim.servers.mysql.replaying import without_accounts_and_metadata

_PACKET = "--max-allowed-packet=1G"
_AS_ROOT = ("--protocol=socket", "--user=root", "--default-character-set=utf8mb4", _PACKET)
# --binary-mode: values may contain NUL and carriage returns.
_MYSQL = ("mysql", *_AS_ROOT, "--binary-mode")
_MYSQLDUMP = (
    "mysqldump",
    *_AS_ROOT,
    "--force",
    "--single-transaction",
    "--quick",
    "--hex-blob",
    "--routines",
    "--triggers",
    "--events",
    "--no-tablespaces",
    "--set-gtid-purged=OFF",
)
_POSITION = re.compile(rb"(?:SOURCE|MASTER)_LOG_FILE='([^']+)', (?:SOURCE|MASTER)_LOG_POS=(\d+)")
_HEADER_BYTES = 8192
_NO_BINARY_LOG = "1381"
_INVALID_VIEW = "(1356)"
_SYSTEM = f"('information_schema', 'mysql', 'performance_schema', 'sys', '{METADATA_SCHEMA}')"
_DATABASES = f"SELECT schema_name FROM information_schema.schemata WHERE schema_name NOT IN {_SYSTEM} ORDER BY 1"  # noqa: S608 - constants
_TABLES = f"SELECT COUNT(*) FROM information_schema.tables WHERE table_schema NOT IN {_SYSTEM}"  # noqa: S608 - constants


class MySqlDumpClient:
    """Implements :class:`sim.servers.dump_protocol.DumpClient`, as root over the server's local socket."""

    def __init__(self, name: str, root_password: str, execute: Exec, stream: ExecStream) -> None:
        self.name = name
        self._server = name
        self._environment = {"MYSQL_PWD": root_password}
        self._execute = execute
        self._stream = stream
        self._admin = LocalAdmin(name, root_password, execute)

    @cached_property
    def _facts(self) -> tuple[str, ...]:
        """The server's id, and the path of its binary logs without their numbers."""
        return self._admin.rows("SELECT @@server_uuid, @@log_bin_basename")[0]

    def identity(self) -> str:
        return self._facts[0]

    def now_s(self) -> float:
        return float(self._admin.rows("SELECT UNIX_TIMESTAMP(NOW(6))")[0][0])

    def databases(self) -> tuple[str, ...]:
        return tuple(row[0] for row in self._admin.rows(_DATABASES))

    def tables(self) -> int:
        return int(self._admin.rows(_TABLES)[0][0])

    def dump(self) -> Dump:
        databases = self.databases()
        if not databases:
            raise BadInput(f"{self.name} has no database to back up.")
        if not self.binary_logs():
            return Dump(None, self._dumped("--databases", *databases))
        chunks = self._dumped("--source-data=2", "--databases", *databases)
        head = b""
        while (found := _POSITION.search(head)) is None:
            chunk = next(chunks, b"")
            if not chunk or len(head) > _HEADER_BYTES:
                raise RigError(
                    f"The dump of {self.name} names no position in its binary log.", evidence=repr(head[:200])
                )
            head += chunk
        return Dump(LogPosition(found[1].decode(), int(found[2])), chain((head,), chunks))

    def _dumped(self, *options: str) -> Iterator[bytes]:
        try:
            yield from self._run(*_MYSQLDUMP, *options)
        except RigError as error:
            # With --force the dump is complete except for views whose tables were dropped. That must not fail the
            # backup.
            problems = error.evidence.splitlines()
            if not problems or not all(_INVALID_VIEW in line for line in problems):
                raise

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
        return self._run("cat", f"{self._facts[1].rpartition('/')[0]}/{log}")

    def require_replay(self) -> None:
        code, output = self._execute(self._server, ("sh", "-c", "command -v mysqlbinlog"), {})
        if code != 0:
            raise BadInput(
                f"The image of {self.name} has no mysqlbinlog, which replays binary logs.",
                evidence=output.strip(),
                next_step="an image that has it, such as mysql:8.0-debian; or restore without --at",
            )

    def close_to_clients(self) -> None:
        self._admin.rows("SET GLOBAL offline_mode = ON")

    def open_to_clients(self) -> None:
        self._admin.rows("SET GLOBAL offline_mode = OFF")

    def load(self, dump: Iterable[bytes]) -> None:
        clean = "".join(f"DROP DATABASE {quoted_identifier(schema)};\n" for schema in self.databases())
        self._finish(_MYSQL, chain((clean.encode(),), indexes_last(dump)))

    def replay(
        self,
        logs: Mapping[str, Iterable[bytes]],
        start: LogPosition,
        before_s: int,
        through: Callable[[Iterator[bytes]], Iterator[bytes]] = iter,
    ) -> None:
        stop = f"--stop-datetime={datetime.fromtimestamp(before_s, UTC):%Y-%m-%d %H:%M:%S}"
        self.replay_printed(logs, start, through, stop)

    def replay_printed(
        self,
        logs: Mapping[str, Iterable[bytes]],
        start: LogPosition,
        through: Callable[[Iterator[bytes]], Iterator[bytes]],
        *options: str,
    ) -> None:
        """Replay what mysqlbinlog prints with these options, and ``through`` lets pass."""
        folder = f"/tmp/sim-replay-{token_hex(4)}"  # noqa: S108 - in the server's own container
        try:
            self._finish(("mkdir", "-m", "700", folder))
            for name, content in logs.items():
                self._finish(("sh", "-c", 'cat > "$0"', f"{folder}/{name}"), content)
            statements = self._run(
                "env",
                "TZ=UTC",  # the time zone in which mysqlbinlog reads and prints times
                "mysqlbinlog",
                "--verify-binlog-checksum",
                "--skip-gtids",
                f"--start-position={start.offset}",
                *options,
                *(f"{folder}/{name}" for name in logs),
            )
            self._finish(_MYSQL, through(without_accounts_and_metadata(statements)))
        finally:
            self._execute(self._server, ("rm", "-rf", folder), {})

    def read_ledger(self, schema: str, table: str) -> Mapping[str, bool]:
        where = f"{quoted_identifier(schema)}.{quoted_identifier(table)}"
        rows = self._admin.rows(f"SELECT id, COUNT(*) FROM {where} GROUP BY id")  # noqa: S608 - identifiers, quoted
        return {entry: int(count) == len(HALVES) for entry, count in rows}

    def _run(self, *argv: str) -> Iterator[bytes]:
        return self._stream(self._server, argv, self._environment)

    def _finish(self, argv: tuple[str, ...], stdin: Iterable[bytes] = ()) -> None:
        for _ in self._stream(self._server, argv, self._environment, stdin):
            """The output of replayed statements is discarded."""
