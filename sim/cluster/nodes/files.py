"""Lists and reads what containers have written, with one command on each node; see ``files.pl``."""

from __future__ import annotations

import io
import os
from collections import defaultdict
from collections.abc import Callable, Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from importlib.resources import files
from urllib.parse import quote, unquote_to_bytes

from docker.errors import DockerException

from sim.cluster.inspection.written_files import LAYER, Listing, NodeContainer, WrittenFile
from sim.engine.connection import engine_message
from sim.errors import RigError

Run = Callable[..., bytes]
"""A node's name and a command → its standard output."""

TASKS = "/run/containerd/io.containerd.runtime.v2.task/k8s.io"
_MAX_FILES_OF_A_MOUNT = 50_000
_MAX_ARGUMENT_BYTES = 100_000
_MAX_COMMAND_BYTES = 1_000_000
"""Linux allows 128 KiB for an argument, and 2 MiB for all."""
_MIN_TIMEOUT_S = 0.1


class NodeFiles:
    """See :class:`sim.cluster.inspection.written_files.FileReader`."""

    def __init__(self, run: Run, tasks: str = TASKS) -> None:
        self._run = run
        self._tasks = tasks

    def list_files(
        self, containers: Sequence[NodeContainer], under: Sequence[str], timeout_s: float
    ) -> Mapping[NodeContainer, Listing]:
        listings = {container.id: Listing() for container in containers}
        for output in self._ask("list", _MAX_FILES_OF_A_MOUNT, dict.fromkeys(containers, under), timeout_s):
            listings.update(_listings_in(output))
        return {container: listings[container.id] for container in containers}

    def read_files(
        self, paths: Mapping[NodeContainer, Sequence[str]], max_bytes: int, timeout_s: float
    ) -> Mapping[NodeContainer, Mapping[str, bytes]]:
        contents: dict[str, dict[str, bytes]] = defaultdict(dict)
        for output in self._ask("read", max_bytes, paths, timeout_s):
            for container_id, read in _contents_in(output):
                contents[container_id] |= read
        return {container: contents[container.id] for container in paths}

    def match_files(
        self, container: NodeContainer, patterns: Sequence[str], max_bytes: int, timeout_s: float
    ) -> Mapping[str, bytes]:
        """The start of each file that a glob pattern matches, also in the image and behind a link. Raises RigError."""
        outputs = self._ask("match", max_bytes, {container: patterns}, timeout_s)
        contents: dict[str, bytes] = {}
        for output in outputs:
            for _, read in _contents_in(output):
                contents.update(read)
        return contents

    def _ask(
        self, verb: str, limit: int, paths: Mapping[NodeContainer, Sequence[str]], timeout_s: float
    ) -> list[bytes]:
        script = files(__package__).joinpath("files.pl").read_text(encoding="utf-8")
        timeout = ("timeout", f"{max(timeout_s, _MIN_TIMEOUT_S):.1f}")
        command = (*timeout, "perl", "-e", script, self._tasks, verb, str(limit))
        requests: dict[str, list[str]] = defaultdict(list)
        for container, wanted in paths.items():
            for words in _batches([quote(os.fsencode(path)) for path in wanted], _MAX_ARGUMENT_BYTES):
                requests[container.node].append(" ".join((container.id, *words)))
        calls = [
            (node, *command, *batch)
            for node, of_node in requests.items()
            for batch in _batches(of_node, _MAX_COMMAND_BYTES)
        ]
        try:
            with ThreadPoolExecutor(thread_name_prefix="files") as pool:
                return list(pool.map(lambda call: self._run(*call), calls))
        except (DockerException, OSError) as error:
            raise RigError("A node did not show its pods' files.", evidence=engine_message(error)) from error


def _batches(words: Sequence[str], max_bytes: int) -> Iterator[list[str]]:
    batch: list[str] = []
    size_bytes = 0
    for word in words:
        if batch and size_bytes + len(word) > max_bytes:
            yield batch
            batch, size_bytes = [], 0
        batch.append(word)
        size_bytes += len(word) + 1
    if batch:
        yield batch


def _decode_path(path: str) -> str:
    return os.fsdecode(unquote_to_bytes(path))


def _listings_in(output: bytes) -> dict[str, Listing]:
    listings: dict[str, Listing] = {}
    listing = Listing()
    mount_point = LAYER
    for line in output.decode(errors="replace").split("\n")[:-1]:  # a timeout may have cut the last
        match line.split(" "):
            case ["begin", container_id]:
                listing = listings[container_id] = Listing()
            case ["mount", point, source]:
                mount_point = _decode_path(point)
                listing.sources[mount_point] = _decode_path(source)
            case ["file", path, inode, size, changed, head]:
                file = WrittenFile(
                    path=_decode_path(path),
                    mount_point=mount_point,
                    inode=inode,
                    size_bytes=int(size),
                    changed_epoch_s=int(changed),
                    head=bytes.fromhex(head),
                )
                listing.files.append(file)
            case ["end"]:
                listing.is_complete = True
    return listings


def _contents_in(output: bytes) -> Iterator[tuple[str, dict[str, bytes]]]:
    """Yields the files of each container whose answer is whole."""
    stream = io.BytesIO(output)
    container_id = ""
    contents = dict[str, bytes]()
    while (line := stream.readline()).endswith(b"\n"):
        match line.decode(errors="replace").split():
            case ["begin", container_id]:
                contents = {}
            case ["data", path, size]:
                contents[_decode_path(path)] = stream.read(int(size))
            case ["end"]:
                yield container_id, contents
