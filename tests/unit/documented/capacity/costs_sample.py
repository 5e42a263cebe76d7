"""A calibration with round costs, so that forecasts can be calculated by hand."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from pathlib import Path

from sim.documented.capacity.calibration import Calibration, Latency, Visit

RELEASED = Path(__file__).parents[2] / "released/released_calibration.json"
"""As release 0.7.0 wrote it, of a whole stack of stand-ins."""


def calibration(
    cpu_s: Mapping[str, float],
    *,
    think_s: float = 4.0,
    memory_bytes: int = 50 * 2**20,
    own: Iterable[str] | None = None,
) -> Calibration:
    """One kind of visit with four requests. Each request takes 20 ms and costs each deployment its ``cpu_s``.

    ``own``: the deployments that ran an image of the user's; None for all.
    """
    images = {f"service:{name}": "documented" for name in (cpu_s if own is None else own)}
    return Calibration(
        measured_at="2026-11-03T09:00:00+00:00",
        host="2 cores",
        cores=2,
        environment="development",
        fidelity={"service": "stand-in", "mysql": "same-software", **images},
        rate_per_s=10.0,
        latency=Latency(0.02, 0.018, 0.04, 0.06),
        visits={"browse": Visit(1.0, 4, think_s, 100, cpu_s)},
        idle_cores={},
        memory_bytes=dict.fromkeys(cpu_s, memory_bytes),
    )
