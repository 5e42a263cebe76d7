"""``sim restore``: restores a stack's databases from a backup, or to a point in time after it."""

from __future__ import annotations

import time
from datetime import datetime
from pathlib import Path
from typing import TYPE_CHECKING

import click

from sim.cli import backup_places as places
from sim.cli import options
from sim.cli.spinner import say
from sim.clock import SystemClock
from sim.errors import BadInput

if TYPE_CHECKING:
    from collections.abc import Sequence

    from sim.actions.backup.catalogue import Recovery
    from sim.actions.backup.keys import BackupKey
    from sim.actions.backup.places import Place
    from sim.backends.containers.stack import LiveStack
    from sim.servers.dump_protocol import DumpClient

_LATEST = "latest"


@click.command()
@click.argument("backup", metavar="BACKUP")
@click.argument("names", nargs=-1, metavar="[NAME]…")
@click.option("--at", metavar="TIME", help="As of this second: 2026-12-21T04:15:00Z, your local time, or `latest`.")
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
    """Replace databases by those of BACKUP, all or those of NAME…: an id in `sim backup --list`, or DIR/ID.

    All that is needed is read and checked, and what is there now is backed up; only then is anything overwritten.
    Meanwhile the databases are closed to their services.
    Without --at, every database is brought to the same instant, just after the backup was made.
    """
    from sim.actions.backup.catalogue import LogsEndError, read_catalogue, shown  # noqa: PLC0415 - drivers, when needed
    from sim.actions.backup.manifest import read_manifest  # noqa: PLC0415
    from sim.actions.backup.restoring import RestoreFailedError, closed_to_clients, verify  # noqa: PLC0415
    from sim.actions.backup.restoring import restore as restore_databases  # noqa: PLC0415
    from sim.backends.containers import state  # noqa: PLC0415

    before_s = _unix_s(at) if at and at != _LATEST else None
    key, given = places.backup_key(key_file), Path(backup)
    target = places.running_stack(into or stack)
    place: Place
    if in_folder := given.is_dir() or len(given.parts) > 1:
        place = places.folder_place(given.parent, create=False)
    else:
        place = places.bucket_place(places.running_stack(stack) if into else target, create=False)
    made = read_manifest(place, key, given.name)
    servers = places.databases(target, names or [one.server for one in made.servers])
    saved = [one for one in made.servers if one.server in servers]
    if absent := servers.keys() - {one.server for one in saved}:
        raise BadInput(f"Backup {made.id} has nothing of {', '.join(sorted(absent))}.", next_step="sim backup --list")
    with state.ownership(target.id):
        checked: tuple[Recovery, ...] = ()
        try:
            checked = read_catalogue(place, key).recoveries(made, saved, before_s)
            verify(checked, servers, place, key)
        except LogsEndError:
            if no_copy:
                raise
        # Block clients from here on: their writes would be lost.
        with closed_to_clients(servers.values()):
            # A backup of what is there now also saves the latest binary logs.
            to_copy = [server for server in servers.values() if not no_copy and (not checked or server.tables())]
            copy = _back_up_first(target, to_copy, place, key) if to_copy else ""
            catalogue = read_catalogue(place, key)
            recoveries = catalogue.recoveries(made, saved, catalogue.latest_s(saved) if at == _LATEST else before_s)
            if recoveries != checked:
                verify(recoveries, servers, place, key)
        began_s = time.monotonic()
        try:
            restore_databases(recoveries, servers, place, key)
        except RestoreFailedError as error:
            before = f"; or what was there: sim restore {given.parent / copy if in_folder else copy}" if copy else ""
            error.next_step = f"the same again{before}"
            raise
    instants = ", ".join(sorted({shown(one.before_s) if one.before_s else "the backup" for one in recoveries}))
    click.echo(f"Stack {target.id}: {len(recoveries)} restored as of {instants}, in {time.monotonic() - began_s:.1f} s")


def _back_up_first(target: LiveStack, servers: Sequence[DumpClient], place: Place, key: BackupKey) -> str:
    """Back up what will be overwritten; returns the backup's id."""
    from sim.actions.backup.backing_up import back_up  # noqa: PLC0415 - drivers are imported only when needed

    copy = back_up(servers, place, key, SystemClock(), stack=target.id).id
    say(f"What is there now is backed up as {copy}")
    return copy


def _unix_s(text: str) -> int:
    try:
        time_s = datetime.fromisoformat(text).astimezone().timestamp()
    except ValueError as error:
        raise BadInput(f"{text!r} is not a time.", next_step="such as 2026-12-21T04:15:00Z, or latest") from error
    if time_s > time.time():
        raise BadInput(f"{text} is in the future.", next_step="an earlier time, or latest")
    return int(time_s)
