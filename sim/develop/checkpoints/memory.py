"""What the servers have in no file: a checkpoint records it where sim has a client, and names the rest."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass, field, replace
from functools import partial
from operator import methodcaller

from pydantic import TypeAdapter

from sim.clock import SystemClock
from sim.develop.checkpoints.fence import Fence
from sim.develop.checkpoints.members import data_in_memory, sign_of_unknown_server
from sim.develop.data import ROWS, ServerData
from sim.develop.workloads import Workloads
from sim.errors import RigError, SimError, Unreachable
from sim.manifests.discover.containers import at
from sim.manifests.discover.model import Server
from sim.servers.data_parts import RecordedContents
from sim.servers.discovered.developing import OwnData, data_of
from sim.stacks.saved.checkpoints import Checkpoint
from sim.support.plain import entries
from sim.support.waiting import poll

_RECORD = TypeAdapter(RecordedContents)
_LOGIN_TIMEOUT_S = 90.0


@dataclass(frozen=True, slots=True)
class Memory:
    """What the servers have answered before anything stops. The mappings of texts say by workload why."""

    recordable: dict[str, Server] = field(default_factory=dict)
    only_in_memory: dict[str, str] = field(default_factory=dict)
    """Their files would have none of their data, even after a shutdown."""
    saved_at_shutdown: dict[str, str] = field(default_factory=dict)
    """Their files have all their data only after a shutdown."""
    unrecorded: dict[str, str] = field(default_factory=dict)
    """A part of their data is in no file, and in no record."""
    silent: list[RigError] = field(default_factory=list)
    """One for each that has its data in memory and has not answered, although it should have."""


def ask_servers(data: ServerData, servers: Mapping[str, Server], notes: list[str]) -> Memory:
    memory = Memory()

    def ask(part: OwnData) -> None:
        if what := part.unrecordable():
            memory.unrecorded[str(servers[part.name].workload.id)] = what

    failures = data.record(_empty_record("asked"), ask, servers)
    for name, server in servers.items():
        kind, workload_id = data_of(server.store), str(server.workload.id)
        if kind is None or not kind.has_unsaved:
            continue
        if name not in failures:
            memory.recordable[name] = server
        elif not kind.lives_in_memory:
            notes.append(f"Of {name}, only the files are saved, and no table in memory: {failures[name].what}")
        elif server.durability.lost_in_crash:
            where = memory.only_in_memory if server.durability.lost_with_pod else memory.saved_at_shutdown
            where[workload_id] = f"its keys could not be read: {failures[name].what}"
            if isinstance(failures[name], Unreachable) and not server.obstacle:
                what = f"The keys of {name} could not be saved. Nothing was stopped."
                memory.silent.append(RigError(what, evidence=str(failures[name]), next_step="sim status"))
    return memory


def record_memory(
    data: ServerData, checkpoint: Checkpoint, servers: Mapping[str, Server], fence: Fence, *, is_shut_down: bool
) -> None:
    """Adds it to the checkpoint. Raises RigError."""
    unsaved = _unsaved(checkpoint)
    record = methodcaller("record_unsaved", is_shut_down=is_shut_down)
    for name, error in replace(data, own_ports=fence.own_ports).record(unsaved, record, servers).items():
        raise RigError(f"What {name} has in memory could not be saved.", evidence=str(error), next_step="sim status")
    checkpoint.unsaved = _RECORD.dump_python(unsaved, mode="json")


def servers_to_restore(data: ServerData, checkpoint: Checkpoint, emptied: Collection[str] = ()) -> dict[str, Server]:
    """Returns those that need more than their files. An empty Redis does, too: its files may have older keys."""
    recorded, servers = _unsaved(checkpoint).own_servers, {}
    for name, server in data.servers():
        kind = data_of(server.store)
        if kind is None or name not in recorded or str(server.workload.id) in emptied:
            continue
        if kind.lives_in_memory or recorded[name].databases or recorded[name].other:
            servers[name] = server
    return servers


def restore_memory(data: ServerData, checkpoint: Checkpoint, servers: Mapping[str, Server], fence: Fence) -> None:
    """Waits until each of them answers. Raises SimError."""
    fenced = replace(data, own_ports=fence.own_ports)

    def restore(name: str) -> bool:
        fenced.part(name, servers[name], _unsaved(checkpoint)).restore_unsaved()
        return True

    for name in servers:
        poll(partial(restore, name), SystemClock(), deadline_s=_LOGIN_TIMEOUT_S, retry=SimError)


def lost_in_a_reboot(workloads: Workloads) -> Iterator[str]:
    """Says by workload what it has had in memory alone, as far as the manifests show."""
    signs = data_in_memory(workloads)
    for name, workload in workloads.by_name.items():
        if sign := signs.get(str(workload.id)):
            yield f"{name} has started empty: {sign}"
        elif not workload.runs_to_completion and (sign := sign_of_unknown_server(workloads, workload)):
            yield f"{name} has lost what it had in no file, if anything: {sign}"
        for server in workloads.servers_in(workload):
            kind = data_of(server.store)
            if kind and kind.lives_in_memory and (setting := server.durability.lost_in_crash):
                yield f"{name} has lost the keys that it had not saved: {setting.why}"
            elif kind and kind.lost_with_memory:
                yield f"{name} has lost {kind.lost_with_memory}, if it had any"
        for volume in entries(workload.spec.get("volumes")):
            if at(volume, "emptyDir", "medium") == "Memory":
                yield f"{name} has lost the files of {at(volume, 'name')}, an emptyDir in memory"


def _empty_record(rows: str) -> RecordedContents:
    return RecordedContents({}, None, None, other={ROWS: rows})


def _unsaved(checkpoint: Checkpoint) -> RecordedContents:
    unsaved = _RECORD.validate_python(checkpoint.unsaved) if checkpoint.unsaved else _empty_record("")
    unsaved.other[ROWS] = checkpoint.id
    return unsaved
