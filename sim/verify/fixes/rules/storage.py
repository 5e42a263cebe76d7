"""A PVC for a server's data."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from sim.manifests.discover.model import Server
from sim.servers.container import Mount
from sim.servers.corrections import Concern
from sim.servers.store import Pod
from sim.verify.fixes.change import OWN_NAME, Change, Edit, Finding, NoPatchError, Verb, listed_at, value_at
from sim.verify.fixes.rules.settings import corrected

_SIZE = "10Gi"
_BITNAMI_GROUP = 1001
_STARTS_EMPTY = "The server starts on an empty volume: dump its data before you deploy, and restore it afterwards."
_RENAMED = "The server starts empty once more, under its new name."
_COSTS = {
    "Deployment": "Each update stops the old pod before it starts the new one.",
    "StatefulSet": "volumeClaimTemplates is immutable: delete the StatefulSet first.",
}


def keep_data(found: Finding) -> Change:
    server = found.server
    if server.durability.is_cache:
        raise NoPatchError(f"If {server.store.title} is only a cache, accept this finding. {found.result.mend}")
    if not server.has_no_persistent_volume:
        if server.durability.lost_in_crash is None:
            return _keep_host_name(found, server)
        return corrected(found, server, Concern.CRASH, "keep its writes in a crash")
    kind, pods = found.known.kind, server.workload.replicas
    if kind not in _COSTS or (kind == "Deployment" and pods > 1):
        raise NoPatchError(f"Make it a StatefulSet with a volumeClaimTemplate that is mounted at {server.data_path}.")
    if server.data_path_is_guess:
        raise NoPatchError(f"Mount a PVC at its data directory. sim is not sure that this is {server.data_path}.")
    beside = server.misplaced_volume
    edits = [*(_moved(found, server, beside) if beside else _volume(found, server)), *_around_it(found, server)]
    if server.durability.lost_in_crash and server.durability.lost_in_crash.is_certain:
        edits += corrected(found, server, Concern.CRASH, "").edits
    if beside:
        return Change(f"Mount the PVC of {server.store.title} at its data directory", tuple(edits), _STARTS_EMPTY)
    return Change(f"Keep the data of {server.store.title} on a PVC", tuple(edits), f"{_STARTS_EMPTY} {_COSTS[kind]}")


def _keep_host_name(found: Finding, server: Server) -> Change:
    """Its data is on a volume, but under a name that the next pod does not have."""
    lost = server.durability.lost_with_pod
    edits = tuple(_host_name(found, server))
    if not (edits and lost and lost.is_certain) or server.workload.replicas > 1:
        raise NoPatchError(found.result.mend)
    return Change(f"Give {server.store.title} a fixed hostname", edits, _RENAMED)


def _moved(found: Finding, server: Server, mount: Mount) -> Iterator[Edit]:
    container = server.container
    path = (*container.path, "volumeMounts", container.mounts.index(mount))
    if server.store.data_directory(container).must_be_empty and not mount.sub_path:
        yield found.set((*path, "subPath"), "data")
    yield found.set((*path, "mountPath"), server.data_path)


def _volume(found: Finding, server: Server) -> Iterator[Edit]:
    known, volumes = found.known, (*server.workload.path, "volumes")
    listed = listed_at(found.data, volumes)
    path, old = next((each for each in listed if server.data and each[1].get("name") == server.data.volume), ((), {}))
    if server.data and (server.data.kind != "emptyDir" or value_at(old, ("emptyDir", "medium"))):
        raise NoPatchError(f"If its data must persist, replace the volume {server.data.volume} with a PVC.")
    taken = {each.get("name") for _, each in listed} | {each.volume for each in server.container.mounts}
    name = server.data.volume if server.data else "server-data" if "data" in taken else "data"
    size = value_at(old, ("emptyDir", "sizeLimit")) or _SIZE
    claim = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": size}}}
    yield from _mount(found, server, name)
    if known.kind == "StatefulSet":
        if path:
            yield Edit(known, Verb.REMOVE, path if len(listed) > 1 else volumes)
        yield Edit(known, Verb.APPEND, ("spec", "volumeClaimTemplates"), [{"metadata": {"name": name}, "spec": claim}])
        return
    claims = {each.name for each, _ in found.inventory.of("PersistentVolumeClaim")}
    pvc = f"{OWN_NAME}-{name}-pvc" if f"{known.name}-data" in claims else f"{OWN_NAME}-data"
    if path:
        yield found.set((*path, "persistentVolumeClaim"), {"claimName": pvc})
        yield from [Edit(known, Verb.REMOVE, (*path, "emptyDir"))] * ("emptyDir" in old)
    else:
        yield Edit(known, Verb.APPEND, volumes, [{"name": name, "persistentVolumeClaim": {"claimName": pvc}}])
    head = {"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": pvc}}
    yield Edit(known, Verb.ADD_OBJECT, (), head | {"spec": claim})
    yield from found.turn_into(("spec", "strategy"), {"type": "Recreate"})


def _mount(found: Finding, server: Server, volume: str) -> Iterator[Edit]:
    """Some servers refuse a directory with ``lost+found``, which a new disk has."""
    container, data = server.container, server.data
    below: dict[str, Any] = {"subPath": "data"} if server.store.data_directory(container).must_be_empty else {}
    if data is None:
        mount = {"name": volume, "mountPath": server.data_path, **below}
        yield Edit(found.known, Verb.APPEND, (*container.path, "volumeMounts"), [mount])
    elif below and data.path == server.data_path and not data.sub_path:
        for each in server.workload.containers:  # all go on seeing the same files
            for path, mount in listed_at(found.data, (*each.path, "volumeMounts")):
                if mount.get("name") == volume:
                    yield found.set((*path, "subPath"), f"data/{mount.get('subPath') or ''}".rstrip("/"))


def _around_it(found: Finding, server: Server) -> Iterator[Edit]:
    """Anybody may write to an emptyDir, but only root to a new disk. And data may be kept under the host's name."""
    pod, container = server.workload, server.container
    users = (value_at(each, ("securityContext", "runAsUser")) for each in (container.spec, pod.spec))
    group = next(filter(None, users), _BITNAMI_GROUP if container.is_bitnami else None)
    if group and value_at(pod.spec, ("securityContext", "fsGroup")) is None:
        yield found.set((*pod.path, "securityContext", "fsGroup"), group)
    yield from _host_name(found, server)


def _host_name(found: Finding, server: Server) -> Iterator[Edit]:
    pod, container = server.workload, server.container
    named, unnamed = (
        server.store.durability(container, Pod(has_volume=True, keeps_hostname=each)) for each in (True, False)
    )
    if named != unnamed and found.known.kind == "Deployment" and not pod.spec.get("hostname"):
        yield found.set((*pod.path, "hostname"), OWN_NAME)
