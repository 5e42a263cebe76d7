"""Saves a running stack with its data in a file, and starts a new stack from such a file.

All containers are paused while their data directories are copied, so the copies show one instant. Each server then
starts from its copy as it would after a power failure: what it had confirmed is there. Redis and RabbitMQ first write
out what they buffer.
"""

from __future__ import annotations

import io
import re
import tarfile
from collections.abc import Iterator, Mapping
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from dataclasses import replace
from datetime import UTC, datetime
from pathlib import Path, PurePosixPath
from secrets import token_hex
from typing import TYPE_CHECKING

from docker.errors import DockerException
from pydantic import TypeAdapter
from requests.exceptions import RequestException

from sim.documented.containers.lifecycle import StackSpec
from sim.documented.containers.pod.pod_containers import PodContainers
from sim.documented.containers.stack import CLIENTS, DocumentedStack, pod_settings
from sim.documented.servers.kinds import KINDS
from sim.documented.servers.live import live_of
from sim.documented.servers.mysql.backup.dumping import CLONE_FILE
from sim.engine import labels
from sim.engine.connection import engine_message
from sim.errors import BadInput, RigError
from sim.servers.rabbitmq.administration.flushing import flush_metadata
from sim.stacks.inventory import is_stopped
from sim.stacks.saved import active_faults
from sim.stacks.saved.snapshot_file import Snapshot, SnapshotWriter, write_snapshot
from sim.stacks.saved.state import StackState
from sim.stacks.undo import ActiveFault, UndoStep, apply_all
from sim.topology.plan.model import Plan, ServerSpec

if TYPE_CHECKING:
    import docker

_AT_ONCE = 4
_PLAN = TypeAdapter(Plan)
_WITH_BINARY_LOGS = ("mysql", "mysql-cluster")


def save(stack: DocumentedStack, target: Path) -> float:
    """Write the stack to ``target``; returns for how long it was paused. The caller holds the stack's lock.

    Raises BadInput for a stack with a fault in force or a server that is not running.
    """
    require_healthy(stack)
    saved = _as_saved(stack)
    with write_snapshot(target, saved) as file:
        if nodes := stack.plan.of_kind("rabbitmq"):
            flush_metadata([node.name for node in nodes], stack.servers.connector.execute)
        if stack.plan.of_kind("redis"):  # last: without an append-only file, later writes are not in the copy
            stack.servers.cache().save()
        began_s = stack.clock.now_s()
        with _paused(stack):
            for server in saved.plan.servers:
                if server.data_path:
                    _copy(stack, server, file)
        return stack.clock.now_s() - began_s


def _as_saved(stack: DocumentedStack) -> StackState:
    """The stack's state, with what its servers need to start from a copy of their data."""
    servers = []
    secrets = dict(stack.saved.secrets)
    for server in stack.plan.servers:
        if for_snapshot := live_of(KINDS[server.kind]).for_snapshot:
            copy, further_secrets = for_snapshot(stack.servers.connector, server)
            servers.append(copy)
            secrets.update(further_secrets)
        else:
            servers.append(server)
    return replace(stack.saved, plan=replace(stack.plan, servers=tuple(servers)), secrets=secrets)


def require_healthy(stack: DocumentedStack) -> None:
    faults = [fault.fault for fault in active_faults.load(stack.id)]
    if is_stopped(stack.engine.client, stack.id):
        raise BadInput(f"Stack {stack.id} is stopped.", next_step=f"sim up --stack {stack.id}, which resumes it")
    if faults:
        raise BadInput(f"Active faults on stack {stack.id}: {', '.join(faults)}.", next_step="sim fault heal --all")
    absent = [f"{name} ({state})" for name, state in stack.engine.states().items() if state != "running"]
    if absent or not stack.saved.ready:
        raise BadInput(
            f"Stack {stack.id} is not complete: {', '.join(absent) or 'it did not come up'}.",
            next_step=f"sim {'up' if stack.saved.ready else 'down'} --stack {stack.id}",
        )


