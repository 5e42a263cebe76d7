"""The command line that measures a finding again."""

from __future__ import annotations

import shlex
from dataclasses import dataclass

from sim.result import Step
from sim.verify.checks.outcome import Repeat
from sim.verify.events.operations import CRON_JOBS, OF_OLD_CLUSTER


@dataclass(frozen=True, slots=True)
class RepeatCommand:
    """The parts of a run's command line that a repetition may need."""

    text: str = ""
    """The command that deploys the same manifests."""
    url: str = ""
    """The options that say where steps 5 and 6 send requests."""
    load: str = ""
    """The options of step 6's load test."""
    old_side: str = ""
    """The option that names what the upgrade drill starts from."""
    keeps: bool = False
    """Whether the cluster can be kept and reused."""

    def repeating(self, repeat: Repeat, seed: int) -> str:
        """The command that runs only that step, drill and workloads."""
        parts = [self.text, f"--steps {repeat.step.number}"]
        if repeat.step in {Step.SURVIVES, Step.FAST}:
            parts.append(self.url)
        if repeat.step is Step.FAST:
            parts.append(self.load)
        if repeat.drill:
            parts.append(f"--drills {repeat.drill}")
        if repeat.workloads:
            parts.append(f"--workload {shlex.quote(','.join(repeat.workloads))}")
        parts.append(f"--seed {seed}")
        if repeat.drill in OF_OLD_CLUSTER:
            parts.append(self.old_side)
        elif self.keeps and repeat.drill != CRON_JOBS:  # they run on no cluster that was kept
            parts.append("--keep --reuse")
        return " ".join(part for part in parts if part)
