"""How a drill could cost a server its data: as its manifests predict, and as its running pod has shown. Pure.

``replaced`` says that the pod is shut down and a new one is created. Otherwise the server crashes and restarts.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace
from pathlib import PurePosixPath

from sim.cluster.resources import name_of
from sim.errors import SimError
from sim.manifests.discover.model import Server
from sim.manifests.discover.servers import keeps_hostname
from sim.servers.discovered.container import Mount
from sim.servers.discovered.persistence import Risk
from sim.verify.events.drill_facts import Loss, Reason
from sim.verify.observers.servers.persistence import PersistenceAnswer, ServerPod

TEMPORARY = ("emptyDir", "ephemeral")
_OF_ONE_NODE_OR_POD = frozenset({"hostPath", "csi"})
"""Volumes that outlast a container, but that a new pod may not get again."""
_OF_SETTINGS = frozenset({"configMap", "secret", "projected", "downwardAPI"})
_VOLUME_MOUNTS = ("volumeMounts",)


def predicted_risks(server: Server, *, replaced: bool) -> Iterator[Reason]:
    """All that its spec and its manifests suggest, whether certain or not."""
    if risk := _predicted_risk_of_volumes(server, replaced=replaced):
        yield risk
    if risk := _predicted_risk_of_settings(server, replaced=replaced):
        yield risk


def settled_risks(server: Server, *, replaced: bool) -> Iterator[Reason]:
    """The predicted risks that follow from the pod's own spec, so that the server is not expected to refute them."""
    values = (*server.container.files.values(), *server.container.variables.values())
    uses_a_config_map = any(value.source and value.source.kind == "ConfigMap" for value in values)
    if uses_a_config_map or server.container.starts_through_a_shell:  # the cluster's ConfigMap may be another
        return
    if not server.data_path_is_guess and (risk := _predicted_risk_of_volumes(server, replaced=replaced)):
        yield risk
    if (risk := _predicted_risk_of_settings(server, replaced=replaced)) and risk.loss:
        yield risk


def unasked_risk(server: Server, why: str, evidence: str = "") -> Reason:
    because = f"sim could not ask {server.store.title} whether its data would survive: {why.removesuffix('.')}"
    return Reason(because, unless_disposable=True, evidence=evidence)


def observed_risks(
    server_pod: ServerPod, answer: PersistenceAnswer | SimError | None, *, replaced: bool
) -> list[Reason]:
    """The risks that the server's answer leaves. None is the answer of a pod that started after the question."""
    server = server_pod.server
    if isinstance(answer, PersistenceAnswer):
        evidence = f"{name_of(server_pod.pod)} runs with {answer.persistence.settings}"
        return [replace(risk, evidence=evidence) for risk in _risks_in(answer, server_pod, replaced=replaced)]
    if answer is None:
        unasked = unasked_risk(server, "one of its pods has only just started")
    else:
        unasked = unasked_risk(server, answer.what, f"{name_of(server_pod.pod)}: {answer.evidence or answer.what}")
    return [unasked, *predicted_risks(server, replaced=replaced)]


def _risks_in(answer: PersistenceAnswer, server_pod: ServerPod, *, replaced: bool) -> Iterator[Reason]:
    server, persistence = server_pod.server, answer.persistence
    is_cache = server.store.often_a_cache and persistence.in_crash is not None
    for directory in persistence.directories:
        if risk := _risk_of_directory(directory, server_pod, answer, replaced=replaced):
            yield _reason_for(server, risk, is_cache=is_cache, field=_VOLUME_MOUNTS)
    if risk := persistence.with_pod if replaced else persistence.in_crash:
        yield _reason_for(server, risk, is_cache=is_cache)
    inner_mounts = _doubts_of_inner_mounts(server_pod, answer, replaced=replaced)
    for doubt in (*inner_mounts, *_doubts_of_file_system(server.store.title, answer)):
        yield Reason(doubt, unless_disposable=True)


def _reason_for(server: Server, risk: Risk, *, is_cache: bool, field: tuple[str, ...] = ()) -> Reason:
    """A reason to skip the server that ``--disposable`` lifts. Only a risk with a fix is a certain loss."""
    if not risk.fix:
        return Reason(risk.why, unless_disposable=True)
    loss = Loss(server.container.name, risk.fix, is_cache=is_cache or risk.is_by_design, field=field)
    return Reason(risk.why, unless_disposable=True, loss=loss)


def _risk_of_directory(
    directory: str, server_pod: ServerPod, answer: PersistenceAnswer, *, replaced: bool
) -> Risk | None:
    """Whether the mount that holds one of the server's directories outlasts the drill."""
    server = server_pod.server
    is_main = directory == answer.persistence.directories[0]
    subject = f"{'the' if is_main else 'a'} data directory of {server.store.title}, {directory},"
    mounts = _mounts_of(server_pod, answer)
    mount = _mount_over(_real_path(directory, answer), mounts)
    is_certain = is_main and _is_certainly_off_pvcs(server_pod, answer)  # another one may hold nothing of value
    fix = f"Keep {directory} on a PersistentVolumeClaim." if is_certain else ""

    if mount is None or not mount.volume:
        return Risk(f"{subject} is on no volume", fix)
    if answer.file_system is None and is_main and _may_be_hidden(mount, directory, server):
        return Risk(f"{subject} may be on a VOLUME of its image, and sim could not read its mount table")
    return _risk_in_a_new_pod(subject, mount, server, fix) if replaced else None


