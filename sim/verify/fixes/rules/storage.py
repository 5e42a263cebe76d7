"""A PVC for a server's data."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Any

from sim.facts import Use
from sim.manifests.discover.model import Server
from sim.manifests.discover.scaling import is_declared_cache
from sim.servers.discovered.container import FieldPath, Mount, parse_image
from sim.servers.discovered.corrections import Concern
from sim.servers.discovered.store import ServerPod
from sim.verify.fixes.change import OWN_NAME, Change, Edit, Finding, NoPatchError, Verb, listed_at, value_at
from sim.verify.fixes.rules.settings import corrected

_Volume = tuple[FieldPath, dict[str, Any]]
_SIZE = "10Gi"
_BITNAMI_GROUP = 1001
_ANY_GROUP = 1000
"""An fsGroup is added to each process of the pod, so any number suits an image whose user sim does not know."""
_STARTS_EMPTY = "The server starts on an empty volume: dump its data before you deploy, and restore it afterwards."
_STARTS_ON_UNUSED_PVC = (
    "The data that the server has now is in its container, not on that PVC, and is deleted with the old pod: dump it"
    " before you deploy, and restore it afterwards."
)
_RENAMED = (
    "The server starts empty under its new name, without its queues, messages and the accounts that were added later:"
    " export its definitions and let its queues drain before you deploy."
)
_COSTS = {
    "Deployment": "Each update stops the old pod before it starts the new one.",
    "StatefulSet": "volumeClaimTemplates is immutable: delete the StatefulSet first.",
}
_RISK = "the server loses the data that it has now, and may not start on its new volume"


def keep_data(finding: Finding) -> Change:
    """Gives a server what it lacks to keep its data: a PVC, a setting or a fixed hostname."""
    server = finding.server
    title = server.store.title
    use = finding.result.facts.use
    if is_declared_cache(server) or use is Use.CACHE:
        raise NoPatchError(finding.result.fix)
    if server.durability.is_cache and use is not Use.JOB_QUEUE:
        raise NoPatchError(f"If {title} is only a cache, accept this finding. {finding.result.fix}")
    if finding.is_throwaway:
        raise NoPatchError(f"If this environment may lose its data, accept this finding. {finding.result.fix}")
    if server.store.ledger is None or (server.store.image and server.store.image.cannot_run(server.container)):
        raise NoPatchError(
            f"{finding.result.fix} Do the same for any server that holds a part of its state, such as ZooKeeper."
            f" There is no patch, because sim cannot write to {title} to prove one."
        )
    if server.has_no_persistent_volume:
        return _put_on_pvc(finding, server)
    if server.durability.lost_in_crash is None:
        return _keep_host_name(finding, server)
    return corrected(finding, server, Concern.CRASH, "keep its writes in a crash")


def _put_on_pvc(finding: Finding, server: Server) -> Change:
    kind, title = finding.object_id.kind, server.store.title
    if kind not in _COSTS or (kind == "Deployment" and server.workload.replicas > 1):
        raise NoPatchError(f"Make it a StatefulSet with a volumeClaimTemplate that is mounted at {server.data_path}.")
    if server.data_path_is_guess:
        raise NoPatchError(f"Mount a PVC at its data directory. sim is not sure that this is {server.data_path}.")
    if _would_hide_a_pvc(server):
        raise NoPatchError(finding.result.fix)
    misplaced = server.misplaced_volume
    edits = list(_move_mount(finding, server, misplaced) if misplaced else _add_pvc(finding, server))
    edits += _move_below_mount(finding, server)
    edits += _fs_group(finding, server)
    edits += _host_name(finding, server)
    if server.durability.lost_in_crash and server.durability.lost_in_crash.is_certain:
        edits += corrected(finding, server, Concern.CRASH, "").edits
    if misplaced:
        title = f"Mount the PVC of {title} at its data directory"
        return Change(title, tuple(edits), _STARTS_ON_UNUSED_PVC, risk=_RISK, loses_data=True)
    return Change(
        f"Keep the data of {title} on a PVC",
        tuple(edits),
        f"{_STARTS_EMPTY} {_COSTS[kind]}",
        risk=_RISK,
        loses_data=True,
        needs_manual_step=kind == "StatefulSet",
        switched_field="volumeClaimTemplates" if kind == "StatefulSet" else "persistentVolumeClaim",
    )


def _keep_host_name(finding: Finding, server: Server) -> Change:
    """Fixes a server whose data is on a volume, but under a name that the next pod does not have."""
    lost = server.durability.lost_with_pod
    edits = tuple(_host_name(finding, server))
    if not (edits and lost and lost.is_certain) or server.workload.replicas > 1:
        raise NoPatchError(finding.result.fix)
    risk = "the server leaves the data that it has now behind"
    return Change(f"Give {server.store.title} a fixed hostname", edits, _RENAMED, risk=risk, loses_data=True)


def _mount_point(server: Server) -> str:
    """Where its PVC belongs: at its emptyDir, else at the image's volume if that has its data directory, else there."""
    if server.data:
        return server.data.path
    image_volume = server.store.data_directory(server.container).image_volume
    return image_volume if image_volume and server.data_path.startswith(f"{image_volume}/") else server.data_path


