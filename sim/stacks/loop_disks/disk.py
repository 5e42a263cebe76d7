"""Starts :mod:`.program` for one volume, and asks it."""

from __future__ import annotations

import json
from collections.abc import Callable, Iterable, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING, Any, TypeVar

from docker.types import Mount

from sim.errors import RigError
from sim.stacks.network.prober import ContainerConnection
from sim.stacks.power_loss import Canary, NoDiskError

if TYPE_CHECKING:
    import docker

_T = TypeVar("_T")
_VOLUME = "/volume"
_CAPABILITIES = ("CHOWN", "DAC_OVERRIDE", "FOWNER", "FSETID", "KILL", "MKNOD", "SYS_ADMIN", "SYS_CHROOT", "SYS_PTRACE")
_LOOP_DEVICES = ("c 10:237 rwm", "b 7:* rwm")


@dataclass(frozen=True, slots=True)
class Volume:
    """The ``directory`` in the engine's volume ``name`` that a server has at ``path``.

    ``node``: the container among whose processes the server runs; empty if it will run among the disk's.
    """

    name: str
    path: str
    directory: str = ""
    node: str = ""


class LoopDisk:
    """See :class:`.program.Disk` for its operations. Raises RigError."""

    def __init__(self, connection: ContainerConnection) -> None:
        self._connection = connection
        self.device = ""

    @classmethod
    def create(cls, client: docker.DockerClient, image: str, labels: Mapping[str, str], volume: Volume) -> LoopDisk:
        """Raises NoDiskError; nothing has then been done to the server."""
        source = Path(__file__).with_name("program.py").read_text(encoding="utf-8")
        options = {
            "pid_mode": f"container:{volume.node}" if volume.node else None,
            "network_mode": "none",
            "userns_mode": "host",
            "cap_drop": ["ALL"],
            "cap_add": list(_CAPABILITIES),
            "device_cgroup_rules": list(_LOOP_DEVICES),
            "security_opt": ["seccomp=unconfined", "apparmor=unconfined", "label=disable"],
            "mounts": [Mount(_VOLUME, volume.name)],
            "auto_remove": True,
        }
        program, disk = ("-S", "-c", source, f"{_VOLUME}/{volume.directory}", volume.path), None
        try:
            disk = cls(ContainerConnection(client, image, labels, program, options))
            disk.device = disk.ask("create")["device"]
        except RigError as error:
            if disk:
                disk.close()
            raise NoDiskError(f"sim could not put its volume on a loop device ({error.evidence})") from error
        return disk

    @property
    def container(self) -> str:
        return self._connection.container

    def ask(self, operation: str, **request: str) -> Mapping[str, Any]:
        try:
            self._connection.send(json.dumps({"op": operation, **request}).encode() + b"\n")
            answer: dict[str, Any] = json.loads(self._connection.receive())
        except (OSError, ValueError) as error:
            answer = {"error": str(error)}
        if "error" in answer:
            raise RigError(f"The disk for a power loss failed ({operation}).", evidence=answer["error"][:300])
        return answer

    def close(self) -> None:
        with suppress(RigError):  # its mounts end with its container, and with the node's
            self.ask("close")
        self._connection.close()


def at_once(work: Callable[[_T], object], parts: Iterable[_T]) -> None:
    """Raises the first error once all have ended."""
    parts = list(parts)
    with ThreadPoolExecutor(max(1, len(parts)), thread_name_prefix="disk") as pool:
        list(pool.map(work, parts))


def cut_power(disks: Sequence[LoopDisk], now_s: Callable[[], float]) -> float:
    """Of all together. Returns when."""
    at_once(lambda disk: disk.ask("arm"), disks)
    cut_s = now_s()
    at_once(lambda disk: disk.ask("cut"), disks)
    return cut_s


def restore_volumes(disks: Sequence[LoopDisk]) -> Canary:
    """Each volume gets what its disk has kept, or none does."""
    found: list[Mapping[str, Any]] = []
    at_once(lambda disk: found.append(disk.ask("recover")), disks)
    at_once(lambda disk: disk.ask("commit"), disks)
    return Canary(all(each["synced_kept"] for each in found), any(each["unsynced_kept"] for each in found))
