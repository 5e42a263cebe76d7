"""Step 5: whether anything restarts an application that hangs."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from sim.facts import Facts
from sim.history import Observation
from sim.manifests.discover.inventory import Inventory
from sim.not_checked import NotChecked
from sim.result import Details, Result, Rule, Severity, Step
from sim.verify.checks.outcome import not_checked
from sim.verify.checks.subjects import Subjects, container_named
from sim.verify.events.drills import Frozen, ProbeReaction

NOT_RESTARTED = Rule(
    "hang-not-restarted",
    Step.SURVIVES,
    Severity.WARNING,
    "Nothing restarts an application that hangs",
    promise="An application that hangs is restarted",
    finds="While the drill `freeze` has stopped a container's processes, it has no liveness probe, or one that keeps "
    "succeeding. It is a note if its readiness probe leaves the requests to other pods.",
    reason="After a deadlock, its requests or jobs wait until somebody notices and restarts it by hand.",
    fix="Give it a livenessProbe that the process itself has to answer, and that asks no dependency: an httpGet, or "
    "for a worker the age of a file that its loop touches.",
)


def judge_hangs(observations: Sequence[Observation], inventory: Inventory) -> Iterator[Result]:
    subjects = Subjects(inventory)
    for frozen in Frozen.all_in(observations):
        container = container_named(subjects.workloads[frozen.target], frozen.container)
        details: Details = {
            "aspect": frozen.container,
            "place": subjects.place(frozen.target, *(container.path if container else ()), "livenessProbe"),
            "facts": Facts(drills=(frozen.part,), container=frozen.container),
        }
        yield _judge(frozen, details)


def _judge(frozen: Frozen, details: Details) -> Result:
    subject = frozen.target
    if frozen.liveness is ProbeReaction.FAILS:
        message = f"Its liveness probe failed while it hung, and restarts it within {frozen.acts_after_s:.0f} s."
        return NOT_RESTARTED.passed(subject, message, **details)
    if frozen.liveness is ProbeReaction.UNSEEN:
        message = f"It hung for {frozen.held_s:.0f} s, in which sim did not see what its liveness probe does."
        return NOT_RESTARTED.unknown(subject, message, **details | not_checked(NotChecked.TOO_LONG))
    why = (
        "it has no liveness probe" if frozen.liveness is ProbeReaction.ABSENT else "its liveness probe kept succeeding"
    )
    message = f"It hung for {frozen.held_s:.0f} s, and nothing would restart it: {why}."
    if frozen.wanted > 1 and frozen.readiness is ProbeReaction.FAILS:
        evidence = "its readiness probe failed, so its other pods get the requests"
        return NOT_RESTARTED.failed(subject, message, evidence, **details | {"severity": Severity.NOTE})
    return NOT_RESTARTED.failed(subject, message, **details)
