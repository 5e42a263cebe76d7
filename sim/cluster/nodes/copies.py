"""Freezes containers on sim's own nodes, and copies their directories there; see ``copies.sh``."""

from __future__ import annotations

import json
import re
import threading
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from dataclasses import dataclass
from itertools import chain
from pathlib import PurePosixPath
from typing import IO, TYPE_CHECKING, TypeVar
from urllib.parse import quote

from docker.errors import DockerException

from sim.clock import SystemClock
from sim.cluster.cluster import Cluster
from sim.cluster.nodes.configuration import IMAGES
from sim.cluster.nodes.containers import DISKS, Nodes
from sim.cluster.nodes.scripts import node_script
from sim.cluster.resources import Object
from sim.engine.connection import engine_message
from sim.engine.container.exec_stream import stream_command
from sim.errors import RigError, Unreachable
from sim.support.waiting import poll

if TYPE_CHECKING:
    import docker

CHECKPOINTS = f"{DISKS}/.checkpoints"
"""In every node."""
LAYER = "upper"
LONGEST_COPY_S = 540
"""A drill's hold ends by itself after ten minutes."""

_Item = TypeVar("_Item")
_Result = TypeVar("_Result")
_AT_ONCE = 16
_LISTING_TIMEOUT_S = 10.0
_OF_THE_RUNTIME = "io.kubernetes.cri."
_IMAGE_VOLUME = re.compile(rf"{IMAGES}/[^/]+/containers/\w+/volumes/\w+")


class FreezeExpiredError(RigError):
    """The containers have been thawed before the work on them was done."""


@dataclass(frozen=True, slots=True)
class VolumeReplacement:
    """``volume`` is to become equal to ``copy``, or empty without one.

    ``prepared_at_s`` is for the emptyDirs of two different pods: when the init containers of each were done, if known.
    """

    copy: str
    volume: str
    prepared_at_s: tuple[int, int | None] | None = None

    def arguments(self) -> tuple[str, ...]:
        return self.copy, self.volume, *(str(time_s or "") for time_s in self.prepared_at_s or (None, None))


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
    """``nodes``: those that run. Raises RigError."""

    def __init__(self, client: docker.DockerClient, cluster: Cluster) -> None:
        self._client = client
        self._nodes = Nodes(client, cluster)
        self.nodes = [node for node, state in self._nodes.states().items() if state == "running"]

    def containers(self, nodes: Iterable[str]) -> list[RuntimeContainer]:
        """As the runtime has them now. The API hears of a change later, and not while a container is held."""
        return list(chain.from_iterable(side_by_side(self._containers_on, set(nodes))))

    def _containers_on(self, node: str) -> list[RuntimeContainer]:
        def read() -> list[RuntimeContainer]:
            return list(parse_containers(node, self.run(node, "list")))

        return poll(read, SystemClock(), deadline_s=_LISTING_TIMEOUT_S, satisfied=lambda _: True, retry=Unreachable)

    @contextmanager
    def frozen(
        self, containers: Sequence[RuntimeContainer], limit_s: int, *, kubelets_s: int = 0, fence: str = ""
    ) -> Iterator[None]:
        """Freezes them for the block, and the kubelets for its first seconds. ``fence``: rules of nftables meanwhile.

        The nodes end all that by themselves if this process is killed, and after ``limit_s``: that is a
        FreezeExpiredError.
        """
        is_done = threading.Event()

        def until_done() -> Iterator[bytes]:
            is_done.wait()
            yield b"\n"

        def freeze(node: str) -> Iterator[bytes]:
            ids = [container.id for container in containers if container.node == node]
            return self._stream(node, "freeze", str(kubelets_s), str(limit_s), fence, *ids, stdin=until_done())

        nodes = self.nodes if fence or kubelets_s else {container.node for container in containers}
        sessions = [freeze(node) for node in nodes]
        try:
            side_by_side(lambda session: next(session, b""), sessions)
            yield
        finally:
            is_done.set()
            if any(b"expired" in output for output in side_by_side(b"".join, sessions)):
                raise FreezeExpiredError(f"The copy has taken more than {limit_s} s.", next_step="sim doctor")

    def thaw(self, containers: Sequence[RuntimeContainer]) -> None:
        for node in {container.node for container in containers}:
            self.run(node, "thaw", *(container.id for container in containers if container.node == node))

    def measure(self, node: str, directories: Iterable[str]) -> tuple[int, int]:
        """Returns the bytes that they take, and those that are free for checkpoints."""
        used_kib, free_kib = self.run(node, "measure", *directories).split()
        return int(used_kib) * 1024, int(free_kib) * 1024

    def copy(self, node: str, pairs: Iterable[tuple[str, str]], timeout_s: int = LONGEST_COPY_S) -> None:
        """Copies each first directory to the second, and compares the two."""
        self.shell(node, node_script(), "copy", *chain(*pairs), timeout_s=timeout_s)

    def sync(self) -> None:
        """Lets the copies outlast a loss of power."""
        self.shell(self.nodes[0], f"sync -f {DISKS}")

    def replace(self, node: str, replacements: Iterable[VolumeReplacement], kept: Iterable[str]) -> None:
        """The volumes may be mounted. No path in ``kept`` is deleted."""
        self.run(node, "replace", *replacing_arguments(replacements, kept))

    def export(self, checkpoint: str) -> Iterator[bytes]:
        """Yields a tar archive, whose paths begin with the checkpoint's name."""
        return self._stream(self.nodes[0], "export", checkpoint)

    def import_as(self, checkpoint: str, exported_as: str, archive: Iterable[bytes]) -> None:
        list(self._stream(self.nodes[0], "import", checkpoint, exported_as, stdin=archive))

    def unpack(self, folder: str, archive: Iterator[bytes] | IO[bytes]) -> None:
        """Unpacks a tar archive on the volume that all nodes have."""
        with _engine_errors(self.nodes[0]):
            self._client.api.put_archive(self._nodes.container(self.nodes[0]), folder, archive)

    def run(self, node: str, verb: str, *arguments: str) -> str:
        """Runs a verb of ``copies.sh`` or ``restarts.sh``."""
        return self.shell(node, node_script(), verb, *arguments)

    def _stream(self, node: str, *arguments: str, stdin: Iterable[bytes] = ()) -> Iterator[bytes]:
        command = "bash", "-c", node_script(), "bash", *arguments
        return stream_command(self._client, self._nodes.container(node), command, {}, stdin)

    def shell(self, node: str, script: str, *arguments: str, timeout_s: int = LONGEST_COPY_S) -> str:
        with _engine_errors(node):
            code, output = self._nodes.run(node, "timeout", str(timeout_s), "bash", "-c", script, "bash", *arguments)
        if code:
            evidence = output[-400:] or f"exit code {code}; the limit is {timeout_s} s"
            raise RigError(f"Files could not be copied on {node}.", evidence=evidence, next_step="sim doctor")
        return output


