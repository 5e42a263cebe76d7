"""A pod's volumes. Those that it writes are the engine's; the others are folders in the cluster's private folder."""

from __future__ import annotations

import shutil
import time
from collections.abc import Mapping
from pathlib import Path, PurePosixPath

from sim.backends.containers import labels
from sim.backends.kubernetes import naming
from sim.backends.kubernetes.node import projection
from sim.backends.kubernetes.node.commands import run_command
from sim.backends.kubernetes.node.container_options import pod_labels
from sim.backends.kubernetes.node.environment import expanded
from sim.backends.kubernetes.node.pod_spec import CannotStartError, all_containers, quantity, uid_of
from sim.backends.kubernetes.node.shared import Shared
from sim.backends.kubernetes.node.storage import PERSISTENT_VOLUME, engine_volume_name
from sim.backends.kubernetes.resources import CLAIMS, VOLUMES, Object, Resource, name_of, namespace_of
from sim.errors import RigError

_ACCOUNTS = Resource("v1", "serviceaccounts", "ServiceAccount")
_IN_PAUSE = "/volumes"
_TOKEN_USED_FOR = 0.8
_SCRIPT_TIMEOUT_S = 120.0
_RESOLV_CONF = "/etc/resolv.conf"
# Arguments: the fsGroup or nothing, then the volumes. As with fsGroupChangePolicy: OnRootMismatch.
_OPEN_VOLUMES = """group=$1; shift
for volume; do
  if [ -n "$group" ] && [ "$(stat -c %g:%a "$volume")" != "$group:2777" ]; then
    chgrp -hR "$group" "$volume"; chmod -R g+rwX "$volume"; find "$volume" -type d -exec /bin/busybox chmod g+s {} +
  fi
  chmod a+rwx "$volume"
done"""
# Arguments: the volume, then the parts of the subPath. The engine would follow a link on the machine itself.
_MAKE_SUB_PATH = """path=$1; shift
for part; do
  path=$path/$part
  if [ -L "$path" ]; then echo "it leads through a symbolic link"; exit 1; fi
  [ -e "$path" ] || { mkdir "$path"; chmod a+rwx "$path"; }
done"""


def pods_folder(shared: Shared) -> Path:
    return shared.context.cluster.folder / "pods"


def remove_volumes(shared: Shared, pod_uid: str) -> None:
    """All but those of claims."""
    for volume in shared.engine.volumes(f"{naming.POD_UID}={pod_uid}"):
        shared.engine.remove_volume(volume["Name"])
    shutil.rmtree(pods_folder(shared) / pod_uid, ignore_errors=True)