@contextmanager
def _paused(stack: DocumentedStack) -> Iterator[None]:
    """Keep all containers paused while the ``with`` body runs, clients before the servers they write to.

    The undo steps are stored, so that the watchdog resumes the stack if this process is killed.
    """
    names = [server.name for server in sorted(stack.plan.servers, key=lambda one: one.kind not in CLIENTS)]
    undo = tuple(UndoStep("unpause", name) for name in reversed(names))
    record = ActiveFault("snapshot", tuple(names), undo, datetime.now(UTC).isoformat(timespec="seconds"))
    stack.engine.record_fault(record)
    try:
        for name in names:
            stack.engine.pause(name)
        yield
    finally:
        apply_all(undo, stack.engine)
        stack.engine.clear_fault(record)


def _copy(stack: DocumentedStack, server: ServerSpec, file: SnapshotWriter) -> None:
    try:
        tar, _ = stack.engine.client.api.get_archive(labels.container_name(stack.id, server.name), server.data_path)
        file.add(server.name, tar)
    except (DockerException, RequestException) as error:
        raise RigError(f"The data of {server.name} could not be copied.", evidence=engine_message(error)) from error


def stack_spec(snapshot: Snapshot, name: str, plan: Plan) -> StackSpec:
    """A new stack with the snapshot's data and secrets.

    ``plan`` is the snapshot's, with images that this engine has.
    """
    held = snapshot.state.stack

    def fill_volumes(stack: DocumentedStack) -> None:
        with ThreadPoolExecutor(_AT_ONCE) as pool:
            list(pool.map(lambda server: _fill(stack, stack.plan.server(server), snapshot), snapshot.servers))

    return StackSpec(
        name,
        held.topology,
        lambda subnet: _on_subnet(_restorable(plan, snapshot.servers), subnet),
        held.enforce_limits,
        held.enforce_policies,
        secrets=held.secrets,
        before_start=fill_volumes,
        load_balancer=True,
    )


def _restorable(plan: Plan, with_data: tuple[str, ...]) -> Plan:
    """The plan with a volume for each saved data directory."""
    servers = (replace(s, persistent=s.persistent or s.name in with_data) for s in plan.servers)
    return replace(plan, servers=tuple(servers))


def _on_subnet(plan: Plan, subnet: str) -> Plan:
    """The plan with all addresses moved to another /24, also those in files and environment variables."""
    old, new = (network.rpartition(".")[0] for network in (plan.subnet, subnet))
    text = _PLAN.dump_json(plan).decode()
    return _PLAN.validate_json(re.sub(rf"(?<![\d.]){re.escape(old)}\.(?=\d)", f"{new}.", text))


def _fill(stack: DocumentedStack, server: ServerSpec, snapshot: Snapshot) -> None:
    """Create the server's volume with the saved data.

    The engine copies files into a volume only through a container, so one is created and never started. ``nocopy``
    keeps the image's own files out, such as those of an initialised database.
    """
    client: docker.DockerClient = stack.engine.client
    stack_labels: Mapping[str, str] = PodContainers(client, pod_settings(stack.saved)).stack_labels(server)
    volume, path = labels.volume_name(stack.id, server.name), PurePosixPath(server.data_path or "/")
    try:
        client.volumes.create(volume, labels=stack_labels)
        made = client.api.create_container(
            server.image.reference,
            ["never-started"],
            labels=stack_labels,
            host_config=client.api.create_host_config(binds=[f"{volume}:{path}:nocopy"]),
        )["Id"]
        try:
            client.api.put_archive(made, str(path.parent), snapshot.data(server.name))
            if server.kind in _WITH_BINARY_LOGS:
                client.api.put_archive(made, str(path), _clone_mark())
        finally:
            client.api.remove_container(made, v=True, force=True)
    except (DockerException, RequestException) as error:
        raise RigError(f"The data of {server.name} could not be restored.", evidence=engine_message(error)) from error


def _clone_mark() -> bytes:
    """A tar archive with the file that makes a copied MySQL server another one for backups."""
    mark, archive = token_hex(8).encode(), io.BytesIO()
    member = tarfile.TarInfo(CLONE_FILE)
    member.size = len(mark)
    with tarfile.open(fileobj=archive, mode="w") as tar:
        tar.addfile(member, io.BytesIO(mark))
    return archive.getvalue()
