"""``sim backup``: saves the databases of a running stack, and lists what was saved."""

from __future__ import annotations

import json
import shlex
import time
from collections.abc import Mapping, Sequence
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any

import click

from sim.cli import options
from sim.cli.data import backup_places as places
from sim.cli.data.backup_progress import shown_progress
from sim.cli.terminal.spinner import say
from sim.clock import SystemClock
from sim.errors import BadInput, SimError
from sim.support.quantities import format_duration, parse_duration_s

if TYPE_CHECKING:
    from sim.documented.backup.catalogue import Catalogue
    from sim.documented.backup.keys import BackupKey
    from sim.documented.backup.manifest import Manifest
    from sim.documented.backup.places import BackupLocation
    from sim.documented.backup.schedule import Find
    from sim.documented.containers.stack import DocumentedStack
    from sim.servers.protocols.dump_protocol import DumpClient

_MIB = 2**20
_LOGS_EVERY = "5m"
_LONGEST_INTERVAL_S = 366 * 86_400


@click.command()
@click.argument("names", nargs=-1, metavar="[NAME]…")
@options.stack_option
@click.option(
    "--to",
    "folder",
    type=click.Path(path_type=Path),
    metavar="DIR",
    help="Store the backup in DIR instead of a bucket.",
)
@click.option(
    "--logs", "logs_only", is_flag=True, help="Save only the binary logs since the last backup (incremental)."
)
@click.option(
    "--schedule", "scheduled", is_flag=True, help="Run until Ctrl-C: full backups, and binary logs in between."
)
@click.option("--every", metavar="TIME", help="Interval between scheduled full backups.  [default: the topology's]")
@click.option(
    "--logs-every", metavar="TIME", help=f"Interval between scheduled binary log backups.  [default: {_LOGS_EVERY}]"
)
@click.option("--list", "listing", is_flag=True, help="List the backups instead.")
@places.key_option
@options.json_option
def backup(
    *,
    names: tuple[str, ...],
    stack: str | None,
    folder: Path | None,
    logs_only: bool,
    scheduled: bool,
    every: str | None,
    logs_every: str | None,
    listing: bool,
    key_file: Path | None,
    as_json: bool,
) -> None:
    """Make an online backup of a running stack's databases (default: all).

    Backups are stored encrypted in a private bucket of the stack's object store, and expire there as the topology says.
    With binary logs enabled, you can restore to any second that the saved logs cover.
    """
    from sim.documented.backup.backing_up import back_up  # noqa: PLC0415 - drivers are imported only when needed
    from sim.documented.backup.catalogue import read_catalogue  # noqa: PLC0415

    scheduled = scheduled or every is not None or logs_every is not None
    if listing and (names or logs_only or scheduled):
        raise BadInput("--list shows every backup.", next_step="omit the other arguments")
    if scheduled and (logs_only or as_json):
        raise BadInput("A schedule cannot be combined with --logs or --json.", next_step="omit them")
    full_every_s = None if every is None else _interval_s("--every", every)
    logs_every_s = _interval_s("--logs-every", _LOGS_EVERY if logs_every is None else logs_every)
    key = places.backup_key(key_file)
    if listing:
        place: BackupLocation = (
            places.folder_place(folder, create=False)
            if folder
            else places.bucket_place(places.running_stack(stack), create=False)
        )
        _print_list(read_catalogue(place, key), as_json=as_json)
        return
    began_s = time.monotonic()
    found = places.running_stack(stack)
    if scheduled:
        _follow_schedule(found, partial(_find, found.id, names, folder), key, full_every_s, logs_every_s)
        return
    servers, place = _find(found.id, names, folder)
    with shown_progress(f"backing up stack {found.id}") as progress:
        manifest = back_up(
            servers, place, key, SystemClock(), stack=found.id, logs_only=logs_only, progress=progress, warn=say
        )
    if as_json:
        click.echo(json.dumps(_row(manifest), indent=2))
        return
    took_s = time.monotonic() - began_s
    click.echo(
        f"{manifest.id}: stack {found.id}, {_contents(manifest)}, {manifest.size_bytes / _MIB:.1f} MiB, {took_s:.1f} s"
    )
    click.echo(f"Stored in    {place.name}; {_coverage(manifest)}")
    if not logs_only:
        named = shlex.quote(str(folder.resolve() / manifest.id if folder else manifest.id))
        click.echo(options.hint(f"Restore it   sim restore {named}"))


