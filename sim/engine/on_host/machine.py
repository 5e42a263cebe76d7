"""Reads the host's memory, load, limits and routes, and tries what its kernel can do."""

from __future__ import annotations

import os
import resource
import shutil
import socket
import subprocess
from collections.abc import Sequence
from contextlib import suppress
from ipaddress import IPv4Network
from pathlib import Path

_TRY_TIMEOUT_S = 10
_GREETING_TIMEOUT_S = 2.0
_NO_ARP_FLAG = 0x80
_LOOP_CONTROL = ("/proc/1/root/dev/loop-control", "/sys/class/misc/loop-control")
"""The device is there before its driver is loaded."""


def available_memory_bytes() -> int:
    return int(Path("/proc/meminfo").read_text().partition("MemAvailable:")[2].split()[0]) * 1024


def sync_disks() -> None:
    """The engine does not flush the files that it copies into a container."""
    os.sync()


def free_disk_bytes() -> int:
    """A container's files are on the engine's disk."""
    return shutil.disk_usage("/").free


def load() -> tuple[int, float, float, int]:
    """Returns the cores, their busy seconds, those of waiting for a disk, and the number of running processes."""
    user, nice, system, _, disk, irq, soft_irq, stolen = map(int, Path("/proc/stat").read_text().split()[1:9])
    running = Path("/proc/loadavg").read_text().split()[3].partition("/")[0]
    tick_s = 1 / os.sysconf("SC_CLK_TCK")
    return os.cpu_count() or 1, (user + nice + system + irq + soft_irq + stolen) * tick_s, disk * tick_s, int(running)


def max_open_files() -> int:
    """A container without a limit of its own inherits the engine's."""
    return resource.getrlimit(resource.RLIMIT_NOFILE)[1]


def inotify_limit(name: str) -> int:
    return int(Path("/proc/sys/fs/inotify", name).read_text())


def has_loop_devices() -> bool:
    return any(map(os.path.exists, _LOOP_CONTROL))


def works_in_new_network(argv: Sequence[str]) -> bool:
    command = ["unshare", "--net", *argv]
    return subprocess.run(command, capture_output=True, timeout=_TRY_TIMEOUT_S, check=False).returncode == 0


def routes(table: str = "/proc/net/route", devices: str = "/sys/class/net") -> dict[str, bool]:
    """Returns each route but the default one, and whether it leads to neighbours: through no gateway or tunnel."""
    found: dict[str, bool] = {}
    for line in Path(table).read_text().splitlines()[1:]:
        fields = line.split()
        destination, gateway, mask = (int.from_bytes(bytes.fromhex(fields[index]), "little") for index in (1, 2, 7))
        flags = 0
        with suppress(OSError):
            flags = int(Path(devices, fields[0], "flags").read_text(), 16)
        if mask:
            network = str(IPv4Network((destination, mask.bit_count()), strict=False))
            found[network] = found.get(network) or not (gateway or flags & _NO_ARP_FLAG)
    return found


def greeting_on_loopback(port: int) -> str:
    """What a server says first. Raises OSError."""
    with socket.create_connection(("127.0.0.1", port), _GREETING_TIMEOUT_S) as connection:
        return connection.recv(256).decode(errors="replace")
