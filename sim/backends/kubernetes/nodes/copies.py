"""Stops and holds containers on sim's own nodes, and copies their directories there; see ``copies.sh``."""

from __future__ import annotations

import json
import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from dataclasses import dataclass
from importlib.resources import files
from itertools import chain
from pathlib import PurePosixPath
from typing import IO, TYPE_CHECKING
from urllib.parse import quote

from docker.errors import DockerException

from sim.backends.containers.engine import engine_message
from sim.backends.kubernetes.cluster import Cluster
from sim.backends.kubernetes.nodes.configuration import IMAGES
from sim.backends.kubernetes.nodes.containers import DISKS, Nodes
from sim.backends.kubernetes.nodes.pods import HOLDS
from sim.backends.kubernetes.resources import Object
from sim.clock import SystemClock
from sim.errors import RigError, Unreachable
from sim.support.waiting import poll

if TYPE_CHECKING:
    import docker

CHECKPOINTS = f"{DISKS}/.checkpoints"
"""In every node."""
STOPPED = f"{IMAGES}/stopped"
"""In each node, the directories that :meth:`NodeCopies.stop` has saved from deletion."""
LAYER = "layer"
Pairs = Iterable[tuple[str, str]]
"""Paths in a node: from where, and to where."""

_TIMEOUT_S = 540
"""A hold ends by itself after ten minutes."""
_LISTING_TIMEOUT_S = 10.0
_OF_THE_RUNTIME = "io.kubernetes.cri."
_IMAGE_VOLUME = re.compile(rf"{IMAGES}/[^/]+/containers/\w+/volumes/\w+")


@dataclass(frozen=True, slots=True, kw_only=True)
class RuntimeContainer:
    """``state`` is ``running``, or ``created`` for one that is held.

    ``directories`` end with it: :data:`LAYER`, and each VOLUME of its image under its quoted path.
    """

    node: str
    id: str
    pod_uid: str
    name: str
    state: str
    pid: int
    directories: Mapping[str, str]


