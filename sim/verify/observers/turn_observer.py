"""What the drills' runner calls on an observer in each turn."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from contextlib import AbstractContextManager, nullcontext
from dataclasses import dataclass

from sim.manifests.discover.model import Workload
from sim.topology.object_id import ObjectId
from sim.verify.cluster.recorder import Recorder
from sim.verify.events.drill_facts import DrillFacts


@dataclass(frozen=True, slots=True)
class Disturbance:
    """One turn of a drill. ``recorder`` records under its name, and ``targets`` are the workloads that it aims at."""

    recorder: Recorder
    facts: DrillFacts
    targets: Sequence[Workload]


class TurnObserver:
    """Its methods are called in this order, and do nothing unless they are overridden. They may raise SimError."""

    def during(self, turn: Disturbance) -> AbstractContextManager[object]:  # noqa: ARG002
        """Lasts from before the baseline until the fault is undone and its targets have recovered."""
        return nullcontext()

    def before_fault(self, turn: Disturbance) -> None:
        """The last moment at which all is well."""

    def after_fault(self, turn: Disturbance, down: Collection[ObjectId]) -> None:
        """Called if the fault took effect, once the programs answer again. ``down`` have not recovered."""
