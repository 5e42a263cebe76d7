"""Step 5: whether a StatefulSet starts again after all its pods have stopped."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from sim.checks.timed import shortage_in
from sim.history import Observation
from sim.manifests.discover.inventory import Inventory
from sim.result import Details, Result, Severity, measured
from sim.support.wording import counted, listed
from sim.verify.checks.predicted.ordered_start import START_DEADLOCK
from sim.verify.checks.subjects import Subjects, fidelity_of, log_lines
from sim.verify.checks.survives.drill_runs import DrillRun, by_workload, drills_in
from sim.verify.checks.survives.recovery import judge_not_recovered
from sim.verify.events.common import DEADLOCK, NotReady
from sim.verify.events.drill_names import FULL_STOP
from sim.verify.events.drills import HeldBack

_RULE = measured(START_DEADLOCK)
_MAY_BE_WAITING = frozenset({"NotReady", "Unhealthy", "CrashLoopBackOff"})


def judge_full_stop(observations: Sequence[Observation], inventory: Inventory) -> Iterator[Result]:
    subjects = Subjects(inventory)
    for history in by_workload(observations).values():
        for drill in drills_in(history):
            if drill.name == FULL_STOP and drill.took_place:
                yield _judge_restart(drill, subjects)


def _judge_restart(drill: DrillRun, subjects: Subjects) -> Result:
    subject, cause = drill.subject, drill.healing.cause
    fidelity = fidelity_of(subject, drill.history)
    place = subjects.place(subject, "spec", "podManagementPolicy")
    details: Details = {"place": place, "severity": Severity.ERROR, "fidelity": fidelity}
    if cause is None:
        message = "All its pods were Ready again after all had stopped."
        return _RULE.passed(subject, message, drill.injection.evidence, **details)
    held_back = HeldBack.first_in(drill.history)
    if held_back is None or not _waits_for_its_peers(held_back, cause):
        details = {"aspect": drill.name, "place": subjects.place(subject), "fidelity": fidelity}
        return judge_not_recovered(drill.healing, cause, drill.facts.not_back, details, subjects)
    evidence = [drill.injection.evidence, cause.message]
    if cause.reason != DEADLOCK:
        evidence += log_lines(cause.log)
    details["fix"] = _fix(held_back)
    return _RULE.failed(subject, f"{drill.facts.not_back}: {_why(held_back)}.", *evidence, **details)


def _waits_for_its_peers(held_back: HeldBack, cause: NotReady) -> bool:
    if not held_back.uncreated and not held_back.unpublished:
        return False
    if cause.reason == DEADLOCK:
        return True
    may_be_late = cause.doubt or shortage_in(cause, cause.overdue_s)
    return cause.reason in _MAY_BE_WAITING and not may_be_late


def _why(held_back: HeldBack) -> str:
    unready = listed(held_back.unready)
    if held_back.uncreated:
        return f"OrderedReady does not create {counted(held_back.uncreated, 'pod')} until {unready} is Ready"
    return f"its pods have no DNS names before they are Ready, and {unready} are not"


def _fix(held_back: HeldBack) -> str:
    if not held_back.unpublished:
        return _RULE.fix
    setting = f"publishNotReadyAddresses on the Service {held_back.unpublished}"
    return f"{_RULE.fix} Also set {setting}." if held_back.uncreated else f"Set {setting}."