class NodeCopies:
    """Raises RigError."""

    def __init__(self, client: docker.DockerClient, cluster: Cluster) -> None:
        self._client = client
        self._nodes = Nodes(client, cluster)
        self._script = files(__package__).joinpath("copies.sh").read_text(encoding="utf-8")
        self.nodes = [node for node, state in self._nodes.states().items() if state == "running"]

    def containers(self, nodes: Iterable[str]) -> list[RuntimeContainer]:
        """As the runtime has them now. The API hears of a change later, and not while a container is held."""
        with ThreadPoolExecutor() as pool:
            return list(chain.from_iterable(pool.map(self._containers_on, set(nodes))))

    def _containers_on(self, node: str) -> list[RuntimeContainer]:
        def read() -> list[RuntimeContainer]:
            return list(parse_containers(node, self._run(node, "list")))

        return poll(read, SystemClock(), deadline_s=_LISTING_TIMEOUT_S, satisfied=lambda _: True, retry=Unreachable)

    def hold(self, node: str, holds: Sequence[str]) -> None:
        self.shell(node, f'cd {HOLDS} && touch -- "$@"', *holds)

    def release(self, node: str, holds: Sequence[str]) -> None:
        self.shell(node, f'cd {HOLDS} && rm -f -- "$@"', *holds)

    def stop(self, container: RuntimeContainer, signal: str, grace_s: float, saved_in: str = "") -> bool:
        """Returns whether it had to be killed. Its directories are moved to ``saved_in``, unless that has them."""
        moves = [(path, f"{saved_in}/{name}") for name, path in container.directories.items() if saved_in]
        arguments = container.id, str(container.pid), signal, f"{grace_s:.0f}", *chain(*moves)
        return "killed" in self._run(container.node, "stop", *arguments).split()

    def signal(self, containers: Sequence[RuntimeContainer], signal: str) -> None:
        for node in {container.node for container in containers}:
            self._run(node, "signal", signal, *(container.id for container in containers if container.node == node))

    def measure(self, node: str, directories: Iterable[str]) -> tuple[int, int]:
        """Returns the bytes that they take, and those that are free for checkpoints."""
        used_kib, free_kib = self._run(node, "measure", *directories).split()
        return int(used_kib) * 1024, int(free_kib) * 1024

    def copy(self, node: str, pairs: Pairs) -> None:
        self._run(node, "copy", *chain(*pairs))

    def sync(self) -> None:
        """Lets the copies outlast a loss of power."""
        self.shell(self.nodes[0], f"sync -f {DISKS}")

    def replace(self, node: str, pairs: Pairs, kept: Iterable[str]) -> None:
        """Makes directories that are mounted equal to their copies, or empty. No path in ``kept`` is deleted."""
        self._run(node, "replace", _with_parents(kept), *chain(*pairs))

    def fill(self, container: RuntimeContainer, saved_in: str, kept: Iterable[str]) -> None:
        pairs = chain(*container.directories.items())
        self._run(container.node, "fill", _with_parents(kept), container.id, str(container.pid), saved_in, *pairs)

    def prune(self, checkpoints: Iterable[str]) -> None:
        """Removes all other checkpoints."""
        self._run(self.nodes[0], "prune", *checkpoints)

    def forget_stopped(self) -> None:
        for node in self.nodes:
            self._run(node, "remove", STOPPED)

    def export(self, checkpoint: str) -> Iterator[bytes]:
        """Yields a tar archive, whose paths begin with the checkpoint's name."""
        with _engine_errors(self.nodes[0]):
            yield from self._client.api.get_archive(
                self._nodes.container(self.nodes[0]), f"{CHECKPOINTS}/{checkpoint}"
            )[0]

    def import_as(self, checkpoint: str, exported_as: str, archive: Iterator[bytes] | IO[bytes]) -> None:
        node, folder = self.nodes[0], f"{CHECKPOINTS}/{checkpoint}"
        self.shell(node, 'mkdir -p -- "$1"', f"{folder}.new")
        self.unpack(f"{folder}.new", archive)
        self.shell(node, f'mv -T -- "$1.new/$2" "$1" && sync -f {DISKS}', folder, exported_as)

    def unpack(self, folder: str, archive: Iterator[bytes] | IO[bytes]) -> None:
        """Unpacks a tar archive on the volume that all nodes have."""
        with _engine_errors(self.nodes[0]):
            self._client.api.put_archive(self._nodes.container(self.nodes[0]), folder, archive)

    def _run(self, node: str, verb: str, *arguments: str) -> str:
        return self.shell(node, self._script, verb, *arguments)

    def shell(self, node: str, script: str, *arguments: str) -> str:
        with _engine_errors(node):
            code, output = self._nodes.run(node, "timeout", str(_TIMEOUT_S), "bash", "-c", script, "bash", *arguments)
        if code:
            evidence = output[-400:] or f"exit code {code}; the limit is {_TIMEOUT_S} s"
            raise RigError(f"Files could not be copied on {node}.", evidence=evidence, next_step="sim doctor")
        return output


@contextmanager
def _engine_errors(node: str) -> Iterator[None]:
    try:
        yield
    except (DockerException, OSError) as error:
        raise RigError(f"{node} did not answer.", evidence=engine_message(error), next_step="sim doctor") from error


def _with_parents(paths: Iterable[str]) -> str:
    return "\n".join({str(each) for path in map(PurePosixPath, paths) for each in (path, *path.parents)})


def parse_containers(node: str, output: str) -> Iterator[RuntimeContainer]:
    """Raises Unreachable if one has ended between the three lists: to skip one that still runs would spoil a copy."""
    states, specs, mount_table = (json.loads(line) for line in output.splitlines() if line.startswith("["))
    by_id: dict[str, Object] = {spec["id"]: spec for spec in specs}
    layers = dict(re.findall(r"/(\w+)/rootfs overlay .*upperdir=([^,\s]+)", "\n".join(mount_table)))
    for state in (state for state in states if state["status"] != "stopped"):
        if state["id"] not in by_id or state["id"] not in layers:
            raise Unreachable(f"The files of a container on {node} were not found.", evidence=state["id"])
        spec = by_id[state["id"]]
        if name := spec["annotations"].get(f"{_OF_THE_RUNTIME}container-name"):  # a pod's sandbox has none
            volumes = (mount for mount in spec["mounts"] if _IMAGE_VOLUME.fullmatch(mount.get("source", "")))
            yield RuntimeContainer(
                node=node,
                id=state["id"],
                pod_uid=spec["annotations"][f"{_OF_THE_RUNTIME}sandbox-uid"],
                name=name,
                state=state["status"],
                pid=state["pid"],
                directories={LAYER: layers[state["id"]]}
                | {quote(mount["destination"], safe=""): mount["source"] for mount in volumes},
            )
