"""Reads what a container holds, and how hard it presses against its limits. Nothing runs in the container."""

from __future__ import annotations

import os
import re
from collections.abc import Sequence
from contextlib import suppress
from itertools import pairwise
from pathlib import Path
from typing import TypedDict

from sim.engine.on_host.cgroups import Cgroup, group_of
from sim.engine.on_host.runtimes import java_heap, runtime_of
from sim.services.alert_sink.memory import counters

_MAX_FILES = 20_000
_BLOCK_BYTES = 512

GroupPlace = tuple[str, int, str]


class Pressure(TypedDict):
    """All but ``memory_bytes`` and ``connections`` count up. The connections are those of its whole pod."""

    cpu_s: float
    periods: int
    throttled_periods: int
    memory_bytes: int
    oom_kills: int
    connections: int


class Holdings(TypedDict):
    """``memory_bytes`` is without the page cache. ``heap``: see :func:`.runtimes.java_heap`."""

    memory_bytes: int
    files: int
    max_files: int
    connections: int
    volume_bytes: dict[str, int]
    runtime: str
    heap: tuple[int, int, int] | None


def read_pressures(places: Sequence[GroupPlace]) -> list[Pressure | None]:
    """Has None for a container that has ended."""
    return [_pressure(group) if (group := group_of(*place)) else None for place in places]


def _pressure(group: Cgroup) -> Pressure | None:
    usage = group.usage()
    connections = _connections(_processes(group))
    if usage is None or connections is None:
        return None
    throttled_periods, memory_bytes, periods, cpu_s = usage
    events = dict(pairwise(group.words("memory", "memory.events", "memory.oom_control")))
    return Pressure(
        cpu_s=cpu_s,
        periods=periods,
        throttled_periods=throttled_periods,
        memory_bytes=memory_bytes,
        oom_kills=int(events.get("oom_kill", 0)),
        connections=connections,
    )


def read_holdings(place: GroupPlace, volume_paths: Sequence[str]) -> Holdings | None:
    """None for a container that has ended. A volume with too many files is left out."""
    group = group_of(*place)
    processes = _processes(group) if group else []
    if group is None or not processes:
        return None
    try:
        memory = counters((group.folder("memory") / "memory.stat").read_text())
    except OSError:
        return None
    files = list(map(_open_files, processes))
    sizes = {path: _used_bytes(f"{processes[0]}/root{path}") for path in volume_paths}
    largest = max(processes, key=_resident_pages)
    return Holdings(
        memory_bytes=memory.get("anon", memory.get("total_rss", 0)),
        files=sum(count for count, _ in files),
        max_files=max(files)[1],
        connections=_connections(processes) or 0,
        volume_bytes={path: size for path, size in sizes.items() if size is not None},
        runtime=runtime_of(largest),
        heap=java_heap(largest),
    )


def _processes(group: Cgroup) -> list[Path]:
    return [Path("/proc", pid) for pid in group.words("memory", "cgroup.procs")]


def _connections(processes: Sequence[Path]) -> int | None:
    """Counts the TCP connections that the pod has not closed."""
    for process in processes:
        with suppress(OSError, ValueError):
            names, values = (
                line.split() for line in (process / "net/snmp").read_text().splitlines() if line[:4] == "Tcp:"
            )
            return int(values[names.index("CurrEstab")])
    return None


def _open_files(process: Path) -> tuple[int, int]:
    """Returns their number and its limit."""
    try:
        limit = re.search(r"Max open files +(\d+)", (process / "limits").read_text())
        return len(list((process / "fd").iterdir())), int(limit[1]) if limit else 0
    except OSError:
        return 0, 0


def _resident_pages(process: Path) -> int:
    try:
        return int((process / "statm").read_text().split()[1])
    except (OSError, IndexError):
        return 0


def _used_bytes(folder: str) -> int | None:
    used_bytes = files = 0
    waiting = [folder]
    while waiting:
        with suppress(OSError), os.scandir(waiting.pop()) as entries:
            for entry in entries:
                files += 1
                if files > _MAX_FILES:
                    return None
                with suppress(OSError):
                    used_bytes += entry.stat(follow_symlinks=False).st_blocks * _BLOCK_BYTES
                if entry.is_dir(follow_symlinks=False):
                    waiting.append(entry.path)
    return used_bytes
