"""``sim restore``: restores a stack's databases from a backup, or to a point in time after it."""

from __future__ import annotations

import time
from contextlib import suppress
from dataclasses import dataclass
from datetime import datetime
from pathlib import Path
from typing import TYPE_CHECKING

import click

from sim.cli import options
from sim.cli.data import backup_places as places
from sim.cli.data.backup_progress import shown_progress
from sim.cli.terminal.spinner import say
from sim.clock import SystemClock
from sim.errors import BadInput, SimError

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from sim.documented.backup.catalogue import Catalogue, RestorePlan
    from sim.documented.backup.keys import BackupKey
    from sim.documented.backup.manifest import Manifest, ServerBackup
    from sim.documented.backup.places import BackupLocation
    from sim.documented.backup.progress import Progress
    from sim.documented.containers.stack import DocumentedStack
    from sim.servers.protocols.dump_protocol import DumpClient

_LATEST = "latest"


@click.command()
@click.argument("backup", metavar="BACKUP")
@click.argument("names", nargs=-1, metavar="[NAME]…")
@click.option(
    "--at", metavar="TIME", help="The point in time to restore to: 2026-12-21T04:15:00Z, your local time, or `latest`."
)
@click.option("--into", metavar="STACK", help="Restore into another stack that is up.")
@click.option("--no-copy", is_flag=True, help="Do not first back up what will be overwritten.")
@options.stack_option
@places.key_option
def restore(
    *,
    backup: str,
    names: tuple[str, ...],
    at: str | None,
    into: str | None,
    no_copy: bool,
    stack: str | None,
    key_file: Path | None,
) -> None:
    """Restore databases (default: all) from BACKUP, which is an ID from `sim backup --list`, or DIR/ID.

    The backup is verified first, and the current data is backed up. During the restore, services cannot use
    the databases. If the restore fails or is killed, every database is rolled back.
    Without --at, every database is brought to the same instant, just after the backup was made.
    """
    from sim.documented.backup.catalogue import shown  # noqa: PLC0415 - drivers are imported only when needed
    from sim.documented.backup.manifest import read_manifest  # noqa: PLC0415
    from sim.stacks.saved import exercise  # noqa: PLC0415

    before_s = _unix_s(at) if at and at != _LATEST else None
    key = places.backup_key(key_file)
    given = Path(backup)
    target = places.running_stack(into or stack)
    place: BackupLocation
    if given.is_dir() or len(given.parts) > 1:
        place = places.folder_place(given.parent, create=False)
    else:
        place = places.bucket_place(places.running_stack(stack) if into else target, create=False)
    made = read_manifest(place, key, given.name)
    servers = places.databases(target, names or [server.server for server in made.servers])
    saved = [server for server in made.servers if server.server in servers]
    if absent := servers.keys() - {database.server for database in saved}:
        raise BadInput(f"Backup {made.id} does not contain {', '.join(sorted(absent))}.", next_step="sim backup --list")
    began_s = time.monotonic()
    with exercise.ownership(target.id), shown_progress(f"restoring {made.id}") as progress:
        exercise.note_command(target.id, f"sim restore {made.id} {' '.join(servers)}")
        work = _Restore(target=target, servers=servers, place=place, key=key, made=made, saved=saved, progress=progress)
        recoveries = work.run(before_s, latest=at == _LATEST, copy=not no_copy)
    instants = ", ".join(
        sorted({shown(recovery.before_s) if recovery.before_s else "the backup" for recovery in recoveries})
    )
    click.echo(f"Stack {target.id}: {len(recoveries)} restored as of {instants}, in {time.monotonic() - began_s:.1f} s")


@dataclass(frozen=True, slots=True)
class _Restore:
    """One restore. ``saved`` are the parts of the backup ``made`` that go into ``servers``."""

    target: DocumentedStack
    servers: Mapping[str, DumpClient]
    place: BackupLocation
    key: BackupKey
    made: Manifest
    saved: Sequence[ServerBackup]
    progress: Progress

    def run(self, before_s: int | None, *, latest: bool, copy: bool) -> Sequence[RestorePlan]:
        from sim.documented.backup import restoring  # noqa: PLC0415 - drivers are imported only when needed
        from sim.documented.backup.catalogue import LogsEndError, read_catalogue  # noqa: PLC0415
        from sim.documented.containers.data.restore_guard import guarded_restore  # noqa: PLC0415

        servers, place, key, progress = self.servers, self.place, self.key, self.progress
        replays = self._can_replay(required=latest or before_s is not None)

        def select(catalogue: Catalogue) -> tuple[RestorePlan, ...]:
            if not replays:
                return tuple(catalogue.recovery(database, None) for database in self.saved)
            until_s = catalogue.latest_s(self.made, self.saved) if latest else before_s
            return catalogue.recoveries(self.made, self.saved, until_s)

        catalogue = read_catalogue(place, key)
        checked = tuple["RestorePlan", ...]()
        with suppress(*([LogsEndError] if copy else [])):  # the copy saves the latest binary logs, too
            checked = select(catalogue)
            restoring.verify(checked, servers, place, key, progress)
        logs_end_s = max(server.logged_until_s for backup in catalogue.backups for server in backup.servers)
        try:
            with (
                guarded_restore(self.target, servers),
                restoring.all_or_nothing(servers.values(), progress, logs_end_s=logs_end_s),
            ):
                self._back_up_first(
                    [server for server in servers.values() if copy and (not checked or server.tables())]
                )
                recoveries = select(read_catalogue(place, key))
                if recoveries != checked:
                    restoring.verify(recoveries, servers, place, key, progress)
                restoring.load_and_replay(recoveries, servers, place, key, progress)
        except restoring.RestoreFailedError as error:
            if error.unfinished:  # the guard has since started those servers, and ended the restore there
                error.what = f"The restore did not finish: {', '.join(error.unfinished)} failed, and is open again."
            error.next_step = "the same command again, or another backup: sim backup --list"
            raise
        return recoveries

    def _can_replay(self, *, required: bool) -> bool:
        """Whether binary logs can be replayed.

        Raises SimError when ``mysqlbinlog`` cannot be had, if a point in time was asked for.
        """
        try:
            for database in self.saved:
                if database.position:
                    self.servers[database.server].require_replay()
        except SimError as error:
            if required:
                raise
            say(f"Each database will be as of its own dump: binary logs cannot be replayed. {error.what}")
            return False
        return True

    def _back_up_first(self, servers: Sequence[DumpClient]) -> None:
        from sim.documented.backup.backing_up import back_up  # noqa: PLC0415 - drivers are imported only when needed

        if servers:
            stack = self.target.id
            clock = SystemClock()
            copy = back_up(servers, self.place, self.key, clock, stack=stack, progress=self.progress, warn=say)
            say(f"The current data is backed up as {copy.id}")


def _unix_s(text: str) -> int:
    try:
        time_s = datetime.fromisoformat(text).astimezone().timestamp()
    except ValueError as error:
        raise BadInput(f"{text!r} is not a time.", next_step="such as 2026-12-21T04:15:00Z, or latest") from error
    if time_s > time.time():
        raise BadInput(f"{text} is in the future.", next_step="an earlier time, or latest")
    return int(time_s)
