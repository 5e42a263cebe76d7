"""The checkpoints of a documented stack that tests have borrowed, and the return to one.

A checkpoint is a snapshot, a record of what its files lack, and a record of the rows for the quick reset. The caller
owns the stack, or has the turn of a test.
"""

from __future__ import annotations

import shutil
from collections.abc import Collection, Iterable
from concurrent.futures import ThreadPoolExecutor
from contextlib import nullcontext, suppress
from pathlib import Path

from sim.documented.containers.data import snapshot
from sim.documented.containers.data.configured import ConfiguredServer, reconcile
from sim.documented.containers.data.data_directories import replace_data_directory
from sim.documented.containers.data.logins import STORE_KINDS, login_to
from sim.documented.containers.resuming import resume
from sim.documented.containers.stack import CLIENTS, DocumentedStack
from sim.documented.containers.startup import NoProgress
from sim.documented.servers.kinds import KINDS, components, kinds_in
from sim.documented.servers.live import live_of
from sim.errors import BadInput, RigError, SimError, Unreachable
from sim.servers.data_parts import Part, RecordedContents
from sim.servers.discovered.developing import OwnData, OwnServer, RowFiles, data_of
from sim.servers.stores import STORES
from sim.stacks.saved import active_faults, freshness, state
from sim.stacks.saved.snapshot_file import Snapshot, opened
from sim.stacks.undo import UndoStep
from sim.support.waiting import poll
from sim.support.whole_files import sync_to_disk
from sim.support.wording import counted
from sim.topology.load import parse_topology
from sim.topology.plan.model import ServerSpec

BY_FILES = "by files"
"""The key in a record's ``other``: for each component that the quick reset cannot restore, why not."""
_ROWS, _UNSAVED = "rows", "unsaved"
_AT_ONCE = 4
_READ_TIMEOUT_S = 30.0
_WORKERS_TIMEOUT_S = 5.0


def snapshot_of(stack_id: str, name: str) -> Path:
    return state.borrowed_folder(stack_id) / name / "snapshot"


def require_keepable(stack: DocumentedStack) -> None:
    """Raises BadInput for a stack with data that no checkpoint holds. It only reads."""
    snapshot.require_healthy(stack)
    for kind in kinds_in(stack.plan):
        if live_of(kind).data and kind.name not in STORE_KINDS:
            raise BadInput(
                f"Stack {stack.id} cannot be borrowed: sim cannot return the data of its {kind.name}.",
                next_step="a stack with single servers, or pytest without --sim-stack",
            )
    for part in _own_parts(stack, "", _UNSAVED, RecordedContents({}, None, None)):
        if at_risk := part.unrecordable():
            raise BadInput(
                f"Stack {stack.id} cannot be borrowed: {part.name} has {at_risk}, which its restart would lose.",
                next_step="consume or purge them, or pytest without --sim-stack",
            )


def take(stack: DocumentedStack, name: str) -> None:
    """The snapshot comes last, and appears at once: a checkpoint that has it is complete. Raises SimError."""
    file = snapshot_of(stack.id, name)
    file.parent.mkdir(parents=True, exist_ok=True, mode=0o700)
    recorded = poll(lambda: _record(stack, name), stack.clock, deadline_s=_READ_TIMEOUT_S, retry=Unreachable)
    freshness.save(stack.id, recorded, name, durable=True)
    for path in (*file.parent.rglob("*"), file.parent.parent, state.folder(stack.id)):
        sync_to_disk(path)
    snapshot.save(stack, file)
    sync_to_disk(file.parent)


def _record(stack: DocumentedStack, name: str) -> RecordedContents:
    recorded = RecordedContents({}, None, None, other={BY_FILES: {}})

    def record_rows(part: Part) -> None:
        part.record()
        if part.kind == "broker" and (filled := _lasting_messages(stack)):
            queue, count = min(filled.items())
            recorded.other[BY_FILES][part.name] = f"its queue {queue} begins with {counted(count, 'message')}."

    unsaved = _own_parts(stack, name, _UNSAVED, recorded)
    for part in (*_own_parts(stack, name, _ROWS, recorded), *unsaved):
        part.client.rows.folder.mkdir(parents=True, exist_ok=True)
    with ThreadPoolExecutor(_AT_ONCE) as pool:
        settings = {server: pool.submit(one.read) for server, one in stack.settings().items()}
        list(pool.map(record_rows, quick_parts(stack, name, recorded)))
        list(pool.map(lambda part: part.record_unsaved(is_shut_down=False), unsaved))
        recorded.settings = {server: read.result() for server, read in settings.items()}
    return recorded


def _lasting_messages(stack: DocumentedStack) -> dict[str, int]:
    """By queue, those that no worker takes. Only the broker's files can give them to each test."""

    def filled() -> dict[str, int]:
        depths = stack.servers.broker().depths()
        unread = queues_of_absent_services(stack, depths)
        return {queue: count for queue, count in depths.items() if count and queue not in unread}

    return poll(filled, stack.clock, deadline_s=_WORKERS_TIMEOUT_S, satisfied=lambda left: not left)


