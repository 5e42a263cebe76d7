"""Lists the backups in one bucket or folder, and selects the files that restore a server to a given second."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field, replace
from datetime import UTC, datetime

from sim.documented.backup.content import Content
from sim.documented.backup.keys import BackupKey
from sim.documented.backup.manifest import Manifest, ServerBackup, WrongKeyError, backup_ids, read_manifest
from sim.documented.backup.places import BackupLocation
from sim.errors import BadInput
from sim.servers.protocols.dump_protocol import LogPosition

_READERS = 8
_MORE_LOGS = "sim backup --logs, if the server still runs; or --at latest"


class LogsEndError(BadInput):
    """The saved binary logs do not reach the wanted second."""


@dataclass(frozen=True, slots=True)
class RestorePlan:
    """What restores one server: the ``dump``, then ``logs`` from ``position`` on, up to the second ``before_s``."""

    server: str
    dump: Content
    position: LogPosition | None = None
    logs: tuple[tuple[str, Content], ...] = ()
    before_s: int = 0


@dataclass(frozen=True, slots=True)
class Catalogue:
    """``backups`` oldest first; ``unreadable``: by id, the error of each that is damaged or has another key."""

    backups: tuple[Manifest, ...]
    unreadable: Mapping[str, BadInput] = field(default_factory=dict)

    def of_stack(self, stack: str) -> Catalogue:
        """A stack from a snapshot has the server UUIDs of the original, but must never get its binary logs."""
        return replace(self, backups=tuple(one for one in self.backups if one.stack == stack))

    @property
    def with_other_keys(self) -> int:
        return sum(isinstance(error, WrongKeyError) for error in self.unreadable.values())

    def last_log(self, identity: str) -> str:
        """The newest binary log that was saved of this server; empty when there is none."""
        return max((log for one in self._of(identity) for log in one.logs), key=log_number, default="")

    def last_dump_s(self, identity: str) -> float:
        """When this server's newest full backup was taken, as Unix time; 0 when there is none."""
        return max((one.dumped_s for one in self._of(identity) if one.dump), default=0.0)

    def logged_until_s(self, identity: str) -> float:
        return max(found.logged_until_s for found in self._of(identity))

    def latest_s(self, backup: Manifest, servers: Sequence[ServerBackup]) -> int:
        """The last second to which these servers of a backup can all be restored."""
        own = self.of_stack(backup.stack)
        return int(min(own.logged_until_s(one.identity) for one in servers))

    def recoveries(
        self, backup: Manifest, servers: Sequence[ServerBackup], before_s: int | None = None
    ) -> tuple[RestorePlan, ...]:
        """How to restore some of a backup's servers to one second; without one, to the backup's own instant."""
        own = self.of_stack(backup.stack)
        return tuple(
            own.recovery(one, backup.instant_s if before_s is None and one.position else before_s) for one in servers
        )

    def recovery(self, one: ServerBackup, before_s: int | None) -> RestorePlan:
        """``before_s`` None restores the dump alone. Raises BadInput when a second cannot be reached, and why."""
        if one.dump is None:
            raise BadInput("This backup holds binary logs only.", next_step="an earlier, full one: sim backup --list")
        if before_s is None:
            return RestorePlan(one.server, one.dump)
        if one.position is None:
            raise BadInput(
                f"{one.server} kept no binary log when it was backed up, so point-in-time recovery is not possible.",
                next_step="omit --at. For the future: sim up --env production. An environment keeps binary logs if it"
                " is in the topology's backups.environments, with backups.binaryLog (C6)",
            )
        if before_s < one.dumped_s:
            raise BadInput(
                f"{one.server} was backed up after {shown(before_s)}, at {shown(one.dumped_s)}.",
                next_step="an earlier backup: sim backup --list",
            )
        return RestorePlan(one.server, one.dump, one.position, tuple(self._logs(one, one.position, before_s)), before_s)

    def _logs(self, one: ServerBackup, position: LogPosition, before_s: int) -> Iterator[tuple[str, Content]]:
        saved = self._of(one.identity)
        reaching = [found for found in saved if found.logs and found.logged_until_s >= before_s]
        if not reaching:
            until_s = self.logged_until_s(one.identity)
            raise LogsEndError(
                f"The binary logs saved of {one.server} end at {shown(until_s)}, before {shown(before_s)}.",
                next_step=_MORE_LOGS,
            )
        last = min(max(map(log_number, found.logs)) for found in reaching)
        known = {log_number(log): (log, content) for found in saved for log, content in found.logs.items()}
        stem = position.log.rpartition(".")[0]
        for number in range(log_number(position.log), last + 1):
            if number not in known:
                unreadable = ", ".join(self.unreadable)
                raise BadInput(
                    f"The backup is incomplete: the binary log {stem}.{number:06d} of {one.server} is missing.",
                    evidence=f"unreadable backups: {unreadable}" if unreadable else "",
                    next_step="an earlier second, or another backup",
                )
            yield known[number]

    def _of(self, identity: str) -> list[ServerBackup]:
        return [one for backup in self.backups for one in backup.servers if one.identity == identity]


def read_catalogue(place: BackupLocation, key: BackupKey) -> Catalogue:
    """Read every backup in ``place``. One that is damaged or has another key does not affect the others."""

    def manifest(backup_id: str) -> Manifest | BadInput:
        try:
            return read_manifest(place, key, backup_id)
        except BadInput as error:
            return error

    ids = backup_ids(place.keys())
    with ThreadPoolExecutor(_READERS) as pool:
        found = dict(zip(ids, pool.map(manifest, ids), strict=True))
    return Catalogue(
        tuple(one for one in found.values() if isinstance(one, Manifest)),
        {name: one for name, one in found.items() if isinstance(one, BadInput)},
    )


def log_number(log: str) -> int:
    """``binlog.000012`` → 12."""
    return int(log.rpartition(".")[2])


def shown(time_s: float) -> str:
    return f"{datetime.fromtimestamp(time_s, UTC):%Y-%m-%d %H:%M:%S} UTC"
