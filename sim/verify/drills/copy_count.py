"""How many copies of a deployment get its drills done soonest, as far as the machine carries them. Pure."""

from __future__ import annotations

from sim.backends.kubernetes.inspection.machine_share import Footprint

_MAX_COPIES = 6
_RESTART_INTERVAL_S = 60.0
"""In about this time, drills use as much CPU as the copy took to start."""
_MIN_ROOM_FOR_SECOND_COPY = 1.4
"""In copies. One alone leaves the cores idle whenever its drill waits, so a second pays with less room than two."""
_MIN_WORK_S = 50.0
"""The least time of drills for each copy. With less, the last copy would hardly have started when they are over."""
_MEMORY_GROWTH = 1.5
"""From a copy's start to its peak: a rollout adds pods, and a drain starts them on further nodes."""
_DATA_BYTES = 2 * 2**30
"""A copy's volumes, logs and test disks. Its images are there twice: as they were pulled, and unpacked."""


def copies_for(first: Footprint, *, drills_s: float, lost_share: float, beside: int = 0) -> int:
    """Returns how many copies to run.

    ``drills_s``: the estimate for one copy. ``lost_share``: what other work has taken of the machine so far.
    ``beside``: how many clusters of the same size the run is starting for something else.
    """
    for_cpu = first.cores * (1 - lost_share) * _RESTART_INTERVAL_S / max(first.cpu_s, 1.0)
    if for_cpu >= _MIN_ROOM_FOR_SECOND_COPY:
        for_cpu = max(for_cpu, 2)
    return max(1, int(min(_MAX_COPIES, drills_s / _MIN_WORK_S, for_cpu - beside, _copies_that_fit(first) - beside)))


def _copies_that_fit(first: Footprint) -> int:
    """Returns how many stay within half of the memory and the disk that were free, and within the kernel's limits."""
    limits = [(first.free_memory_bytes + first.memory_bytes) / 2 / max(first.memory_bytes * _MEMORY_GROWTH, 1)]
    if first.free_disk_bytes is not None:
        limits.append(1 + first.free_disk_bytes / 2 / (2 * first.image_bytes + _DATA_BYTES))
    if first.max_clusters is not None:
        limits.append(first.max_clusters)
    return max(1, int(min(limits)))
