"""What the drills' runner calls on an observer in each turn."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from contextlib import AbstractContextManager, nullcontext
from dataclasses import dataclass

from sim.history import Outcome
from sim.manifests.discover.model import Workload
from sim.support.object_id import ObjectId
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.recorder import Recorder
from sim.verify.events import operations as ops
from sim.verify.events.drill_facts import DrillFacts
from sim.verify.events.symptoms import Disturbed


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

    def paused(self) -> AbstractContextManager[object]:
        """It sends nothing to the applications during this block. Only some drills ask for that."""
        return nullcontext()

    def why_stopped(self, program: Workload) -> str:  # noqa: ARG002
        """Says what it no longer sees that program do. Only some drills ask."""
        return ""

    def after_fault(self, turn: Disturbance, down: Collection[ObjectId]) -> None:
        """Called if the fault took effect, once the programs answer again. ``down`` have not recovered."""

    def why_unsteady(self) -> str:
        """Says what no longer worked when it last looked, before a fault or after one; empty if all did."""
        return ""

    def after_restoration(self, recorder: Recorder) -> None:
        """Called between two turns, once the workloads have been installed anew."""


def record_disturbance(
    platform: Deployed,
    began_s: float,
    hit: Collection[ObjectId],
    *,
    is_routine: bool = False,
    is_overload: bool = False,
    part: str = ops.SYMPTOMS,
) -> None:
    """Records that sim has been disturbing these workloads from that time of the clock until now."""
    recorder = platform.recorder.of(part)
    recorder.record(
        Disturbed(
            target="",
            outcome=Outcome.OK,
            began_s=round(began_s - recorder.origin_s, 3),
            hit=tuple(sorted(map(str, hit))),
            near=tuple(str(workload.id) for workload in platform.workloads),
            is_routine=is_routine,
            is_overload=is_overload,
        )
    )
