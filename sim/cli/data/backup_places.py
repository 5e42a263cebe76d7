"""What ``sim backup`` and ``sim restore`` share: the key, the bucket or folder, and the databases by name."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING

import click

from sim.cli.terminal.spinner import say
from sim.errors import BadInput

if TYPE_CHECKING:
    from sim.documented.backup.keys import BackupKey
    from sim.documented.backup.places import BucketPlace, FolderPlace
    from sim.documented.containers.stack import DocumentedStack
    from sim.servers.protocols.dump_protocol import DumpClient
    from sim.topology.cluster import Backups
    from sim.topology.model import Topology
    from sim.topology.plan.model import Plan, ServerSpec

_KEY_FILE = "backup.key"

key_option = click.option(
    "--key",
    "key_file",
    type=click.Path(path_type=Path),
    metavar="FILE",
    help="The encryption key. Default: your own, which the first backup generates in $XDG_STATE_HOME/sim.",
)


def backup_key(given: Path | None) -> BackupKey:
    from sim.documented.backup.keys import own_key, read_key  # noqa: PLC0415 - drivers are imported only when needed
    from sim.support.state_folder import state_root  # noqa: PLC0415

    return read_key(given) if given else own_key(state_root().parent / _KEY_FILE)


def running_stack(stack: str | None) -> DocumentedStack:
    from sim.documented.containers.stack import open_and_heal_stack  # noqa: PLC0415
    from sim.engine.connection import connect  # noqa: PLC0415 - drivers are imported only when needed
    from sim.stacks.inventory import resolve_stack_id  # noqa: PLC0415

    return open_and_heal_stack(connect(), resolve_stack_id(stack))


def folder_place(folder: Path, *, create: bool) -> FolderPlace:
    from sim.documented.backup.places import FolderPlace  # noqa: PLC0415

    try:
        if create:
            folder.mkdir(parents=True, exist_ok=True, mode=0o700)
        elif not folder.is_dir():
            raise BadInput(f"There is no folder {folder}.", next_step="sim backup --to DIR makes one")
    except OSError as error:
        raise BadInput(f"{folder} is not a backup folder.", evidence=str(error), next_step="another one") from error
    return FolderPlace(folder)


def bucket_place(stack: DocumentedStack, *, create: bool) -> BucketPlace:
    """The stack's bucket for backups; with ``create``, created private and with its retention rule."""
    from sim.documented.backup.places import BucketPlace  # noqa: PLC0415

    documented = documented_backups(stack)
    if documented is None or not stack.plan.of_kind("object-store"):
        lacks = "no object store" if documented else "no backups section in its topology"
        raise BadInput(f"Stack {stack.id} has {lacks}.", next_step="sim backup --to DIR keeps them in a folder")
    store = stack.servers.object_store()
    if create:
        store.make_private_bucket(documented.bucket, documented.retention_days)
    return BucketPlace(store, documented.bucket)


def documented_backups(stack: DocumentedStack) -> Backups | None:
    return _topology(stack).backups


def databases(stack: DocumentedStack, names: Iterable[str] = ()) -> dict[str, DumpClient]:
    """Server name → dump client, for the databases that ``names`` stand for; without any, for all."""
    from sim.documented.containers.data.log_reader import log_reader  # noqa: PLC0415
    from sim.documented.containers.pod.pod_containers import PodContainers  # noqa: PLC0415
    from sim.documented.containers.stack import pod_settings  # noqa: PLC0415

    chosen = database_names(tuple(names), stack.id, stack.plan, _topology(stack))
    found = {name: stack.servers.dump_client(name) for name in chosen}
    stack_labels = PodContainers(stack.engine.client, pod_settings(stack.saved)).stack_labels()
    for client in found.values():
        client.log_reader = partial(log_reader, stack.engine.client, stack_labels, say)
    return dict(found)


def database_names(names: Sequence[str], stack_id: str, plan: Plan, topology: Topology) -> tuple[str, ...]:
    """The database servers that ``names`` stand for, each once; without any, all.

    The MySQL cluster counts as one server. Where the services use it, the single servers hold none of their data.
    """
    from sim.documented.servers.mysql_cluster.plan import APP, ROUTER_KIND  # noqa: PLC0415
    from sim.topology.plan.resolver import databases_called, nearest  # noqa: PLC0415

    on_cluster = APP in topology.environments[plan.environment].clusters
    servers = [] if on_cluster else list(plan.of_kind("mysql"))
    # It has no other name: restoring one of its nodes or schemas would replace the data of all.
    servers += [replace(router, name=APP, kind=APP, facts={}) for router in plan.of_kind(ROUTER_KIND)[:1]]
    if not servers:
        raise BadInput(f"Stack {stack_id} has no database.", next_step="sim status")
    chosen: list[ServerSpec] = []
    for name in names:
        matched = databases_called(name, servers, plan, topology)
        if not matched:
            offered = [server.facts.get("service", server.name) for server in servers]
            raise BadInput(
                f"Stack {stack_id} has no database {name!r}.",
                evidence=f"its services share {APP}, which is backed up and restored as a whole" if on_cluster else "",
                next_step=nearest(name, offered, (server.name for server in servers)),
            )
        chosen += matched
    return tuple(dict.fromkeys(server.name for server in chosen or servers))


def _topology(stack: DocumentedStack) -> Topology:
    from sim.topology.load import parse_topology  # noqa: PLC0415

    return parse_topology(stack.saved.topology, f"the topology of stack {stack.id}")