def queues_of_absent_services(stack: DocumentedStack, queues: Iterable[str]) -> set[str]:
    """On a part of the platform, the gateway's health checks and the services' events fill them all the time."""
    topology = parse_topology(stack.saved.topology, "the stack's topology")
    absent = {service.name for service in topology.services.values()} - {server.app for server in stack.plan.servers}
    return {queue for queue in queues if queue.partition(".")[0] in absent}


def quick_parts(stack: DocumentedStack, name: str, recorded: RecordedContents) -> list[Part]:
    """The broker comes first: services could otherwise write its messages to a database that is already restored."""
    brokers = _broker_parts(stack, recorded)
    stores = [part for part in _own_parts(stack, name, _ROWS, recorded) if part.kind != "broker"]
    return [*brokers, *stores]


def _broker_parts(stack: DocumentedStack, recorded: RecordedContents) -> list[Part]:
    """The documented client also restores queues, exchanges and users, since it can rely on the management API."""
    return [part for part in stack.data_parts(recorded) if part.kind == "broker"]


def _own_parts(stack: DocumentedStack, name: str, purpose: str, recorded: RecordedContents) -> list[OwnData]:
    """The clients of a user's own servers. Unlike the documented ones, they keep a cache's keys, and rows in files."""
    parts = []
    for kind in STORE_KINDS:
        data = data_of(STORES[kind])
        assert data is not None  # noqa: S101 - each of these kinds has one
        for component, server in components(stack.plan, kind).items():
            rows = RowFiles(snapshot_of(stack.id, name).with_name(purpose) / component)
            own = recorded.own_servers.setdefault(f"{purpose}/{component}", RecordedContents({}, None, None))
            parts.append(data(component, server, _client_of(stack, server, rows), own, set_up=lambda: None))
    return parts


def _client_of(stack: DocumentedStack, server: ServerSpec, rows: RowFiles) -> OwnServer:
    """A cluster has a name of its own, and its commands run on this node."""
    return OwnServer(
        login_to(stack, server),
        lambda _component, argv, variables: stack.engine.execute(server.name, argv, variables),
        rows,
    )


def servers_of(stack: DocumentedStack, part: Part) -> set[str]:
    """Those whose files belong together: the part's server, or all nodes of its cluster."""
    if KINDS[part.server.kind].cluster_name:
        return {node.name for node in stack.plan.of_kind(part.server.kind)}
    return {part.server.name}


def put_files_back(stack: DocumentedStack, name: str, only: Collection[str] | None = None) -> None:
    """Leaves the servers stopped. Without ``only``, it stops the services too: they remember what tests have done."""
    with suppress(SimError):  # the resume tries again, and reports it
        active_faults.heal(stack.id, stack.engine, lambda _: True)
    client = stack.engine.client
    with opened(snapshot_of(stack.id, name)) as file, ThreadPoolExecutor(_AT_ONCE) as pool:
        saved = Snapshot(file)
        stores = [saved.state.stack.plan.server(each) for each in saved.servers if only is None or each in only]
        services = [each for each in stack.plan.servers if only is None and each.kind in CLIENTS]
        list(pool.map(lambda server: _stop(stack, server, keeps_its_files=True), services))
        list(pool.map(lambda server: _stop(stack, server, keeps_its_files=False), stores))
        list(pool.map(lambda server: replace_data_directory(client, stack.id, server, saved.data(server.name)), stores))


def _stop(stack: DocumentedStack, server: ServerSpec, *, keeps_its_files: bool) -> None:
    engine = stack.engine

    def has_stopped() -> bool:
        return engine.state(server.name).state != "running"

    UndoStep("unpause", server.name).apply(engine)
    if not has_stopped():
        with suppress(RigError):  # it may have ended in the same moment
            (engine.stop if keeps_its_files else engine.kill)(server.name)
    if not poll(has_stopped, stack.clock, deadline_s=_READ_TIMEOUT_S):
        raise RigError(f"{server.name} has not stopped within {_READ_TIMEOUT_S:g} s.", next_step="sim doctor")


def start_again(stack: DocumentedStack, name: str, only: Collection[str] | None = None) -> list[str]:
    """Starts what has stopped, and adds what was only in memory. Returns the settings that it could not restore."""
    resume(stack, lambda _servers: nullcontext(NoProgress()))
    recorded = freshness.load(stack.id, name)
    for part in _own_parts(stack, name, _UNSAVED, recorded):
        if only is None or part.server.name in only:
            poll(
                part.restore_unsaved,
                stack.clock,
                deadline_s=_READ_TIMEOUT_S,
                satisfied=lambda _: True,
                retry=Unreachable,
            )
    known = recorded.settings or {}
    configured = [ConfiguredServer(server, one, known[server]) for server, one in stack.settings().items()]
    with ThreadPoolExecutor(_AT_ONCE) as pool:
        return [f"{done.part}: {what}" for done in pool.map(reconcile, configured) for what in done.left]


def forget_all(stack_id: str) -> None:
    folder = state.borrowed_folder(stack_id)
    for checkpoint in folder.glob("*"):
        freshness.forget(stack_id, checkpoint.name)
    shutil.rmtree(folder, ignore_errors=True)
