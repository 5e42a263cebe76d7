"""Derives the CPU cost of a request from measurements at several rates (Utilisation Law); costs fall with the rate.

The more requests there are, the less each costs: they share wake-ups, batches, commits and warm caches, and on a busy
machine more of them find a thread already awake. A cost measured at a single low rate is too high by half at a high
rate. The number of requests per CPU second grows almost linearly with the rate, up to two thirds of the knee, and
faster above. One line is fitted for the whole platform, because single services receive too few requests per step for
their own; each service has a share of the costs.
Sources: J. Rolia and V. Vetland, Parameter Estimation for Performance Models of Distributed Application Systems, 1995
(demands from utilisation); Kattepur and Nambiar, Performance Modeling of Multi-tiered Web Applications with Varying
Service Demands, 2015 (demands that depend on the load).

Operations: without load, ``rest`` per server, ``{"deployment", "cores", "memory_bytes"}``, and ``machine`` once,
``{"cores"}``; ``level`` per rate, ``{"rate_per_s", "duration_s", "answered", "errors", "cores": {deployment: cores},
"generator_cores", "machine_cores", "mean_s", "p50_s", "p95_s", "p99_s"}``, all over the time measured; ``mix`` once,
``{"requests", "think_s"}`` of an average visit.
"""

from __future__ import annotations

import math
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from sim.checks.operations import LEVEL
from sim.documented.capacity.calibration import Latency
from sim.history import Observation, Outcome, only

BEYOND = 1.5
"""The most that efficiency may rise above the measured rates, if they are far below the knee."""
NOISE_SHARE = 0.25
"""Of the idle usage, which varies. A smaller increase is not attributed to requests."""


class TooLittleError(ValueError):
    """The history lacks data that the costs need. The message says which."""


@dataclass(frozen=True, slots=True)
class Level:
    """``rate_per_s`` was offered; ``answered_per_s`` was answered while CPU was measured.

    ``machine_cores`` is the usage of the whole machine, None where it is not visible.
    """

    rate_per_s: float
    answered_per_s: float
    answered: int
    errors: int
    cores: Mapping[str, float]
    generator_cores: float
    machine_cores: float | None
    latency: Latency

    @property
    def platform_cores(self) -> float:
        return sum(self.cores.values())

    @property
    def foreign_cores(self) -> float | None:
        """Cores used by neither the platform nor the generator: by the kernel, the engine, the rig, other processes."""
        if self.machine_cores is None:
            return None
        return max(0.0, self.machine_cores - self.platform_cores - self.generator_cores)

    def request_cpu_s(self, idle_cores: float) -> float:
        """The CPU time of one response, platform and generator together; ``idle_cores`` are used without any load."""
        return (self.platform_cores + self.generator_cores - idle_cores) / self.answered_per_s


@dataclass(frozen=True, slots=True)
class Demands:
    """``whole_cpu_s`` is the cost of a single request without other load, platform and generator together.

    ``shares`` are by deployment. ``efficiency_slope``: with each additional request per second, the requests per CPU
    second grow by this share, up to ``most_efficiency`` times as many as without other load.
    """

    whole_cpu_s: float
    shares: Mapping[str, float]
    efficiency_slope: float
    most_efficiency: float

    def cpu_s_at(self, rate_per_s: float) -> float:
        """The CPU time of one request at this rate, platform and generator together."""
        return self.whole_cpu_s / min(self.most_efficiency, 1 + self.efficiency_slope * rate_per_s)


def demands_of(levels: Sequence[Level], idle_cores: Mapping[str, float], *, beyond: float = BEYOND) -> Demands:
    """Derives the costs; ``idle_cores`` by deployment are for all its pods. With a single rate, costs do not fall.

    Above the measured rates, a CPU second answers at most ``beyond`` times the most requests measured. Raises
    ValueError when nothing was answered, or the responses cost nothing.
    """
    idle = sum(idle_cores.values())
    spent = [(level, level.platform_cores + level.generator_cores - idle) for level in levels if level.answered > 0]
    if not spent or any(cores <= 0 for _, cores in spent):
        raise ValueError("nothing was answered, or it cost nothing")
    lone_per_cpu_s, gain = _line([(level, level.answered_per_s / cores) for level, cores in spent])
    whole = sum(cores for _, cores in spent)
    shares: dict[str, float] = {}
    for name in sorted({name for level in levels for name in level.cores}):
        at_rest = len(spent) * idle_cores.get(name, 0.0)
        busy = sum(level.cores.get(name, 0.0) for level, _ in spent) - at_rest
        shares[name] = busy / whole if busy > NOISE_SHARE * at_rest else 0.0
    efficiency_slope = gain / lone_per_cpu_s
    most_efficiency = beyond * (1 + efficiency_slope * spent[-1][0].answered_per_s)
    return Demands(1 / lone_per_cpu_s, shares, efficiency_slope, most_efficiency)


def _line(points: Sequence[tuple[Level, float]]) -> tuple[float, float]:
    """Fits a line to the requests per CPU second at each level: its value at rate 0, and its slope.

    Least squares, where a level's weight is the square root of its number of responses: more responses reduce random
    error, but not noise from other processes. The slope is never negative, and it is limited so that a single request
    costs at most twice the highest measured cost.
    """
    seen = [(math.sqrt(level.answered), level.answered_per_s, per_cpu_s) for level, per_cpu_s in points]
    whole = sum(weight for weight, _, _ in seen)
    mean_x, mean_y = sum(w * x for w, x, _ in seen) / whole, sum(w * y for w, _, y in seen) / whole
    spread = sum(w * (x - mean_x) * (x - mean_x) for w, x, _ in seen)
    gain = sum(w * (x - mean_x) * (y - mean_y) for w, x, y in seen) / spread if spread > 0 else 0.0
    least = min(y for _, _, y in seen) / 2
    gain = min(max(0.0, gain), (mean_y - least) / mean_x)
    return mean_y - gain * mean_x, gain


def levels_of(observations: Sequence[Observation]) -> tuple[Level, ...]:
    """The measured levels, sorted by rate. Raises KeyError, TypeError or ValueError for an invalid one."""
    seen = (o.detail for o in only(observations, LEVEL) if o.outcome is Outcome.OK)
    return tuple(sorted((_level(detail) for detail in seen), key=lambda level: level.rate_per_s))


def _level(detail: Mapping[str, Any]) -> Level:
    duration_s, machine = float(detail["duration_s"]), detail["machine_cores"]
    return Level(
        rate_per_s=float(detail["rate_per_s"]),
        answered_per_s=int(detail["answered"]) / duration_s,
        answered=int(detail["answered"]),
        errors=int(detail["errors"]),
        cores={str(name): float(cores) for name, cores in dict(detail["cores"]).items()},
        generator_cores=float(detail["generator_cores"]),
        machine_cores=None if machine is None else float(machine),
        latency=Latency(*(float(detail[name]) for name in ("mean_s", "p50_s", "p95_s", "p99_s"))),
    )
