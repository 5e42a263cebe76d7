"""Advice on a volume that fits the server or the application. The audit and the drills share it."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import PurePosixPath

from sim.manifests.audit.scaling_advice import RECREATE, is_updated_by_surge
from sim.manifests.discover.model import Server, Workload
from sim.manifests.discover.scaling import is_declared_cache
from sim.servers.discovered.container import Mount
from sim.servers.stores import OPERANDS
from sim.support.wording import some

DECLARED_CACHE = "It is set up as a cache that may evict any key, so it needs no volume: accept this finding."
DUMP_FIRST = "Today's data is not on that PVC: dump it first, and restore it."
_STARTS_ON_THE_PVC = "The server then sees what that PVC holds, not today's data: dump it first, and restore it."
_STARTS_BESIDE_IT = "The server then sees neither today's data nor files on that PVC: dump it first, and restore it."
_IF_NOT_ROOT = "If it is not root, set the pod's securityContext.fsGroup."
_COPY_FIRST = "Copy today's files out of the pod first."
_IMMUTABLE = "volumeClaimTemplates is immutable: delete the StatefulSet with --cascade=orphan before you apply."
_NEEDS_A_TEMPLATE = frozenset({"Deployment", "ReplicaSet"})


def persistence_fix(server: Server) -> str:
    """How a server whose data directory is on no PVC keeps its data."""
    if is_declared_cache(server):
        return DECLARED_CACHE
    if server.misplaced_volume:
        return _move_mount_fix(server, server.misplaced_volume)
    refused = server.refused_mount
    if refused is None:
        return f"{_other_pvcs(server)} {pvc_fix(server)}".lstrip()
    if refused.mount.persistent:
        return refused.fix
    return f"Remove the mount at {refused.mount.path}. {pvc_fix(server)}"


def pvc_fix(server: Server) -> str:
    """How to give a server a new PVC."""
    workload = server.workload
    if operand := OPERANDS.get(workload.id.kind):
        return f"Request a PVC in spec.{operand.storage_field}. {DUMP_FIRST}"
    if server.is_operated:
        return f"Request a PVC in the storage settings of the {workload.id.kind}. {DUMP_FIRST}"
    where = _mount_path(server)
    if server.data_path_is_guess:
        where += ", if its data is there"
    if workload.id.kind == "StatefulSet":
        return " ".join((f"Mount a volumeClaimTemplate at {where}.", *_needs_on_pvc(server), DUMP_FIRST, _IMMUTABLE))
    if workload.id.kind in _NEEDS_A_TEMPLATE and workload.replicas > 1:
        template = f"Make it a StatefulSet with a headless Service, and mount a volumeClaimTemplate at {where}."
        return " ".join((template, *_needs_on_pvc(server), DUMP_FIRST))
    return _with_strategy(f"Mount a PersistentVolumeClaim at {where}.", server, DUMP_FIRST)


def files_fix(workload: Workload, directories: Sequence[str], *remarks: str, has_database: bool) -> str:
    """How an application keeps the files that it writes to these directories. A command comes after the ``remarks``."""
    where = some(directories)
    has_several_pods = workload.replicas > 1 or workload.traits.is_autoscaled
    on_pvc = (_IF_NOT_ROOT, _COPY_FIRST, *remarks)
    if workload.id.kind == "StatefulSet":
        return " ".join((f"Mount a volumeClaimTemplate at {where}.", *on_pvc, _IMMUTABLE))
    if workload.id.kind == "DaemonSet":
        return " ".join((f"Mount a hostPath volume at {where}.", _COPY_FIRST, *remarks))
    if has_several_pods and not has_database:
        return " ".join((f"Mount a ReadWriteMany PVC at {where}, or keep the files in object storage.", *on_pvc))
    mount = f"Mount a PersistentVolumeClaim at {where}."
    if has_several_pods:
        mount = f"Each of its pods has a database of its own: use a database server, or run one pod. For that: {mount}"
    return " ".join((mount, *on_pvc, *([RECREATE] if is_updated_by_surge(workload) else [])))


def _other_pvcs(server: Server) -> str:
    """Points to the PVCs that it mounts beside its data, and that may or may not have another purpose."""
    paths = [mount.path for mount in server.container.mounts if mount.claim]
    if not paths or server.data_path_is_guess or not server.has_no_persistent_volume:
        return ""
    return f"If a PVC at {some(paths)} is meant for its data, move that mount to {_mount_path(server)}. Otherwise:"


def _move_mount_fix(server: Server, misplaced: Mount) -> str:
    about_data = _STARTS_BESIDE_IT if _needs_a_subdirectory(server) else _STARTS_ON_THE_PVC
    move = f"Move the mount of its PVC from {misplaced.path}: set that mountPath to {_mount_path(server)}."
    return _with_strategy(move, server, about_data)


def subdirectory_fix(server: Server) -> str:
    """How to keep a server's data directory away from the ``lost+found`` of its PVC."""
    return (
        f"If the PVC is new: {_use_a_subdirectory(server)} If it already has data, that would hide it: accept this"
        " finding, or stop the server and move the files into the subdirectory."
    )


def _with_strategy(mount: str, server: Server, about_data: str) -> str:
    steps = [mount, *_needs_on_pvc(server), about_data]
    if is_updated_by_surge(server.workload):
        steps.append(RECREATE)
    return " ".join(steps)


def _needs_on_pvc(server: Server) -> list[str]:
    """What else the server needs to start on a PVC and to find its data there again."""
    steps = []
    if _needs_a_subdirectory(server):
        steps.append(_use_a_subdirectory(server))
    if server.lacks_fs_group:
        steps.append("Set the pod's securityContext.fsGroup, since the server is not root.")
    if server.store.volume_advice:
        steps.append(server.store.volume_advice)
    if setting := server.durability.lost_with_pod:
        steps.append(setting.fix)
    return steps


def _needs_a_subdirectory(server: Server) -> bool:
    must_be_empty = server.store.data_directory(server.container).must_be_empty
    return must_be_empty and _mount_path(server) == server.data_path


def _use_a_subdirectory(server: Server) -> str:
    if variable := server.store.data_directory_variable:
        return f"Set {variable} to {server.data_path}/{variable.lower()}."
    return "Give the mount subPath: data."


def _mount_path(server: Server) -> str:
    """Returns where the PVC belongs.

    Above the data directory where the image expects that, so that the server creates it.
    """
    directory = PurePosixPath(server.data_path)
    if server.data:
        return server.data.path
    image_volume = server.store.data_directory(server.container).image_volume
    if image_volume and directory.is_relative_to(image_volume):
        return image_volume
    is_in_bitnamis_volume = directory.parent.parent == PurePosixPath("/bitnami")
    return str(directory.parent if is_in_bitnamis_volume else directory)
