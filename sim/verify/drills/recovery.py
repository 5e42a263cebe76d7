"""Follows the workloads of one drill until they are back, and records how that ended."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace

from sim.checks.outages import HEAL, INJECT
from sim.load.pacing import Progress
from sim.manifests.discover.model import Workload
from sim.support.object_id import ObjectId
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.not_ready import NotReadyCause
from sim.verify.cluster.recorder import Recorder, outcome_of
from sim.verify.drills.drill import Drill, Hit, Hits
from sim.verify.events.drills import Healing, Injection

_MIN_ANSWERS_AFTER_RECOVERY = 3
"""How many answers a workload gives after it has recovered."""
_TIMESTAMP_RESOLUTION_S = 1.0
"""A container's start is reported in whole seconds."""


@dataclass(slots=True)
class DrillRecovery:
    """The recovery of one attempt's workloads. ``whole_s``: when a workload had all its pods again."""

    platform: Deployed
    hits: Hits
    answers: Mapping[ObjectId, Sequence[Progress]]
    whole_s: dict[ObjectId, float] = field(default_factory=dict)

    def is_done(self, workload: Workload) -> bool:
        """Whether the workload has all its pods and answers again, or will never have a pod again."""
        if not self.hits[workload.id].is_over():
            return False
        if not self.platform.view.is_complete(workload):
            return stays_gone(self.platform, workload)
        since_s = self.whole_s.setdefault(workload.id, self.platform.recorder.clock.now_s())
        if not all(
            progress.confirmed_since(since_s) >= _MIN_ANSWERS_AFTER_RECOVERY for progress in self.answers[workload.id]
        ):
            return False
        stop_all({workload.id: self.answers[workload.id]})  # the others need the cores
        return True

    def record(self, recorder: Recorder, drill: Drill, workload: Workload, cause: NotReadyCause | None) -> None:
        """Records the injection and the healing, as every fault's history has them."""
        hit: Hit = self.hits[workload.id]
        injection = Injection(
            target=str(workload.id),
            outcome=outcome_of(not hit.refusal),
            name=recorder.part,
            phase=INJECT,
            evidence=hit.refusal or hit.evidence,
            by_budget=hit.by_budget,
            stranded=hit.stranded,
            left_out=hit.left_out,
            facts=drill.facts,
        )
        recorder.record(injection, at_s=hit.began_s, actor="fault")
        if stays_gone(self.platform, workload):
            cause = NotReadyCause("NoController", "nothing replaces a pod that has no controller", float("inf"))
        elif cause is not None and workload.id in self.whole_s and self.platform.view.is_complete(workload):
            cause = NotReadyCause("NotAnswering", "its pods are Ready, but do not answer")
        healing = Healing(target=str(workload.id), outcome=outcome_of(cause is None), name=recorder.part, phase=HEAL)
        if cause is None:
            whole_s = self.whole_s[workload.id]
            healing = replace(
                healing,
                contention=self.platform.contention(hit.began_s, whole_s),
                lost_s=self.platform.lost_s(hit.began_s, whole_s),
            )
            recorder.record(self._with_real_delay(healing, workload), at_s=whole_s, actor="fault")
        else:
            failure = self.platform.describe_failure(workload, cause)
            recorder.record(replace(healing, cause=replace(failure, evidence=failure.message)), actor="fault")

    def _with_real_delay(self, healing: Healing, workload: Workload) -> Healing:
        """Adds the real readiness delay, and how long it would have kept the workload unready.

        It adds nothing unless the drill has started its server again, with a shortened delay.
        """
        platform = self.platform
        began_s = self.hits[workload.id].began_s
        ends_s = platform.end_of_delay_s(workload)
        if ends_s is None or ends_s - platform.delays[workload.id].real_s < began_s - _TIMESTAMP_RESOLUTION_S:
            return healing
        return replace(healing, delay_s=platform.delays[workload.id].real_s, unready_s=round(ends_s - began_s, 2))


def stays_gone(platform: Deployed, workload: Workload) -> bool:
    """Whether it is a bare Pod that is gone: nothing replaces it."""
    return workload.id.kind == "Pod" and not platform.view.pods(workload)


def stop_all(answers: Mapping[ObjectId, Sequence[Progress]]) -> None:
    """Tells all loads to stop, before the first is waited for: each may be in a write that has to time out."""
    for loads in answers.values():
        for progress in loads:
            progress.stop.set()