def _risk_in_a_new_pod(subject: str, mount: Mount, server: Server, fix: str) -> Risk | None:
    """Whether a new pod gets that volume again. ``subject`` names the directory on it."""
    if not mount.persistent:
        return Risk(f"{subject} is on the {mount.kind} volume {mount.volume}", fix)
    if mount.kind in _OF_ONE_NODE_OR_POD:
        return Risk(f"{subject} is on the {mount.kind} volume {mount.volume}")
    if "$(" in mount.sub_path and not keeps_hostname(server.workload):
        return Risk(f"{subject} is below the subPathExpr {mount.sub_path}, which may differ in a new pod")
    return None


def _real_path(path: str, answer: PersistenceAnswer) -> str:
    return answer.file_system.real_paths.get(path, path) if answer.file_system else path


def _mounts_of(server_pod: ServerPod, answer: PersistenceAnswer) -> list[Mount]:
    """The container's mounts. One without a volume is not the pod's: its own layer, or a VOLUME of its image."""
    mounts = [replace(mount, path=_real_path(mount.path, answer)) for mount in server_pod.container.mounts]
    if answer.file_system is not None:
        mount_points = answer.file_system.mount_points
    else:
        image_volume = server_pod.server.store.data_directory(server_pod.container).image_volume
        mount_points = [image_volume] if image_volume and server_pod.server.known_image else []
    of_the_pod = {mount.path for mount in mounts}
    return [*mounts, *(Mount(path, volume="", kind="") for path in mount_points if path not in of_the_pod)]


def _mount_over(path: str, mounts: Sequence[Mount]) -> Mount | None:
    holding = [mount for mount in mounts if PurePosixPath(path).is_relative_to(mount.path)]
    return max(holding, key=lambda mount: len(mount.path), default=None)


def _is_certainly_off_pvcs(server_pod: ServerPod, answer: PersistenceAnswer) -> bool:
    """Whether a directory that seems to be on no PVC really is: a symbolic link could lead to one."""
    has_followed_links = answer.file_system is not None and bool(answer.file_system.real_paths)
    return has_followed_links or not any(mount.persistent for mount in server_pod.container.mounts)


def _may_be_hidden(mount: Mount, directory: str, server: Server) -> bool:
    """Whether an image that sim does not know could have a VOLUME between the mount and the directory."""
    return not server.known_image and mount.path != directory


def _doubts_of_inner_mounts(server_pod: ServerPod, answer: PersistenceAnswer, *, replaced: bool) -> Iterator[str]:
    """The mounts inside the data directory that do not outlast the drill."""
    title = server_pod.server.store.title
    inside = f"{_real_path(answer.persistence.directories[0], answer).rstrip('/')}/"
    for mount in _mounts_of(server_pod, answer):
        if not mount.path.startswith(inside) or mount.kind in _OF_SETTINGS:
            continue
        if not mount.volume:
            yield f"{title} may keep data in {mount.path}, on no volume"
        elif replaced and (not mount.persistent or mount.kind in _OF_ONE_NODE_OR_POD):
            yield f"{title} may keep data in {mount.path}, on the {mount.kind} volume {mount.volume}"


def _doubts_of_file_system(title: str, answer: PersistenceAnswer) -> Iterator[str]:
    if answer.file_system is None:
        return
    directory = answer.persistence.directories[0]
    if directory in answer.file_system.read_only:
        yield f"{title} cannot write to its data directory, {directory}"
    for volume in answer.file_system.updated_volumes:
        yield f"the volume {volume} has changed since {title} started, so a new process would read other settings"


def _predicted_risk_of_volumes(server: Server, *, replaced: bool) -> Reason | None:
    title, data = server.store.title, server.data
    directory = f"the data directory of {title}, {server.data_path},"
    is_certain = server.has_no_persistent_volume and not server.data_path_is_guess
    fix = f"Keep {server.data_path} on a PersistentVolumeClaim." if is_certain else ""
    if data is None:
        return _prediction_for(server, f"{directory} is on no volume", fix=fix, field=_VOLUME_MOUNTS)
    if not replaced:
        return None
    if not data.persistent or data.kind in _OF_ONE_NODE_OR_POD:
        why = f"{directory} is on the {data.kind} volume {data.volume}"
        return _prediction_for(server, why, fix=fix, field=_VOLUME_MOUNTS)
    if mount := _temporary_mount(server):
        return _prediction_for(
            server, f"{title} may keep data in {mount.path}, on the {mount.kind} volume {mount.volume}"
        )
    return None


def _predicted_risk_of_settings(server: Server, *, replaced: bool) -> Reason | None:
    setting = server.durability.lost_with_pod if replaced else server.durability.lost_in_crash
    if setting is None:
        return None
    return _prediction_for(server, setting.why, fix=setting.fix if setting.is_certain else "")


def _prediction_for(server: Server, why: str, *, fix: str = "", field: tuple[str, ...] = ()) -> Reason:
    settings = server.durability
    is_cache = settings.is_cache or (server.store.often_a_cache and settings.lost_in_crash is not None)
    return _reason_for(server, Risk(why, fix), is_cache=is_cache, field=field)


def _temporary_mount(server: Server) -> Mount | None:
    """A temporary mount in its data directory; anywhere, if that is a guess. Others are for sockets or logs."""
    inside = "/" if server.data_path_is_guess else f"{server.data_path}/"
    mounts = (mount for mount in server.container.mounts if mount.path.startswith(inside))
    return next((mount for mount in mounts if mount.kind in TEMPORARY), None)
