"""Whether a run had to wait for CPU or disk because of something outside it: the only excuse for a missed time limit.

:mod:`sim.engine.contention` measures it. The run's own load and its own limits are not part of it.
"""

from __future__ import annotations

import math
from collections.abc import Iterable, Sequence
from dataclasses import astuple, dataclass, replace
from typing import Protocol

MOST_ATTEMPTS = 3
"""How often a measurement is made while contention leaves it undecided."""
NOTICEABLE_SHARE = 0.05
"""Of a measurement's time. A stall of a second in a measurement of twenty reaches it."""


@dataclass(frozen=True, slots=True)
class Period:
    """About a second of a run, with the shares of it that the run lost.

    ``cpu``: to other processes of this machine; ``stolen``: to other guests of its hypervisor; ``disk``: to a disk
    that something else kept busy.
    """

    from_s: float
    to_s: float
    cpu: float = 0.0
    stolen: float = 0.0
    disk: float = 0.0

    @property
    def lost_share(self) -> float:
        return max(self.cpu + self.stolen, self.disk)

    @property
    def is_noticeable(self) -> bool:
        return self.lost_share >= NOTICEABLE_SHARE

    def shifted(self, by_s: float) -> Period:
        return replace(self, from_s=self.from_s + by_s, to_s=self.to_s + by_s)


class Shortage(str):
    """Says what was short, and for how much of the time. A sentence that contains one is of this type too."""

    __slots__ = ()


@dataclass(frozen=True, slots=True)
class Contention:
    """What a run lost, period by period. Without periods nothing was measured, and nothing is excused."""

    periods: tuple[Period, ...] = ()

    @classmethod
    def from_rows(cls, rows: Iterable[Sequence[float]]) -> Contention:
        return cls(tuple(Period(*row) for row in rows))

    def rows(self) -> list[list[float]]:
        """The periods as a history keeps them."""
        return [[round(number, 3) for number in astuple(period)] for period in self.periods]

    def during(self, from_s: float, to_s: float) -> Contention:
        """The periods that overlap that time."""
        return Contention(tuple(period for period in self.periods if period.from_s <= to_s and period.to_s >= from_s))

    def lost_s(self) -> float:
        """The time that the run lost in all periods: nothing in it was delayed by more."""
        return sum(period.lost_share * (period.to_s - period.from_s) for period in self.periods)

    def mean(self) -> Period:
        """All periods as one."""
        total_s = sum(period.to_s - period.from_s for period in self.periods)
        if total_s <= 0:
            return Period(0.0, 0.0)
        cpu = stolen = disk = 0.0
        for period in self.periods:
            weight = (period.to_s - period.from_s) / total_s
            cpu += weight * period.cpu
            stolen += weight * period.stolen
            disk += weight * period.disk
        return Period(self.periods[0].from_s, self.periods[-1].to_s, cpu, stolen, disk)

    def shortage(self, from_s: float = -math.inf, to_s: float = math.inf) -> Shortage:
        """What kept the run waiting in that time; empty if nothing outside it did."""
        lost = self.during(from_s, to_s).mean()
        reasons = []
        if lost.cpu + lost.stolen >= NOTICEABLE_SHARE:
            taken_by = "other processes" if lost.cpu >= lost.stolen else "other virtual machines"
            reasons.append(f"{taken_by} took {lost.cpu + lost.stolen:.0%} of the CPU while the run waited for it")
        if lost.disk >= NOTICEABLE_SHARE:
            reasons.append(f"something outside the run kept the disk busy for {lost.disk:.0%} of the time")
        return Shortage(", and ".join(reasons))


class Meter(Protocol):
    """Measures contention throughout a run. Its times count from the origin that it was started with."""

    def since(self, from_s: float) -> Contention:
        """What has been measured so far, which ends up to a period ago."""
        ...

    def catch_up(self) -> None:
        """Wait until the present moment has been measured."""
        ...


class NoMeter:
    """For servers in memory or on another machine."""

    def since(self, from_s: float) -> Contention:  # noqa: ARG002 - the interface decides the arguments
        return Contention()

    def catch_up(self) -> None:
        return
