"""Which of a developer's data a fault, a restart or a change may lose, as far as the manifests tell. Pure."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence

from sim.cluster.resources import Object, name_of, namespace_of
from sim.develop.workloads import Workloads
from sim.faults.table import DRILL_FAULTS
from sim.manifests.discover.connections.dependencies import main_container
from sim.manifests.discover.data_signs import sign_of_unkept_data
from sim.manifests.discover.inventory import discover
from sim.manifests.discover.model import Workload
from sim.manifests.workloads import WORKLOADS
from sim.support.object_id import ObjectId
from sim.support.plain import walk
from sim.verify.cluster.view import controller_of, owner_of
from sim.verify.deployment.adaptations import mapping_at
from sim.verify.drills.data_risks import predicted_risks
from sim.verify.drills.table import DRILLS

Consent = Callable[[Sequence[str]], None]
"""Gets what a change may lose, and raises BadInput unless the user agrees."""
_ON_THE_NETWORK = {"loss", "latency", "bandwidth", "pause", "cpu"} | {
    drill.option for drill in DRILLS if not drill.restarts_targets
}
"""Faults that end no process, unless a liveness probe fails."""
_OF_THE_CONTROLLER = frozenset(
    {
        "replicas",
        "strategy",
        "minReadySeconds",
        "progressDeadlineSeconds",
        "revisionHistoryLimit",
        "persistentVolumeClaimRetentionPolicy",
    }
)
"""Fields of a workload whose change replaces no pod. A new ``updateStrategy`` may release an earlier change."""
_COUNTS = frozenset({"replicas", "instances", "size", "members", "count", "shards", "numberOfInstances"})
_REPLACING_PODS = {"failover"} | {
    drill.option for drill in DRILLS if drill.facts.replaces_pod and drill.option in DRILL_FAULTS
}


def may_end_containers(fault: str, workload: Workload) -> bool:
    return fault not in _ON_THE_NETWORK or bool(main_container(workload).spec.get("livenessProbe"))


def replaces_pods(fault: str) -> bool:
    return fault in _REPLACING_PODS


def risks_of_fault(workloads: Workloads, fault: str, hit: Iterable[Workload]) -> Iterator[str]:
    for workload in hit:
        if fault == "power-loss":
            yield f"{workloads.names[workload.id]}: it loses what it has not synced"
        elif may_end_containers(fault, workload):
            yield from _risks(workloads, workload, replaced=replaces_pods(fault))


def risks_of_change(workloads: Workloads, old: Mapping[str, Object], new: Mapping[ObjectId, Object]) -> Iterator[str]:
    """``old`` and ``new`` are the objects as they are applied. The PVCs of a workload that is removed stay."""
    for name, workload in workloads.by_name.items():
        object_id = workload.created_for or workload.id
        before, after = old.get(str(object_id)), new.get(object_id)
        if before is None or workload.runs_to_completion or not _ends_pods(before, after):
            continue
        has_data = workloads.servers_in(workload) or any(mount.persistent for mount in main_container(workload).mounts)
        if has_data and after and not _storage_of(object_id, before) <= _storage_of(object_id, after):
            yield f"{name}: its volumes, its data directory or its host name change"
        if has_data and after and workload.created_for and (field := _lowered_count(before, after)):
            yield f"{name}: {field} is lowered, and its operator may delete the PVCs of the pods that it removes"
        yield from _risks(workloads, workload, replaced=True)


def pods_ended_by_change(
    workloads: Workloads, old: Mapping[str, Object], new: Mapping[ObjectId, Object], pods: Iterable[Object]
) -> Iterator[Object]:
    """Yields the live pods that the change may replace or remove."""
    sources = {(namespace_of(body) or "default", body["kind"], name_of(body)): name for name, body in old.items()}
    for workload in workloads.inventory.workloads:
        sources[workload.namespace, *controller_of(workload)] = str(workload.created_for or workload.id)
    wanted = {str(object_id): body for object_id, body in new.items()}
    for pod in pods:
        source = sources.get((namespace_of(pod), *owner_of(pod)), "")
        before, after = old.get(source), wanted.get(source)
        if before and _ends_pods(before, after) and not _outlasts_scaling(pod, before, after):
            yield pod


def _ends_pods(before: Object, after: Object | None) -> bool:
    return after is None or _changes_pods(before, after) or _replicas(after) < _replicas(before)


def _changes_pods(before: Object, after: Object) -> bool:
    """What an operator makes of a field is not known, so each of a custom resource counts."""
    old, new = mapping_at(before, "spec"), mapping_at(after, "spec")
    harmless = _OF_THE_CONTROLLER if before["kind"] in WORKLOADS else ()
    return any(old.get(field) != new.get(field) for field in {*old, *new} if field not in harmless)


def _outlasts_scaling(pod: Object, before: Object, after: Object | None) -> bool:
    """A StatefulSet removes its last pods. Any other controller chooses by itself."""
    if after is None or before["kind"] != "StatefulSet" or _changes_pods(before, after):
        return False
    first = mapping_at(after, "spec", "ordinals").get("start", 0)
    return name_of(pod) in {f"{name_of(after)}-{first + number}" for number in range(_replicas(after))}


def _lowered_count(before: Object, after: Object) -> str:
    """Returns the field of a custom resource that now asks for fewer pods, if there is one."""
    new = dict(walk(after))
    for path, count in walk(before):
        lowered = new.get(path)
        if path and path[-1] in _COUNTS and isinstance(count, int) and isinstance(lowered, int) and lowered < count:
            return ".".join(map(str, path))
    return ""


def _replicas(body: Object) -> int:
    replicas = mapping_at(body, "spec").get("replicas")
    return replicas if isinstance(replicas, int) else 1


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


def _is_application(workloads: Workloads, workload: Workload) -> bool:
    is_real = workloads.provided[workload.id].get(main_container(workload).name) is not None
    return is_real and not workloads.main_server(workload)
