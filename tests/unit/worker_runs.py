"""A run of the workers' test scenarios in memory, with nothing shown."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path

from sim.backends.preparing import TopologyFile
from sim.clock import ScaledClock
from sim.run.execution import Run
from sim.topology.load import topology_text
from tests.unit.plan_sample import packaged
from tests.unit.worker_scenarios import TABLE

CLOCK = ScaledClock(1000.0)


class SilentProgress:
    """Ignores the progress of starting servers."""

    def server(self, name: str, phase: str, elapsed_s: float) -> None:
        """Show nothing."""

    def close(self) -> None:
        """Nothing was shown."""


def run_of(names: Sequence[str], directory: Path) -> Run:
    return Run(
        document=TopologyFile(topology_text(), packaged()),
        environment="development",
        scenarios=tuple(TABLE[name] for name in names),
        seed=7,
        runtime="fake",
        strict=False,
        directory=directory,
        clock=CLOCK,
        announce=lambda *_: None,
    )
