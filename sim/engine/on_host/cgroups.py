"""Reads a container's cgroup, or one ``below`` it. That takes a millisecond, and the engine's API a second.

It looks through the container's own files, so it does not matter where the engine keeps its cgroups.
Sources: Linux, Documentation/admin-guide/cgroup-v1 and cgroup-v2.
"""

from __future__ import annotations

import os
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

from sim.engine.on_host.processes import folder_of
from sim.services.alert_sink.memory import counters, read_limit_bytes, read_working_set_bytes

Counters = tuple[int, int, int, float]
"""Throttled periods, bytes of memory, all periods, and CPU seconds."""
_NANO, _MICRO = 1_000_000_000, 1_000_000
_PAUSE_ARGUMENT = b"2147483647"
ROOT = Path("/sys/fs/cgroup")


@dataclass(frozen=True, slots=True)
class Cgroup:
    root: Path
    below: str

    def folder(self, controller: str) -> Path:
        version_1 = self.root / controller
        return (version_1 if version_1.is_dir() else self.root) / self.below

    def words(self, controller: str, *files: str) -> list[str]:
        """Reads those of the files that this version of cgroups has."""
        words: list[str] = []
        for file in files:
            with suppress(OSError):
                words += (self.folder(controller) / file).read_text().split()
        return words

    def usage(self) -> Counters | None:
        try:
            cpu = counters((self.folder("cpu") / "cpu.stat").read_text())
            memory_bytes = read_working_set_bytes(self.folder("memory"))
        except (OSError, ValueError, KeyError):
            return None
        nanoseconds = self.words("cpuacct", "cpuacct.usage")
        cpu_s = int(nanoseconds[0]) / _NANO if nanoseconds else cpu.get("usage_usec", 0) / _MICRO
        return cpu.get("nr_throttled", 0), memory_bytes, cpu.get("nr_periods", 0), cpu_s

    def first_process(self) -> tuple[int, str]:
        found = []
        for pid in self.words("memory", "cgroup.procs"):
            with suppress(OSError):
                fields = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
                found.append((int(fields[19]), int(pid), fields[0]))
        return min(found)[1:] if found else (0, "")


def group_of(container_id: str, pid: int, below: str) -> Cgroup | None:
    folder = folder_of(container_id, pid)
    return Cgroup(folder / "root/sys/fs/cgroup", below) if folder else None


def usage(container_id: str, pid: int, below: str) -> Counters | None:
    """None if the cgroup is gone. So it is for a container that is shown the host's: that has no memory counter."""
    group = group_of(container_id, pid, below)
    return group.usage() if group else None


def first_process(container_id: str, pid: int, below: str) -> tuple[int, str]:
    """Returns the number and the state of the cgroup's oldest process; 0 without any."""
    group = group_of(container_id, pid, below)
    return group.first_process() if group else (0, "")


def limits(container_id: str, pid: int, below: str) -> tuple[int, float]:
    """Returns bytes of memory, and cores; 0 for no limit."""
    with suppress(OSError):
        if group := group_of(container_id, pid, below):
            quota, period = [*group.words("cpu", "cpu.cfs_quota_us", "cpu.cfs_period_us", "cpu.max"), "", ""][:2]
            cores = int(quota) / int(period) if quota.isdigit() and period.isdigit() else 0.0
            return read_limit_bytes(group.folder("memory")), cores
    return 0, 0.0


def pause_container(container_id: str, pid: int, below: str) -> tuple[str, int] | None:
    """Returns the id and the process of the container that holds the namespaces of the pod with that cgroup."""
    if pod := group_of(container_id, pid, below):
        for folder in pod.folder("memory").glob("*/"):
            first, _ = Cgroup(pod.root, f"{below}/{folder.name}").first_process()
            with suppress(OSError):
                if _PAUSE_ARGUMENT in Path(f"/proc/{first}/cmdline").read_bytes():
                    return folder.name, first
    return None


def parent_folders() -> dict[str, str]:
    """Returns the folders with all containers' cgroups, each with its path below the root without ``cgroup-parent``."""
    own_groups: dict[str, Path] = {}
    for line in Path("/proc/self/cgroup").read_text().splitlines():
        _, controllers, path = line.split(":", 2)
        own_groups |= dict.fromkeys(controllers.split(","), Path(path))
    folders = {}
    for controller in ("cpu", "freezer", "memory") if "memory" in own_groups else ("",):
        own = own_groups[controller]
        usual = Path(controller, "system.slice" if own.suffix == ".scope" else "docker")
        for hidden in range(1, len(own.parts)):  # an engine in a container sees only a branch
            group = ROOT.joinpath(controller, *own.parts[hidden:])
            if Path(f"/proc/{os.getppid()}/root{group}").is_dir():
                folders[str(group.parent)] = str(usual)
                break
    return folders
