"""Reads a running container's mount table and symbolic links, from an ephemeral container without any capability."""

from __future__ import annotations

import json
from collections.abc import Mapping, Sequence
from contextlib import closing
from dataclasses import dataclass
from datetime import datetime

from sim.cluster.api import KubernetesApi
from sim.cluster.inspection.pod_status import container_statuses
from sim.cluster.probing.containers import NOBODY, restricted_context, run_in_pod
from sim.cluster.resources import Object, name_of
from sim.errors import RigError

_MODULES = ("sim.cluster.probing.in_pod.file_system",)
_ANSWER_TIMEOUT_S = 30.0
_START_TIME_PRECISION_S = 1.0


@dataclass(frozen=True, slots=True, kw_only=True)
class FileSystem:
    """What a container's first process sees."""

    mount_points: Sequence[str]
    real_paths: Mapping[str, str]
    """Each path that was asked for, without symbolic links. Empty for a process of root's: sim cannot follow them."""
    read_only: Sequence[str] = ()
    """Those of the paths to which it cannot write."""
    updated_volumes: Sequence[str] = ()
    """The ConfigMap and Secret volumes whose settings or scripts have changed since they were read."""


def read_file_system(api: KubernetesApi, pod: Object, container: str, paths: Sequence[str], image: str) -> FileSystem:
    """Reads a container's mounts and paths. Raises SimError, also where the account may add no ephemeral container."""
    spec = pod["spec"]
    if spec.get("hostPID") or spec.get("shareProcessNamespace"):
        raise RigError(f"The container {container} of {name_of(pod)} shares its processes with others.")
    read_at_s = settings_volumes(pod, container)
    volumes = {name: f"/sim-volumes/{name}" for name in read_at_s}

    def describe_as(user: int, group: int) -> Object:
        settings = {
            "targetContainerName": container,
            "securityContext": restricted_context(user, group),
            "volumeMounts": [{"name": name, "mountPath": path, "readOnly": True} for name, path in volumes.items()],
        }
        return _describe(api, pod, image, settings, {"paths": paths, "volumes": volumes})

    stated = spec.get("securityContext", {}) | _container_named(pod, container).get("securityContext", {})
    answer = describe_as(stated.get("runAsUser") or NOBODY, stated.get("runAsGroup", NOBODY))
    user, group = answer["owner"]
    if not answer["real_paths"] and user != 0:  # an image or its entrypoint has chosen the user
        answer = describe_as(user, group)
    return FileSystem(
        mount_points=answer["mount_points"],
        real_paths=answer["real_paths"],
        read_only=answer["read_only"],
        updated_volumes=[
            name for name in volumes if answer["updated_s"][name] > read_at_s[name] + _START_TIME_PRECISION_S
        ],
    )


def settings_volumes(pod: Object, container: str) -> dict[str, float]:
    """Each ConfigMap or Secret volume of the container or an init container → when the first of them started."""
    spec = pod["spec"]
    of_settings = {volume["name"] for volume in spec.get("volumes", ()) if _may_hold_settings(volume)}
    started_s = {
        reported["name"]: datetime.fromisoformat(state["startedAt"]).timestamp()
        for reported in container_statuses(pod).values()
        for state in reported["state"].values()
        if state.get("startedAt")
    }
    read_at_s: dict[str, float] = {}
    for reader in (*spec.get("initContainers", ()), _container_named(pod, container)):
        for mount in reader.get("volumeMounts", ()):
            if mount["name"] in of_settings and reader["name"] in started_s:
                read_at_s.setdefault(mount["name"], started_s[reader["name"]])
    return read_at_s


def _may_hold_settings(volume: Object) -> bool:
    """Whether it is made of ConfigMaps or Secrets. One with the pod's token is left alone."""
    if "projected" in volume:
        return not any("serviceAccountToken" in source for source in volume["projected"].get("sources") or ())
    return "configMap" in volume or "secret" in volume


def _container_named(pod: Object, name: str) -> Object:
    containers: list[Object] = [*pod["spec"]["containers"], *pod["spec"].get("initContainers", ())]
    return next(container for container in containers if container["name"] == name)


def _describe(api: KubernetesApi, pod: Object, image: str, settings: Object, request: Object) -> Object:
    with closing(run_in_pod(api, pod, image, _MODULES, settings)) as session:
        try:
            session.send(json.dumps(request).encode() + b"\n")
            answer: Object = json.loads(session.receive(_ANSWER_TIMEOUT_S))
        except (OSError, ValueError) as error:
            evidence = session.errors.decode(errors="replace")[-300:] or str(error)
            raise RigError(f"sim's program in {name_of(pod)} did not answer.", evidence=evidence) from error
    if not answer["shares"]:
        raise RigError("This cluster's runtime does not let a container see another's processes.")
    return answer
