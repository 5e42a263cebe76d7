"""``sim backup``: saves the databases of a running stack, and lists what was saved."""

from __future__ import annotations

import json
import time
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Any

import click

from sim.cli import backup_places as places
from sim.cli import options
from sim.clock import SystemClock
from sim.errors import BadInput

if TYPE_CHECKING:
    from sim.backup.manifest import Manifest
    from sim.backup.places import Place

_MIB = 2**20


@click.command()
@click.argument("names", nargs=-1, metavar="[NAME]…")
@options.stack_option
@click.option("--to", "folder", type=click.Path(path_type=Path), metavar="DIR", help="Keep it in DIR, not in a bucket.")
@click.option("--logs", "logs_only", is_flag=True, help="Save only the binary logs since the last backup: quick.")
@click.option("--list", "listing", is_flag=True, help="List the backups instead.")
@places.key_option
@options.json_option
def backup(
    *,
    names: tuple[str, ...],
    stack: str | None,
    folder: Path | None,
    logs_only: bool,
    listing: bool,
    key_file: Path | None,
    as_json: bool,
) -> None:
    """Back up the databases of a stack that is up, all or those of NAME…, while they are in use.

    They are kept, encrypted, in a private bucket of the stack's object store, and expire there as the topology says.
    Where the databases keep a binary log, any later second that the saved logs cover can be restored.
    """
    from sim.backup.backing_up import back_up  # noqa: PLC0415 - drivers are imported only when needed
    from sim.backup.catalogue import read_catalogue  # noqa: PLC0415

    if listing and (names or logs_only):
        raise BadInput("--list shows every backup.", next_step="leave out the rest")
    key = places.backup_key(key_file)
    if listing:
        place: Place = (
            places.folder_place(folder, create=False)
            if folder
            else places.bucket_place(places.running_stack(stack), create=False)
        )
        _print_list(read_catalogue(place, key).backups, as_json=as_json)
        return
    began_s, found = time.monotonic(), places.running_stack(stack)
    place = places.folder_place(folder, create=True) if folder else places.bucket_place(found, create=True)
    servers = tuple(places.databases(found, names).values())
    manifest = back_up(servers, place, key, SystemClock(), stack=found.id, logs_only=logs_only)
    if as_json:
        click.echo(json.dumps(_row(manifest), indent=2))
        return
    took_s = time.monotonic() - began_s
    click.echo(
        f"{manifest.id}: stack {found.id}, {_contents(manifest)}, {manifest.size_bytes / _MIB:.1f} MiB, {took_s:.1f} s"
    )
    click.echo(f"Kept in      {place.name}; {_coverage(manifest)}")
    if not logs_only:
        click.echo(f"Restore it   sim restore {folder.resolve() / manifest.id if folder else manifest.id}")


def _print_list(backups: Sequence[Manifest], *, as_json: bool) -> None:
    if as_json:
        click.echo(json.dumps({"schema": 1, "backups": [_row(one) for one in backups]}, indent=2))
        return
    for one in backups:
        click.echo(f"{one.id}  {one.stack:<10} {_contents(one)}, {one.size_bytes / _MIB:.1f} MiB; {_coverage(one)}")
    if not backups:
        click.echo("No backups yet: sim backup")


def _contents(manifest: Manifest) -> str:
    full = sum(1 for one in manifest.servers if one.dump)
    return _count(full, "database") if full else f"binary logs of {_count(len(manifest.servers), 'database')}"


def _coverage(manifest: Manifest) -> str:
    """The last point in time that its binary logs cover."""
    from sim.backup.catalogue import shown  # noqa: PLC0415

    logged = [one.logged_until_s for one in manifest.servers if one.logs]
    return f"logs reach to {shown(min(logged))}" if logged else "without binary logs: its own instant only"


def _count(number: int, noun: str) -> str:
    return f"{number} {noun}{'' if number == 1 else 's'}"


def _row(manifest: Manifest) -> Mapping[str, Any]:
    return {
        "id": manifest.id,
        "stack": manifest.stack,
        "full": manifest.is_full,
        "instant_s": manifest.instant_s,
        "size_bytes": manifest.size_bytes,
        "servers": {one.server: {"logged_until_s": one.logged_until_s or None} for one in manifest.servers},
    }
