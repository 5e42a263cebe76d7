"""Copies a developer's files into containers on sim's own nodes, whatever their images have; see ``synced.pl``."""

from __future__ import annotations

import io
import os
import re
import tarfile
import tempfile
import time
from collections.abc import Collection, Mapping
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from dataclasses import astuple, dataclass
from importlib.resources import files
from pathlib import Path, PurePosixPath

from sim.cluster.nodes.containers import DISKS
from sim.cluster.nodes.copies import NodeCopies
from sim.cluster.nodes.listing import list_files
from sim.engine.images.recipe import short_key

_FOLDER = ".synced"
_SCRIPT = f"{DISKS}/{_FOLDER}/synced.pl"
_RULE = re.compile(r"[^/]+/rule")
_COPY = re.compile(r"(?P<folder>[^/]+)/\d+/files/(?P<name>.+)", re.DOTALL)
_RUNTIME = "/usr/local/bin/guarded-runtime"


@dataclass(frozen=True, slots=True)
class SyncDestination:
    """A folder in one container of the pods of an ``owner``, such as ``Deployment/web``."""

    namespace: str
    owner: str
    container: str
    folder: str


class SyncedFiles:
    """Raises RigError."""

    def __init__(self, nodes: NodeCopies) -> None:
        self._nodes = nodes

    def install(self) -> None:
        """A node that an earlier release has started gets the runtime that calls the script."""
        script = files(__package__).joinpath("synced.pl").read_text(encoding="utf-8")
        runtime = files("sim.engine.images").joinpath("recipes/kubernetes-node/guarded-runtime").read_text("utf-8")
        write = 'mkdir -p "${1%/*}" && printf %s "$2" > "$1.new" && chmod 755 "$1.new" && mv "$1.new" "$1"'
        self._nodes.shell(self._nodes.nodes[0], write, _SCRIPT, script)
        self._on_each_node(write, _RUNTIME, runtime)

    def copy(self, layers: Mapping[SyncDestination, Mapping[Path, Path]]) -> None:
        """Copies each file to its name below the destination, or deletes that if the file is gone."""
        layer = str(time.time_ns())
        with tempfile.TemporaryFile() as packed:
            with tarfile.open(fileobj=packed, mode="w") as archive:
                for destination, sources in layers.items():
                    folder = f"{_FOLDER}/{short_key(astuple(destination))}"
                    _add_texts(archive, f"{folder}/rule", astuple(destination))
                    gone = [
                        str(name)
                        for name, file in sources.items()
                        if not _add(archive, file, f"{folder}/{layer}/files/{name}")
                    ]
                    _add_texts(archive, f"{folder}/{layer}/deleted", gone)  # last: it says that the layer is complete
            packed.seek(0)
            self._nodes.unpack(DISKS, packed)
        self._on_each_node('perl "$@"', _SCRIPT, "*", layer)

    def holders(self) -> set[str]:
        """Returns the ids of the containers that have copies."""
        output = self._on_each_node('[ ! -e "$1" ] || perl "$@" || true', _SCRIPT, "*", "*", "list")
        return {line.split()[1] for line in output.splitlines() if line.startswith("container ")}

    def copied(self) -> dict[tuple[str, str], dict[str, list[str]]]:
        """By namespace and container's name, each path that was copied, with where the nodes have its versions."""
        node, home = self._nodes.nodes[0], f"{DISKS}/{_FOLDER}"
        stored = list_files(self._nodes, node, [home])
        copied: dict[tuple[str, str], dict[str, list[str]]] = {}
        for rule in (file for file in stored if _RULE.fullmatch(file.name)):
            destination = SyncDestination(*self._nodes.shell(node, 'cat -- "$1"', rule.path).split("\0"))
            paths = copied.setdefault((destination.namespace, destination.container), {})
            for file in stored:
                if (found := _COPY.fullmatch(file.name)) and rule.name == f"{found['folder']}/rule":
                    paths.setdefault(str(PurePosixPath(destination.folder, found["name"])), []).append(file.path)
        return copied

    def remove(self) -> None:
        """Containers that start from now on get none."""
        self._nodes.shell(self._nodes.nodes[0], 'rm -rf -- "${1%/*}"', _SCRIPT)

    def _on_each_node(self, script: str, *arguments: str) -> str:
        with ThreadPoolExecutor() as pool:
            return "".join(pool.map(lambda node: self._nodes.shell(node, script, *arguments), self._nodes.nodes))


def _add(archive: tarfile.TarFile, file: Path, name: str) -> bool:
    """Returns whether it exists. It is read first, because an editor may still be writing it."""
    with suppress(FileNotFoundError, NotADirectoryError):
        member = archive.gettarinfo(file, name)
        if member and (member.isfile() or member.islnk()):
            content = file.read_bytes()
            member.type, member.size = tarfile.REGTYPE, len(content)
            archive.addfile(member, io.BytesIO(content))
        elif member and (member.isdir() or member.issym()):
            archive.addfile(member)
        return True
    return False


def _add_texts(archive: tarfile.TarFile, name: str, texts: Collection[str]) -> None:
    content = b"\0".join(map(os.fsencode, texts))
    member = tarfile.TarInfo(name)
    member.size = len(content)
    archive.addfile(member, io.BytesIO(content))