def _would_hide_a_pvc(server: Server) -> bool:
    """Whether a PVC is mounted below the mount point. It probably has the data of an earlier version."""
    below = f"{_mount_point(server)}/"
    return any(mount.persistent and mount.path.startswith(below) for mount in server.container.mounts)


def _user_of(server: Server) -> Any:
    """The ``runAsUser`` of its container or its pod; None without one."""
    path = ("securityContext", "runAsUser")
    in_container = value_at(server.container.spec, path)
    return value_at(server.workload.spec, path) if in_container is None else in_container


def _starts_as_root(server: Server) -> bool:
    """Whether it is known to. The official images do, and give the data directory to the server's user."""
    recipe = server.store.image
    repository = parse_image(server.container.image).repository.removeprefix("docker.io/").removeprefix("library/")
    is_official = recipe is not None and repository in recipe.repositories
    return is_official if _user_of(server) is None else _user_of(server) == 0


def _must_move_below_mount(server: Server) -> bool:
    """Whether the mount point cannot be its data directory: that belongs to root, whatever the fsGroup."""
    is_mount_point = _mount_point(server) == server.data_path
    return bool(server.store.data_directory_variable) and is_mount_point and not _starts_as_root(server)


def _needs_sub_path(server: Server) -> bool:
    """Whether its data directory is the mount point, where it would refuse a new disk's ``lost+found``."""
    must_be_empty = server.store.data_directory(server.container).must_be_empty
    return must_be_empty and _mount_point(server) == server.data_path and not _must_move_below_mount(server)


def _move_below_mount(finding: Finding, server: Server) -> Iterator[Edit]:
    """Lets a server that is not root create its data directory itself, so that it owns it."""
    if not _must_move_below_mount(server):
        return
    name = server.store.data_directory_variable
    directory = f"{server.data_path}/{name.lower()}"
    variables_path = (*server.container.path, "env")
    for path, variable in listed_at(finding.data, variables_path):
        if variable.get("name") == name and "value" in variable:
            yield finding.set((*path, "value"), directory)
            return
    if name in server.container.variables or server.container.is_bitnami:
        raise NoPatchError(finding.result.fix)
    yield Edit(finding.object_id, Verb.APPEND, variables_path, [{"name": name, "value": directory}])


def _move_mount(finding: Finding, server: Server, mount: Mount) -> Iterator[Edit]:
    container = server.container
    path = (*container.path, "volumeMounts", container.mounts.index(mount))
    if _needs_sub_path(server) and not mount.sub_path:
        yield finding.set((*path, "subPath"), "data")
    yield finding.set((*path, "mountPath"), _mount_point(server))