class PodVolumes:
    """Methods raise CannotStartError, with the reason of the Event, while the pod has to wait."""

    def __init__(self, shared: Shared, pod: Object) -> None:
        self._shared = shared
        self._folder = pods_folder(shared) / uid_of(pod)
        self._written: dict[str, projection.Files] = {}
        self._tokens: dict[str, tuple[str, float]] = {}
        self._in_engine: dict[str, tuple[str, str]] = {}
        """The pod's name of a volume → the engine's name, and the path on its machine."""

    def refresh(self, pod: Object) -> None:
        """Writes the files of Secrets, ConfigMaps and the like where they have changed."""
        failure = None
        for volume in _used(pod):
            if any(kind in volume for kind in projection.KINDS):
                try:
                    self._project(pod, volume)
                except CannotStartError as error:
                    failure = failure or _failed_mount(volume["name"], error.what)
        if failure is not None:
            raise failure

    def attach(self, pod: Object) -> list[Object]:
        """Creates the engine's volumes and reserves the claims. Returns the mounts of the pause container."""
        shared, cluster = self._shared, self._shared.context.cluster
        volumes = [volume for volume in _used(pod) if not any(kind in volume for kind in projection.KINDS)]
        bound = {one["name"]: self._bound(pod, one) for one in volumes if not {"emptyDir", "hostPath"} & one.keys()}
        exclusive = {
            engine_volume_name(cluster.id, volume): name_of(volume)
            for volume in bound.values()
            if not {"ReadWriteMany", "ReadOnlyMany"}.intersection(volume["spec"]["accessModes"])
        }
        shared.attachments.attach(uid_of(pod), pod["spec"]["nodeName"], exclusive)
        for volume in volumes:
            if persistent := bound.get(volume["name"]):
                name = engine_volume_name(cluster.id, persistent)
                owner = cluster.labels() | {PERSISTENT_VOLUME: uid_of(persistent)}
            else:
                name = labels.volume_name(cluster.id, f"{naming.pod_key(pod)}_{volume['name']}")
                owner = pod_labels(cluster, pod)
            self._in_engine[volume["name"]] = (name, shared.engine.create_volume(name, owner, _driver_options(volume)))
        return [_volume_mount(name, f"{_IN_PAUSE}/{key}") for key, (name, _) in self._in_engine.items()]

    def open(self, pod: Object, pause_id: str) -> None:
        """Lets the pod's users write to the engine's volumes, which begin as root's alone."""
        if self._in_engine:
            group = str(_fs_group(pod) if _fs_group(pod) is not None else "")
            paths = [f"{_IN_PAUSE}/{name}" for name in self._in_engine]
            self._script(pause_id, ", ".join(self._in_engine), _OPEN_VOLUMES, group, *paths)

    def mounts(self, pod: Object, container: Object, variables: Mapping[str, str], pause_id: str) -> list[Object]:
        if container.get("volumeDevices"):
            raise CannotStartError("this node has no block devices for volumeDevices")
        mounts = [self._mount(pod, mount, variables, pause_id) for mount in container.get("volumeMounts", ())]
        if not any(mount["Target"] == _RESOLV_CONF for mount in mounts):
            self._folder.mkdir(exist_ok=True)
            path = self._folder / "resolv.conf"
            if not path.exists():
                path.write_text(self._shared.networking.resolv_conf(pod))
                path.chmod(0o644)
            mounts.append(_bind_mount(str(path), _RESOLV_CONF, read_only=True))
        return mounts

    def _mount(self, pod: Object, mount: Object, variables: Mapping[str, str], pause_id: str) -> Object:
        name, target = mount["name"], str(PurePosixPath("/", mount["mountPath"]))
        sub_path = PurePosixPath(mount.get("subPath") or expanded(mount.get("subPathExpr", ""), variables))
        if sub_path.is_absolute() or ".." in sub_path.parts:
            raise CannotStartError(f'subPath "{sub_path}" must stay inside volume "{name}"')
        if name not in self._in_engine:
            folder = self._folder / "volumes" / name
            source = folder / projection.CURRENT / sub_path if sub_path.parts else folder
            if not source.exists():
                source.mkdir(parents=True)  # as a kubelet does for a key that is not there
            return _bind_mount(str(source.resolve()), target, read_only=True)
        volume = next(volume for volume in pod["spec"]["volumes"] if volume["name"] == name)
        read_only = mount.get("readOnly", False) or volume.get("persistentVolumeClaim", {}).get("readOnly", False)
        engine_name, path = self._in_engine[name]
        if not sub_path.parts:
            return _volume_mount(engine_name, target) | {"ReadOnly": read_only}
        self._script(pause_id, f"{name}/{sub_path}", _MAKE_SUB_PATH, f"{_IN_PAUSE}/{name}", *sub_path.parts)
        return _bind_mount(f"{path}/{sub_path}", target, read_only=read_only)

    def _script(self, pause_id: str, volume: str, script: str, *arguments: str) -> None:
        argv = ["/bin/busybox", "sh", "-ec", script, "sh", *arguments]
        try:
            code, output = run_command(self._shared.engine, pause_id, argv, _SCRIPT_TIMEOUT_S, user="0:0")
        except TimeoutError as error:
            raise RigError(f"Volume {volume} was not prepared within {_SCRIPT_TIMEOUT_S:.0f} s.") from error
        if code != 0:
            raise _failed_mount(volume, output)

    def _project(self, pod: Object, volume: Object) -> None:
        name = volume["name"]
        files = projection.projected_files(pod, volume, self._shared.lookup(pod), lambda one: self._token(pod, one))
        if files != self._written.get(name):
            projection.write_files(self._folder / "volumes" / name, files, _fs_group(pod), _mount_points(pod, name))
            self._written[name] = files

    def _token(self, pod: Object, source: Object) -> str:
        key, lifetime_s = repr(source), source.get("expirationSeconds", 3600)
        if key not in self._tokens or time.time() > self._tokens[key][1]:
            request = {
                "audiences": [source["audience"]] if source.get("audience") else [],
                "expirationSeconds": lifetime_s,
                "boundObjectRef": {"apiVersion": "v1", "kind": "Pod", "name": name_of(pod), "uid": uid_of(pod)},
            }
            path = _ACCOUNTS.path(namespace_of(pod), pod["spec"].get("serviceAccountName", "default"), "token")
            token = self._shared.context.api.request("POST", path, {"spec": request}).json()["status"]["token"]
            self._tokens[key] = (token, time.time() + lifetime_s * _TOKEN_USED_FOR)
        return self._tokens[key][0]

    def _bound(self, pod: Object, volume: Object) -> Object:
        """The PersistentVolume of a claim. Whatever its source says, its data are in a volume of the engine."""
        if "ephemeral" in volume:
            name = f"{name_of(pod)}-{volume['name']}"
        elif "persistentVolumeClaim" in volume:
            name = volume["persistentVolumeClaim"]["claimName"]
        else:
            raise _failed_mount(volume["name"], f"this node has no {', '.join(volume.keys() - {'name'})} volumes")
        cache = self._shared.context.cache
        claim = cache.store(CLAIMS).get(namespace_of(pod), name)
        found = cache.store(VOLUMES).get("", claim["spec"].get("volumeName", "")) if claim else None
        if found is None:
            raise _failed_mount(volume["name"], f'claim "{name}" is not bound')
        return found