def side_by_side(work: Callable[[_Item], _Result], items: Iterable[_Item]) -> list[_Result]:
    with ThreadPoolExecutor(_AT_ONCE) as pool:
        return list(pool.map(work, items))


@contextmanager
def _engine_errors(node: str) -> Iterator[None]:
    try:
        yield
    except (DockerException, OSError) as error:
        raise RigError(f"{node} did not answer.", evidence=engine_message(error), next_step="sim doctor") from error


def replacing_arguments(replacements: Iterable[VolumeReplacement], kept: Iterable[str]) -> list[str]:
    with_parents = {str(each) for path in map(PurePosixPath, kept) for each in (path, *path.parents)}
    return ["\n".join(with_parents), *chain.from_iterable(each.arguments() for each in replacements)]


def parse_containers(node: str, output: str) -> Iterator[RuntimeContainer]:
    """Raises Unreachable if one lacks its files: to skip one that runs would spoil a copy.

    The kernel may leave out a line of a mount table that changes while it is read.
    """
    specs, mount_table, states = (json.loads(line) for line in output.splitlines() if line.startswith("["))
    by_id: dict[str, Object] = {spec["id"]: spec for spec in specs}
    layers = dict(re.findall(r"/(\w+)/rootfs overlay .*upperdir=([^,\s]+)", "\n".join(mount_table)))
    for state in (state for state in states if state["status"] != "stopped"):
        if state["id"] not in by_id or state["id"] not in layers:
            lacking = "root file system" if state["id"] in by_id else "spec"
            raise Unreachable(
                f"The files of a container on {node} were not found.",
                evidence=f"{state['id']} is {state['status']}, and has no {lacking}",
                next_step="try it again",
            )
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
