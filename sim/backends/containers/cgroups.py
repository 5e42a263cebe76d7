"""Reads a container's usage from its cgroup: takes milliseconds, where the engine's API takes a second.

Works only on the engine's own machine and with cgroups in the usual places; elsewhere the engine is queried.

Sources: Linux, Documentation/admin-guide/cgroup-v1 and cgroup-v2.
"""

from __future__ import annotations

from pathlib import Path

from sim.backends.control import Usage
from sim.services.alert_sink.memory import counters, groups, read_working_set_bytes

ROOT = Path("/sys/fs/cgroup")
_NANO, _MICRO = 1_000_000_000, 1_000_000


def read_usage(container: str, root: Path = ROOT) -> Usage | None:
    """``container`` is the full container id. None when this machine has no such cgroup."""
    return next(filter(None, (read_group(place, root) for place in groups(container))), None)


def read_group(place: str, root: Path = ROOT) -> Usage | None:
    return _version_1(root, place) or _version_2(root / place)


def _version_1(root: Path, place: str) -> Usage | None:
    try:
        cpu_s = int((root / "cpuacct" / place / "cpuacct.usage").read_text()) / _NANO
        held = counters((root / "cpu" / place / "cpu.stat").read_text())
        memory = read_working_set_bytes(root / "memory" / place)
    except (OSError, ValueError, KeyError):
        return None
    return Usage(held.get("nr_throttled", 0), memory, held.get("nr_periods", 0), cpu_s)


def _version_2(group: Path) -> Usage | None:
    try:
        cpu = counters((group / "cpu.stat").read_text())
        memory = read_working_set_bytes(group)
    except (OSError, ValueError, KeyError):
        return None
    return Usage(cpu.get("nr_throttled", 0), memory, cpu.get("nr_periods", 0), cpu.get("usage_usec", 0) / _MICRO)
