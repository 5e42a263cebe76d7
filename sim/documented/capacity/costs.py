"""Makes a calibration from the measured rates. Each deployment's cost comes from its own CPU time alone."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from sim.checks.operations import MACHINE, MIX, REST
from sim.documented.capacity.calibration import Calibration, Visit
from sim.documented.capacity.demands import NOISE_SHARE, Level, TooLittleError, levels_of
from sim.history import Observation, Outcome, only

CARRIED_SHARE = 0.8
"""The share of the offered rate that must be answered while CPU is measured. A step's last responses come later."""
MOST_ERRORS_SHARE = 0.05
"""A refusal costs less than the work that was asked for."""
HIGH_SHARE = 0.5
"""Costs are those of the rates from this share of the highest on: a pod of a larger platform does not receive more."""


def calibration_from_history(observations: Sequence[Observation], **where: Any) -> Calibration:
    """Builds a calibration with one average visit. Raises TooLittleError.

    ``where``: ``measured_at``, ``host``, ``environment``, ``fidelity``, ``notes``.
    """
    seen = [o for o in observations if o.outcome is Outcome.OK]
    machines, rests, levels, mixes = only(seen, MACHINE), only(seen, REST), levels_of(seen), only(seen, MIX)
    parts = {"machine": machines, "servers at rest": rests, "rates": levels, "visits": mixes}
    if missing := [what for what, found in parts.items() if not found]:
        raise TooLittleError(f"not on record: {', '.join(missing)}")
    carried = [level for level in levels if _is_carried(level)]
    if not carried:
        lowest = levels[0]
        raise TooLittleError(
            f"even at {lowest.rate_per_s:g} requests/s, {lowest.answered - lowest.errors} succeeded"
            f" and {lowest.errors} failed"
        )
    high = [level for level in carried if level.rate_per_s >= HIGH_SHARE * carried[-1].rate_per_s]

    idle_cores: dict[str, list[float]] = {}
    memory_bytes: dict[str, int] = {}
    for rest in rests:
        name = str(rest.detail["deployment"])
        idle_cores.setdefault(name, []).append(float(rest.detail["cores"]))
        memory_bytes[name] = max(memory_bytes.get(name, 0), int(rest.detail["memory_bytes"]))
    visit = Visit(
        weight=1.0,
        requests=float(mixes[0].detail["requests"]),
        think_s=float(mixes[0].detail["think_s"]),
        sampled=sum(level.answered for level in high),
        cpu_s={name: _request_cpu_s(name, high, sum(of_pods)) for name, of_pods in idle_cores.items()},
    )
    if not any(visit.cpu_s.values()):
        raise TooLittleError("the requests cost nothing")
    return Calibration(
        cores=int(machines[0].detail["cores"]),
        rate_per_s=carried[-1].rate_per_s,
        latency=carried[0].latency,
        visits={"mix": visit},
        idle_cores={name: sum(of_pods) / len(of_pods) for name, of_pods in idle_cores.items()},
        memory_bytes=memory_bytes,
        **where,
    )


def _is_carried(level: Level) -> bool:
    """An overloaded or broken platform has other costs."""
    keeps_up = level.answered_per_s >= CARRIED_SHARE * level.rate_per_s
    return keeps_up and level.errors <= MOST_ERRORS_SHARE * level.answered


def _request_cpu_s(deployment: str, levels: Sequence[Level], idle_cores: float) -> float:
    """What an average request adds to the CPU time of all its pods (Utilisation Law); 0 if that is only noise."""
    at_rest = len(levels) * idle_cores
    busy = sum(level.cores.get(deployment, 0.0) for level in levels) - at_rest
    return round(busy / sum(level.answered_per_s for level in levels), 9) if busy > NOISE_SHARE * at_rest else 0.0