def _add_pvc(finding: Finding, server: Server) -> Iterator[Edit]:
    """Mounts a new PVC at the data directory, in place of its emptyDir if it has one."""
    volumes_path = (*server.workload.path, "volumes")
    volumes = listed_at(finding.data, volumes_path)
    old_path, old_volume = _replaced_volume(server, volumes)
    name = _volume_name(server, volumes)
    size = value_at(old_volume, ("emptyDir", "sizeLimit")) or _SIZE
    spec = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": size}}}
    yield from _mount(finding, server, name)

    if finding.object_id.kind == "StatefulSet":
        if old_path:
            yield Edit(finding.object_id, Verb.REMOVE, old_path if len(volumes) > 1 else volumes_path)
        template = {"metadata": {"name": name}, "spec": spec}
        yield Edit(finding.object_id, Verb.APPEND, ("spec", "volumeClaimTemplates"), [template])
        return

    pvc = _pvc_name(finding, name)
    if old_path:
        yield finding.set((*old_path, "persistentVolumeClaim"), {"claimName": pvc})
        if "emptyDir" in old_volume:
            yield Edit(finding.object_id, Verb.REMOVE, (*old_path, "emptyDir"))
    else:
        volume = {"name": name, "persistentVolumeClaim": {"claimName": pvc}}
        yield Edit(finding.object_id, Verb.APPEND, volumes_path, [volume])
    manifest = {"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": pvc}, "spec": spec}
    yield Edit(finding.object_id, Verb.ADD_OBJECT, (), manifest)
    yield from finding.turn_into(("spec", "strategy"), {"type": "Recreate"})


def _replaced_volume(server: Server, volumes: Sequence[_Volume]) -> _Volume:
    """The volume under the data directory; empty without one. Raises NoPatchError unless it is a plain emptyDir."""
    mount = server.data
    if mount is None:
        return (), {}
    named = ((path, volume) for path, volume in volumes if volume.get("name") == mount.volume)
    path, volume = next(named, ((), {}))
    if mount.kind != "emptyDir" or value_at(volume, ("emptyDir", "medium")):
        raise NoPatchError(f"If its data must persist, replace the volume {mount.volume} with a PVC.")
    return path, volume


def _volume_name(server: Server, volumes: Sequence[_Volume]) -> str:
    if server.data:
        return server.data.volume
    taken = {volume.get("name") for _, volume in volumes} | {mount.volume for mount in server.container.mounts}
    return "server-data" if "data" in taken else "data"


def _pvc_name(finding: Finding, volume: str) -> str:
    taken = {pvc.name for pvc, _ in finding.inventory.of("PersistentVolumeClaim")}
    return f"{OWN_NAME}-{volume}-pvc" if f"{finding.object_id.name}-data" in taken else f"{OWN_NAME}-data"


def _mount(finding: Finding, server: Server, volume: str) -> Iterator[Edit]:
    """Mounts the volume at the server's mount point, by a subPath where it needs one."""
    container, data = server.container, server.data
    sub_path: dict[str, Any] = {"subPath": "data"} if _needs_sub_path(server) else {}
    if data is None:
        mount = {"name": volume, "mountPath": _mount_point(server), **sub_path}
        yield Edit(finding.object_id, Verb.APPEND, (*container.path, "volumeMounts"), [mount])
    elif sub_path and not data.sub_path:
        for sibling in server.workload.containers:  # all go on seeing the same files
            for path, mount in listed_at(finding.data, (*sibling.path, "volumeMounts")):
                if mount.get("name") == volume:
                    yield finding.set((*path, "subPath"), f"data/{mount.get('subPath') or ''}".rstrip("/"))


def _fs_group(finding: Finding, server: Server) -> Iterator[Edit]:
    """Sets fsGroup unless the server starts as root. Anybody may write to an emptyDir, but only root to a new disk."""
    pod = server.workload
    if _starts_as_root(server) or value_at(pod.spec, ("securityContext", "fsGroup")) is not None:
        return
    group = _user_of(server) or (_BITNAMI_GROUP if server.container.is_bitnami else _ANY_GROUP)
    yield finding.set((*pod.path, "securityContext", "fsGroup"), group)
    # Otherwise each start opens all files to the group, and RabbitMQ then refuses its own Erlang cookie.
    yield finding.set((*pod.path, "securityContext", "fsGroupChangePolicy"), "OnRootMismatch")


def _host_name(finding: Finding, server: Server) -> Iterator[Edit]:
    """Sets a fixed hostname in a Deployment whose server keeps its data under that name."""
    pod, container = server.workload, server.container
    with_fixed_name = server.store.durability(container, ServerPod(has_volume=True, keeps_hostname=True))
    without = server.store.durability(container, ServerPod(has_volume=True, keeps_hostname=False))
    if with_fixed_name != without and finding.object_id.kind == "Deployment" and not pod.spec.get("hostname"):
        yield finding.set((*pod.path, "hostname"), OWN_NAME)
