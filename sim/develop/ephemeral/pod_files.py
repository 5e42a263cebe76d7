"""Finds the files that end with a container or with its pod."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import PurePosixPath
from urllib.parse import unquote

from sim.cluster.api import KubernetesApi
from sim.cluster.nodes.containers import DISKS, KUBELET_FOLDER
from sim.cluster.nodes.copies import LAYER, NodeCopies, RuntimeContainer
from sim.cluster.nodes.listing import NodeFile, digests_of, list_files
from sim.cluster.resources import CLAIMS, Object, name_of, namespace_of, uid_of
from sim.develop.ephemeral.scratch import is_scratch


@dataclass(frozen=True, slots=True, eq=False)
class PodFile:
    """``path`` is where the ``container`` has it."""

    pod: Object
    container: str
    path: str
    stored: NodeFile

    @property
    def node(self) -> str:
        return str(self.pod["spec"]["nodeName"])


@dataclass(frozen=True, slots=True)
class _Place:
    """Where a container has a directory of its node, or the ``sub_path`` of it."""

    pod: Object
    container: str
    mount_path: str
    sub_path: str = ""


@dataclass(frozen=True, slots=True)
class PodFiles:
    """Raises SimError."""

    api: KubernetesApi
    nodes: NodeCopies

    def find(self, pods: Sequence[Object], *, with_volumes: bool) -> list[PodFile]:
        """Returns all but scratch files of the containers' writable layers and their images' VOLUMEs.

        ``with_volumes`` adds those of emptyDirs and generic ephemeral volumes.
        """
        by_node: dict[str, list[Object]] = defaultdict(list)
        for pod in pods:
            if pod["spec"].get("nodeName") in self.nodes.nodes:
                by_node[pod["spec"]["nodeName"]].append(pod)
        containers = self.nodes.containers(by_node)

        def find_on(node: str) -> list[PodFile]:
            places: dict[str, list[_Place]] = defaultdict(list)
            for pod in by_node[node]:
                volumes = self._volume_places(pod) if with_volumes else ()
                for directory, place in (*_container_places(pod, containers), *volumes):
                    places[directory].append(place)
            found = (_as_mounted(file, places[file.directory]) for file in list_files(self.nodes, node, list(places)))
            return [file for file in found if file and not is_scratch(file.path)]

        with ThreadPoolExecutor() as pool:
            return [file for files in pool.map(find_on, by_node) for file in files]

    def digests(self, files: Sequence[PodFile]) -> Callable[[PodFile], str]:
        """Reads these files now. The digest of any other, and of one that is gone, is empty."""
        by_node: dict[str, Mapping[str, str]] = {}
        for node in {file.node for file in files}:
            by_node[node] = digests_of(self.nodes, node, [file.stored.path for file in files if file.node == node])
        return lambda file: by_node.get(file.node, {}).get(file.stored.path, "")

    def _volume_places(self, pod: Object) -> Iterator[tuple[str, _Place]]:
        for volume in pod["spec"].get("volumes", ()):
            if not (directory := self._directory_of(pod, volume)):
                continue
            for container in lasting_containers(pod):
                for mount in container.get("volumeMounts", ()):
                    if mount["name"] == volume["name"]:
                        yield directory, _Place(pod, container["name"], mount["mountPath"], mount.get("subPath", ""))

    def _directory_of(self, pod: Object, volume: Object) -> str:
        """Empty for a volume that outlasts the pod, or that no container writes."""
        if "emptyDir" in volume:
            return f"{KUBELET_FOLDER}/pods/{uid_of(pod)}/volumes/kubernetes.io~empty-dir/{volume['name']}"
        if "ephemeral" in volume:
            claim = self.api.get(CLAIMS, namespace_of(pod), f"{name_of(pod)}-{volume['name']}")
            if claim and (bound := claim["spec"].get("volumeName")):
                return f"{DISKS}/{bound}"
        return ""


def lasting_containers(pod: Object) -> list[Object]:
    """With its sidecars among the init containers."""
    sidecars = [each for each in pod["spec"].get("initContainers", ()) if each.get("restartPolicy")]
    return [*pod["spec"]["containers"], *sidecars]


def _container_places(pod: Object, containers: Sequence[RuntimeContainer]) -> Iterator[tuple[str, _Place]]:
    names = {container["name"] for container in lasting_containers(pod)}
    for container in containers:
        if container.pod_uid == uid_of(pod) and container.name in names:
            for name, directory in container.directories.items():
                yield directory, _Place(pod, container.name, "/" if name == LAYER else unquote(name))


def _as_mounted(file: NodeFile, places: Sequence[_Place]) -> PodFile | None:
    """As the first container has it that mounts it; None if none does."""
    name = PurePosixPath(file.name)
    for place in places:
        if name.is_relative_to(place.sub_path):
            path = PurePosixPath("/", place.mount_path, name.relative_to(place.sub_path))
            return PodFile(place.pod, place.container, str(path), file)
    return None
