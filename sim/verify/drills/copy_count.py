"""How many copies of a deployment the machine has room for, and when its cores have room for another. Pure."""

from __future__ import annotations

from dataclasses import dataclass

from sim.cluster.inspection.machine_share import Footprint
from sim.engine.host_facts import HostLoad

_MAX_COPIES = 6
_MIN_WORK_S = 50.0
"""The least time of drills for each copy. With less, the last copy would hardly have started when they are over."""
_MEMORY_GROWTH = 1.5
"""From a copy's start to its peak: a rollout adds pods, and a drain starts them on further nodes."""
_DATA_BYTES = 2 * 2**30
"""A copy's volumes, logs and test disks. Its images are there twice: as they were pulled, and unpacked."""
_WATCHED_S = 5.0
"""For each copy that is at its drills, before another is added."""
_MAX_BUSY_SHARE = 0.75
"""Of the cores, on average. Restarts come in bursts, and a drill that has waited for a core is repeated."""


def copies_with_work(drills_s: float, start_s: float) -> int:
    """Returns how many are worth their start. ``drills_s``: how long one alone would need for what is left."""
    return int(min(_MAX_COPIES, drills_s / max(_MIN_WORK_S, start_s)))


def copies_that_fit(first: Footprint) -> int:
    """Returns how many stay within half of the memory and the disk that were free, and within the kernel's limits."""
    limits = [(first.free_memory_bytes + first.memory_bytes) / 2 / max(first.memory_bytes * _MEMORY_GROWTH, 1)]
    if first.free_disk_bytes is not None:
        limits.append(1 + first.free_disk_bytes / 2 / (2 * first.image_bytes + _DATA_BYTES))
    if first.max_clusters is not None:
        limits.append(first.max_clusters)
    return max(1, int(min(limits)))


@dataclass(slots=True)
class CoreWatch:
    """Measures how busy the whole machine is while the same copies are at their drills, and none is starting."""

    _began: tuple[float, HostLoad] | None = None

    def begin_anew(self) -> None:
        self._began = None

    def room(self, load: HostLoad, now_s: float, copies: int) -> int:
        """Returns how many more the cores would carry, if each adds as much as the average of these.

        A start keeps a core busy, and so does a drill that restarts pods, however long the others have waited.
        """
        began_s, before = self._began = self._began or (now_s, load)
        if now_s - began_s < _WATCHED_S * copies:
            return 0
        busy_cores = max((load.busy_s - before.busy_s) / (now_s - began_s), 0.01)
        carried = int(copies * load.cpus * _MAX_BUSY_SHARE / busy_cores)
        idle_cores = round(load.cpus - busy_cores)
        return max(0, min(carried - copies, load.cpus - copies, idle_cores))
