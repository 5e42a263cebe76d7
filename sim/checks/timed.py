"""A measurement that carries its own contention, and whether that excuses a delay in it."""

from __future__ import annotations

from dataclasses import dataclass, field

from sim.checks.attempts import released_cpu_share
from sim.history import NOT_WRITTEN
from sim.support.contention import Contention, Period


@dataclass(frozen=True, kw_only=True)
class Timed:
    """A measurement that other work on the machine may have delayed."""

    contention: tuple[tuple[float, ...], ...] | None = None
    """The rows of a ``Contention``."""
    lost_s: float | None = None
    """The longest delay that it explains. Releases up to 0.5 did not record it, and excused any."""
    outside_share: float | None = field(default=None, metadata=NOT_WRITTEN)
    """What release 0.4 recorded instead: the share of the cores that others used."""


def shortage_in(measurement: Timed, delay_s: float = 0.0) -> str:
    """What kept the run waiting during the measurement; empty if nothing outside it did, or not for ``delay_s``."""
    if measurement.lost_s is not None and measurement.lost_s < delay_s:
        return ""
    if measurement.contention is not None:
        return str(Contention.from_rows(measurement.contention).shortage())
    whole_time = Period(0.0, 1.0, cpu=released_cpu_share(measurement.outside_share))
    return str(Contention((whole_time,)).shortage())