def _find(stack: str, names: Sequence[str], folder: Path | None) -> tuple[Sequence[DumpClient], BackupLocation]:
    found = places.running_stack(stack)
    place = places.folder_place(folder, create=True) if folder else places.bucket_place(found, create=True)
    return tuple(places.databases(found, names).values()), place


def _interval_s(option: str, text: str) -> float:
    try:
        interval_s = parse_duration_s(text)
    except ValueError as error:
        raise BadInput(f"{option} {text}: {error}.", next_step=f"{option} 30s, 5m or 1d") from error
    if not 1 <= interval_s <= _LONGEST_INTERVAL_S:
        raise BadInput(f"{option} {text} is not between a second and a year.", next_step=f"{option} 30s, 5m or 1d")
    return interval_s


def _follow_schedule(
    stack: DocumentedStack, find: Find, key: BackupKey, full_every_s: float | None, logs_every_s: float
) -> None:
    from sim.documented.backup.schedule import Schedule, scheduled_backups  # noqa: PLC0415

    if full_every_s is None:
        documented = places.documented_backups(stack)
        if documented is None:
            raise BadInput(f"The topology of stack {stack.id} has no backups section.", next_step="--every 1d")
        full_every_s = _interval_s("backups.interval", format_duration(documented.interval_s))
    schedule = Schedule(full_every_s, logs_every_s)
    tick = format_duration(schedule.tick_s)
    say(f"Stack {stack.id}: a full backup every {format_duration(full_every_s)}, until Ctrl-C.")
    say(f"Binary logs, where enabled, are saved every {tick}.")
    for made in scheduled_backups(find, key, SystemClock(), schedule, stack=stack.id):
        if isinstance(made, SimError):
            say(f"No backup at {time.strftime('%H:%M:%S', time.gmtime())} UTC; retrying within {tick}. {made}")
        else:
            click.echo(_line(made))


def _print_list(catalogue: Catalogue, *, as_json: bool) -> None:
    from sim.documented.backup.manifest import WrongKeyError  # noqa: PLC0415

    unreadable = [
        {"id": name, "wrong_key": isinstance(error, WrongKeyError), "reason": error.what}
        for name, error in catalogue.unreadable.items()
    ]
    if as_json:
        listed = {"schema": 1, "backups": [_row(backup) for backup in catalogue.backups], "unreadable": unreadable}
        click.echo(json.dumps(listed, indent=2))
        return
    for kept in catalogue.backups:
        click.echo(_line(kept))
    for error in catalogue.unreadable.values():
        click.echo(error.what)
    if catalogue.with_other_keys:
        click.echo("Give the key that they were encrypted with: --key FILE")
    if not catalogue.backups and not unreadable:
        click.echo(options.hint("No backups yet: sim backup"))


def _line(one: Manifest) -> str:
    return f"{one.id}  {one.stack:<10} {_contents(one)}, {one.size_bytes / _MIB:.1f} MiB; {_coverage(one)}"


def _contents(manifest: Manifest) -> str:
    full = sum(1 for server in manifest.servers if server.dump)
    return _count(full, "database") if full else f"binary logs of {_count(len(manifest.servers), 'database')}"


def _coverage(manifest: Manifest) -> str:
    """The last point in time that its binary logs cover."""
    from sim.documented.backup.catalogue import shown  # noqa: PLC0415

    logged = [server.logged_until_s for server in manifest.servers if server.logs]
    return f"recoverable until {shown(min(logged))}" if logged else "no binary logs: no point-in-time recovery"


def _count(number: int, noun: str) -> str:
    return f"{number} {noun}{'' if number == 1 else 's'}"


def _row(manifest: Manifest) -> Mapping[str, Any]:
    return {
        "id": manifest.id,
        "stack": manifest.stack,
        "full": manifest.is_full,
        "instant_s": manifest.instant_s,
        "size_bytes": manifest.size_bytes,
        "servers": {server.server: {"logged_until_s": server.logged_until_s or None} for server in manifest.servers},
    }
