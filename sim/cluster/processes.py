"""The processes of running containers and the files that they see, from a node or by a shell in the container."""

from __future__ import annotations

import base64
import ipaddress
import json
import re
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from importlib.resources import files
from typing import Protocol

from sim.cluster.api import KubernetesApi
from sim.cluster.resources import Object, name_of
from sim.cluster.streams import execute
from sim.errors import RigError
from sim.servers.discovered.inspection import Process

MAX_FILE_BYTES = 256 * 1024
_LINK = re.compile(r"(?:^|[ /])(exe|cwd|\d+) -> (.*)$", re.MULTILINE)
_PRINT_FILES = f"""
exec 2>/dev/null; IFS=
for pattern; do for file in $pattern; do
  [ -f "$file" ] && [ -r "$file" ] && echo "$(head -c {MAX_FILE_BYTES} "$file" | base64 | tr -d '\\n') $file"
done; done
"""


@dataclass(frozen=True, slots=True, eq=False)
class PodContainer:
    pod: Object
    name: str


@dataclass(slots=True)
class ContainerState:
    """The processes of one container.

    ``words`` and ``variables`` are those that it was started with, its image's included; empty if not known.
    """

    processes: list[Process] = field(default_factory=list)
    words: tuple[str, ...] = field(default=(), repr=False)
    variables: Mapping[str, str] = field(default_factory=dict, repr=False)


class ProcessReader(Protocol):
    """Reads a container's processes, and finds its files. It changes nothing. Raises SimError."""

    def read_processes(
        self, containers: Sequence[PodContainer], names: Collection[str]
    ) -> Mapping[PodContainer, ContainerState]:
        """The processes of these names. A container that cannot be read is left out."""
        ...

    def match_files(self, container: PodContainer, patterns: Sequence[str]) -> Mapping[str, str]:
        """The text of each file that one of the glob patterns matches. They have no braces."""
        ...


class ShellProcesses:
    """A :class:`ProcessReader` for nodes that are not sim's. It takes a shell in the image."""

    def __init__(self, api: KubernetesApi) -> None:
        self._api = api

    def read_processes(
        self, containers: Sequence[PodContainer], names: Collection[str]
    ) -> Mapping[PodContainer, ContainerState]:
        return {
            container: state
            for container in containers
            if not container.pod["spec"].get("shareProcessNamespace")  # it would show the others' processes too
            for state in states_in(self._output_of(container, describing_script(), " ".join(names))).values()
        }

    def match_files(self, container: PodContainer, patterns: Sequence[str]) -> Mapping[str, str]:
        lines = (line.partition(" ") for line in self._output_of(container, _PRINT_FILES, *patterns).splitlines())
        try:
            return {path: _decode_base64(content) for content, _, path in lines if path.startswith("/")}
        except ValueError as error:
            raise RigError(f"{name_of(container.pod)} did not show its files.") from error

    def _output_of(self, container: PodContainer, script: str, *arguments: str) -> str:
        return execute(self._api, container.pod, container.name, ("sh", "-c", script, "sh", *arguments))[1]


def describing_script() -> str:
    return files(__package__).joinpath("processes.sh").read_text(encoding="utf-8")


def states_in(output: str) -> dict[str, ContainerState]:
    """Reads what ``processes.sh`` has printed, by the containers' ids. Raises RigError."""
    sections = (section.partition("\n") for section in f"\n{output}".split("\ncontainer ")[1:])
    try:
        return {container_id: _state_in(section) for container_id, _, section in sections}
    except (ValueError, LookupError) as error:
        raise RigError("The list of a container's processes is damaged.", evidence=type(error).__name__) from error


def _state_in(section: str) -> ContainerState:
    parts = _parts_in(section)
    start = json.loads(parts["spec"])["process"] if parts.get("spec") else {}
    described = (part.partition("\n") for part in f"\n{section}".split("\nprocess ")[1:])
    return ContainerState(
        processes=[_process(name, _parts_in(lines)) for name, _, lines in described],
        words=tuple(start.get("args", ())),
        variables=_variables(start.get("env") or parts.get("variables", "").split("\0")),
    )


def _parts_in(lines: str) -> dict[str, str]:
    pairs = (line.partition(" ") for line in lines.splitlines())
    return {word: _decode_base64(content) for word, _, content in pairs if word != "process"}


def _decode_base64(content: str) -> str:
    return base64.b64decode(content).decode(errors="replace")


def _variables(assignments: Sequence[str]) -> dict[str, str]:
    return dict(assignment.split("=", 1) for assignment in assignments if "=" in assignment)


def _process(name: str, parts: Mapping[str, str]) -> Process:
    links = dict(_LINK.findall(parts.get("links", "")))
    opened = [target for link, target in links.items() if link.isdecimal()]
    listeners = dict(_listeners(parts.get("listeners", "")))
    return Process(
        name=name,
        executable=links.get("exe", ""),
        words=tuple(parts.get("cmdline", "").rstrip("\0").split("\0")),
        variables=_variables(parts.get("environ", "").split("\0")),
        working_directory=links.get("cwd", ""),
        open_files=tuple(target for target in opened if target.startswith("/")),
        mount_points=tuple(line.split()[4].replace("\\040", " ") for line in parts.get("mountinfo", "").splitlines()),
        ports=tuple(sorted({port for socket, port in listeners.items() if socket in opened or not opened})),
        ports_of_pod=tuple(sorted(set(listeners.values()))),
    )


def _listeners(table: str) -> Iterator[tuple[str, int]]:
    """Each socket of ``/proc/net/tcp`` that is not bound to loopback, as a file descriptor names it, and its port."""
    for row in map(str.split, table.splitlines()):
        address, _, port = row[1].partition(":")
        words = (bytes.fromhex(word)[::-1] for word in re.findall(".{8}", address))
        bound = ipaddress.ip_address(b"".join(words))
        if not (getattr(bound, "ipv4_mapped", None) or bound).is_loopback:
            yield f"socket:[{row[9]}]", int(port, 16)
