"""Which of a developer's data a fault, a restart or a change may lose, as far as the manifests tell. Pure."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence

from sim.actions.faults.table import DRILL_FAULTS
from sim.backends.kubernetes.resources import Object
from sim.manifest_stack.workloads import Workloads
from sim.manifests.discover.connections.dependencies import main_container
from sim.manifests.discover.data_signs import sign_of_unkept_data
from sim.manifests.discover.inventory import discover
from sim.manifests.discover.model import Workload
from sim.topology.object_id import ObjectId
from sim.verify.drills.data_risks import TEMPORARY, predicted_risks
from sim.verify.drills.table import DRILLS

Consent = Callable[[Sequence[str]], None]
"""Gets what a change may lose, and raises BadInput unless the user agrees."""
_ON_THE_NETWORK = {"loss", "latency", "bandwidth", "pause", "cpu"} | {
    drill.option for drill in DRILLS if not drill.restarts_targets
}
"""Faults that end no process, unless a liveness probe fails."""
_SCRATCH_PATH = re.compile(r"\b(?:te?mp|cache|run|logs?|shm)\b")
_REPLACING_PODS = {"failover"} | {
    drill.option for drill in DRILLS if drill.facts.replaces_pod and drill.option in DRILL_FAULTS
}


def risks_of_fault(workloads: Workloads, fault: str, hit: Iterable[Workload]) -> Iterator[str]:
    for workload in hit:
        if fault == "power-loss":
            yield f"{workloads.names[workload.id]}: it loses what it has not synced"
        elif fault not in _ON_THE_NETWORK or main_container(workload).spec.get("livenessProbe"):
            yield from _risks(workloads, workload, replaced=fault in _REPLACING_PODS)
            if fault in _REPLACING_PODS:
                yield from _temporary_volumes(workloads, workload)


def risks_of_change(workloads: Workloads, old: Mapping[str, Object], new: Mapping[ObjectId, Object]) -> Iterator[str]:
    """``old`` and ``new`` are the objects as they are applied."""
    for name, workload in workloads.by_name.items():
        object_id = workload.created_for or workload.id
        before, after = old.get(str(object_id)), new.get(object_id)
        if before is None or workload.runs_to_completion or (after and before.get("spec") == after.get("spec")):
            continue
        has_data = workloads.servers_in(workload) or any(mount.persistent for mount in main_container(workload).mounts)
        if has_data and after is None:
            yield f"{name}: the manifests no longer have it"
        elif has_data and after and not _storage_of(object_id, before) <= _storage_of(object_id, after):
            yield f"{name}: its volumes, its data directory or its host name change"
        yield from _risks(workloads, workload, replaced=True)


def _storage_of(object_id: ObjectId, body: Object) -> set[object]:
    alone = discover({object_id: body})
    mounts = (mount for each in alone.workloads for container in each.containers for mount in container.mounts)
    return {
        *((mount.path, mount.claim, mount.sub_path) for mount in mounts if mount.persistent),
        *((server.data_path, str(server.workload.spec.get("hostname"))) for server in alone.servers),
    }


def _risks(workloads: Workloads, workload: Workload, *, replaced: bool) -> Iterator[str]:
    reasons = [
        risk.why for server in workloads.servers_in(workload) for risk in predicted_risks(server, replaced=replaced)
    ]
    if _is_application(workloads, workload) and (sign := sign_of_unkept_data(main_container(workload))):
        reasons.append(f"it may have data on no persistent volume: {sign}")
    yield from (f"{workloads.names[workload.id]}: {reason}" for reason in reasons)


def _temporary_volumes(workloads: Workloads, workload: Workload) -> Iterator[str]:
    """No reason to ask before an edit: an application is written to lose these with each release."""
    for mount in main_container(workload).mounts if _is_application(workloads, workload) else ():
        if mount.kind in TEMPORARY and not _SCRATCH_PATH.search(mount.path):
            yield f"{workloads.names[workload.id]}: {mount.path} is on the {mount.kind} volume {mount.volume}"


def _is_application(workloads: Workloads, workload: Workload) -> bool:
    is_real = workloads.provided[workload.id].get(main_container(workload).name) is not None
    return is_real and not workloads.main_server(workload)