def _used(pod: Object) -> list[Object]:
    mounted = {mount["name"] for container in all_containers(pod) for mount in container.get("volumeMounts", ())}
    return [volume for volume in pod["spec"].get("volumes", ()) if volume["name"] in mounted]


def _mount_points(pod: Object, volume: str) -> set[str]:
    """Where whole volumes are mounted inside this one."""
    points = set()
    for container in all_containers(pod):
        whole = [one for one in container.get("volumeMounts", ()) if not {"subPath", "subPathExpr"} & one.keys()]
        for outer in (PurePosixPath(one["mountPath"]) for one in whole if one["name"] == volume):
            inner = [PurePosixPath(one["mountPath"]) for one in whole]
            points |= {
                str(path.relative_to(outer)) for path in inner if outer in path.parents and ".." not in path.parts
            }
    return points


def _fs_group(pod: Object) -> int | None:
    group: int | None = pod["spec"].get("securityContext", {}).get("fsGroup")
    return group


def _driver_options(volume: Object) -> dict[str, str]:
    details = volume.get("emptyDir", {})
    if details.get("medium") != "Memory":
        return {}
    size_bytes = int(quantity(details.get("sizeLimit", "0")))
    return {"type": "tmpfs", "device": "tmpfs", "o": f"size={size_bytes or '50%'}"}


def _volume_mount(name: str, target: str) -> Object:
    # Without NoCopy an empty volume would take the image's files at that path, which Kubernetes never does.
    return {"Type": "volume", "Source": name, "Target": target, "VolumeOptions": {"NoCopy": True}}


def _bind_mount(source: str, target: str, *, read_only: bool) -> Object:
    return {"Type": "bind", "Source": source, "Target": target, "ReadOnly": read_only}


def _failed_mount(volume: str, why: str) -> CannotStartError:
    return CannotStartError(f'MountVolume.SetUp failed for volume "{volume}": {why}', "FailedMount")
