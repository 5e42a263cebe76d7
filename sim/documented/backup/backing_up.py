"""Backs databases up: a dump of each as of one instant, and the binary logs since the last backup."""

from __future__ import annotations

import math
from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from datetime import UTC, datetime
from secrets import token_hex
from threading import Event

from sim import __version__
from sim.clock import Clock
from sim.documented.backup.catalogue import Catalogue, log_number, read_catalogue
from sim.documented.backup.content import Content, store
from sim.documented.backup.keys import BackupKey
from sim.documented.backup.manifest import Manifest, ServerBackup, write_manifest
from sim.documented.backup.parallel import at_once, until_stopped
from sim.documented.backup.places import BackupLocation
from sim.documented.backup.progress import BackupStep, Progress, counted, unreported
from sim.errors import BadInput, RigError, SimError
from sim.servers.protocols.dump_protocol import DumpClient
from sim.support.waiting import poll

_CLOCK_DEADLINE_S = 10.0
_AT_ONCE = 2
"""On two cores, four servers at once are no faster, and more than double the p99 of the platform's users."""


class LogGapError(BadInput):
    """The server has deleted binary logs that were never saved, so only a full backup helps."""


def back_up(
    servers: Sequence[DumpClient],
    place: BackupLocation,
    key: BackupKey,
    clock: Clock,
    *,
    stack: str,
    logs_only: bool = False,
    progress: Progress = unreported,
    warn: Callable[[str], None] = lambda _: None,
) -> Manifest:
    """Back up ``servers`` while clients write to them. ``logs_only`` saves only what was logged since the last backup.

    Nothing is left of a backup that fails or is interrupted. Raises BadInput when ``logs_only`` has no earlier full
    backup to continue.
    """
    earlier = read_catalogue(place, key).of_stack(stack)
    work = _Backup(new_backup_id(servers[0].now_s()), place, key, earlier, clock, Event(), progress, warn)
    by_name = {server.name: server for server in servers}
    try:
        done = at_once(work.follow if logs_only else work.dump, servers, work.stop, _AT_ONCE)
        # Dumps taken one after another show different instants. Replaying the binary logs brings all to this one.
        instant_s = math.ceil(max(one.dumped_s for one in done))
        done = at_once(lambda one: work.save_logs(by_name[one.server], one, instant_s), done, work.stop, _AT_ONCE)
        manifest = Manifest(work.id, stack, __version__, key.name, instant_s, done)
        write_manifest(place, key, manifest)
    except BaseException:
        work.stop.set()
        with suppress(SimError):  # an error here would hide the original one
            place.remove(f"{work.id}/")
        raise
    return manifest


def new_backup_id(now_s: float) -> str:
    """An id that sorts by time and is unique within a second."""
    return f"{datetime.fromtimestamp(now_s, UTC):%Y%m%dT%H%M%SZ}-{token_hex(2)}"


@dataclass(frozen=True, slots=True)
class _Backup:
    id: str
    place: BackupLocation
    key: BackupKey
    earlier: Catalogue
    clock: Clock
    stop: Event
    progress: Progress
    warn: Callable[[str], None]

    def dump(self, server: DumpClient) -> ServerBackup:
        self.progress(BackupStep(server.name, "dumping"))
        identity, dump = server.identity(), server.dump()
        dumped_s = server.now_s()
        content = self._store(server, "dump", dump.chunks)
        for note in dump.notes:
            self.warn(f"{server.name}: {note}.")
        return ServerBackup(server.name, identity, content, dump.position, dumped_s)

    def follow(self, server: DumpClient) -> ServerBackup:
        """Without a dump: the binary logs continue those of an earlier backup."""
        identity = server.identity()
        if not server.binary_logs():
            raise BadInput(
                f"{server.name} keeps no binary log, so only a full backup saves anything.", next_step="sim backup"
            )
        if not self.earlier.last_log(identity):
            others = self.earlier.with_other_keys
            raise BadInput(
                f"No full backup of {server.name} in {self.place.name} to follow.",
                evidence=f"wrong key for {others} of the backups there" if others else "",
                next_step="--key FILE, or sim backup" if others else "sim backup",
            )
        return ServerBackup(server.name, identity, None, None, server.now_s())

    def save_logs(self, server: DumpClient, done: ServerBackup, instant_s: int) -> ServerBackup:
        """Add the binary logs that no earlier backup has, up to ``instant_s`` at least.

        The current log is rotated, so that it is complete.
        """
        if done.dump and not done.position:
            return done
        logged_until_s = poll(
            server.now_s, self.clock, deadline_s=_CLOCK_DEADLINE_S, satisfied=lambda now_s: now_s >= instant_s
        )
        if logged_until_s < instant_s:
            raise RigError(
                f"The clock of {server.name} is seconds behind the others'.",
                next_step="synchronise the clocks with NTP",
            )
        server.rotate_log()
        closed = server.binary_logs()[:-1]
        first = self._first_unsaved(server, done, [log_number(log) for log in closed])
        logs = {log: self._store(server, log, server.read_log(log)) for log in closed if log_number(log) >= first}
        return replace(done, logs=logs, logged_until_s=logged_until_s)

    def _first_unsaved(self, server: DumpClient, done: ServerBackup, closed: Sequence[int]) -> int:
        """The number of the first binary log to save. Raises BadInput when the server's do not continue the saved."""
        last = self.earlier.last_log(done.identity)
        own = log_number(done.position.log) if done.position else None
        first = log_number(last) + 1 if last else own or 0
        if first in closed:
            return first
        if max(closed, default=0) < first:
            raise BadInput(
                f"The binary logs of {server.name} were reset: {self.place.name} has others with their numbers.",
                next_step="a new folder: sim backup --to DIR",
            )
        gap = f"{server.name} has deleted binary logs after {last} that were never saved"
        if own not in closed:
            raise LogGapError(f"{gap}.", next_step="a full backup: sim backup")
        self.warn(f"{gap}: the seconds between those and this backup cannot be restored.")
        return first

    def _store(self, server: DumpClient, name: str, chunks: Iterable[bytes]) -> Content:
        step = BackupStep(server.name, "dumping" if name == "dump" else f"saving {name}")
        reported = counted(until_stopped(chunks, self.stop), self.progress, step)
        content = store(self.place, self.key, f"{self.id}/{server.name}/{name}", reported)
        self.progress(BackupStep(server.name, ""))
        return content
