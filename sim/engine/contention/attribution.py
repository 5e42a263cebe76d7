"""Turns two readings of the kernel's counters into what the run lost between them to something outside it."""

from __future__ import annotations

import math
from collections import deque
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field

from sim.engine.on_host.sampler import OUTSIDE, RUN, SHARED
from sim.support.contention import Period

_BACKGROUND_SHARE = 0.1
"""Of the cores. A hypervisor takes up to half of this for a guest's own I/O, and the counters err by a few ticks."""
_SYNCS_PER_S = 10
"""A server that commits is taken to wait for this many syncs a second, one after another."""
_SYNC_NOISE_S = 0.01
_WRITEBACK_PERIODS = 30
"""The kernel writes to the disk up to half a minute after a process wrote to a file."""
_HEAVY_BYTES_PER_S = 4 * 2**20


@dataclass(frozen=True, slots=True)
class HostSample:
    """One reading of the sampler. ``…_of``: by owner, since the one before; the other counters run since the boot."""

    at_s: float
    cpus: int
    idle_s: float
    stolen_s: float
    cpu_stalled_s: float | None
    io_stalled_s: float | None
    written_bytes: int
    sync_s: float | None
    cpu_s_of: Mapping[str, float]
    written_bytes_of: Mapping[str, int]
    stacks: Sequence[str]
    offset_s: float = 0.0
    """From the clock of the engine's host to sim's."""


@dataclass(frozen=True, slots=True)
class _Writes:
    own_bytes: float
    all_bytes: int
    during_s: float


@dataclass(slots=True)
class Attribution:
    """``stack_of``: the stack of a container, by its id. Periods count from ``origin_s``."""

    stack_of: Callable[[str], str]
    origin_s: float
    only_stack: str = ""
    """If it is set, the run's other stacks count as outside it."""
    _fastest_sync_s: float = math.inf
    _writes: deque[_Writes] = field(default_factory=lambda: deque(maxlen=_WRITEBACK_PERIODS))

    def between(self, before: HostSample, after: HostSample) -> Period:
        elapsed_s = after.at_s - before.at_s
        capacity_s = after.cpus * elapsed_s
        cpu, stolen = self._cpu_taken_s(before, after) / capacity_s, (after.stolen_s - before.stolen_s) / capacity_s
        if cpu + stolen < _BACKGROUND_SHARE:
            cpu = stolen = 0.0
        disk = min(1.0, self._disk_taken_s(before, after) / elapsed_s)
        from_s, to_s = (sample.at_s + sample.offset_s - self.origin_s for sample in (before, after))
        return Period(from_s, to_s, cpu, stolen, disk)

    def _own_part(self, by_owner: Mapping[str, float], stacks: Sequence[str]) -> float:
        own_stacks = [self.only_stack] if self.only_stack else stacks

        def is_own(owner: str) -> bool:
            return owner in {RUN, SHARED} or (owner != OUTSIDE and self.stack_of(owner) in own_stacks)

        return sum(amount for owner, amount in by_owner.items() if is_own(owner))

    def _cpu_taken_s(self, before: HostSample, after: HostSample) -> float:
        """What others used, as far as a process waited meanwhile and no core was free for it.

        Their use is what remains of the cores, so that processes which sim cannot see count too. A container that its
        own limit throttles waits beside a free core, and the run's own load leaves nothing to others.
        """
        idle_s = after.idle_s - before.idle_s
        used_s = after.cpus * (after.at_s - before.at_s) - idle_s - (after.stolen_s - before.stolen_s)
        outside_s = used_s - self._own_part(after.cpu_s_of, after.stacks)
        waited_s = after.cpus * _increase(before.cpu_stalled_s, after.cpu_stalled_s)
        return max(0.0, min(outside_s, waited_s, used_s) - idle_s)

    def _disk_taken_s(self, before: HostSample, after: HostSample) -> float:
        """What the control operation took beyond this disk's best, unless the run's own writes explain it."""
        own_bytes = self._own_part(after.written_bytes_of, after.stacks)
        self._writes.append(_Writes(own_bytes, after.written_bytes - before.written_bytes, after.at_s - before.at_s))
        if before.sync_s is None or after.sync_s is None:
            return 0.0
        self._fastest_sync_s = min(self._fastest_sync_s, before.sync_s, after.sync_s)
        if self._run_writes_most():
            return 0.0
        delay_s = max(0.0, after.sync_s - self._fastest_sync_s - _SYNC_NOISE_S)
        return min(_SYNCS_PER_S * delay_s, _increase(before.io_stalled_s, after.io_stalled_s))

    def _run_writes_most(self) -> bool:
        own_bytes = sum(writes.own_bytes for writes in self._writes)
        is_heavy = own_bytes >= _HEAVY_BYTES_PER_S * sum(writes.during_s for writes in self._writes)
        return is_heavy and 2 * own_bytes >= sum(writes.all_bytes for writes in self._writes)


def _increase(before_s: float | None, after_s: float | None) -> float:
    """Of a pressure counter. Where the kernel has none, it sets no bound."""
    return math.inf if before_s is None or after_s is None else after_s - before_s
