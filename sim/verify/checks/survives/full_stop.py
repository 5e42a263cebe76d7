"""Step 5: whether a StatefulSet starts again after all its pods have stopped."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from sim.history import Observation, Outcome, only
from sim.manifests.discover.inventory import Inventory
from sim.result import Details, Result, Severity, measured
from sim.support.wording import counted, listed
from sim.verify.checks.contention import shortage_in
from sim.verify.checks.predicted.ordered_start import START_DEADLOCK
from sim.verify.checks.subjects import Subjects, fidelity_of, log_lines
from sim.verify.checks.survives.availability import not_back
from sim.verify.checks.survives.drill_runs import Drill, by_workload, drills_in
from sim.verify.events import operations as ops

FULL_STOP = "full stop"
DEADLOCK = "Deadlock"
"""The reason of a server that has said that it waited in vain for its peers."""

_RULE = measured(START_DEADLOCK)
_MAY_BE_WAITING = frozenset({DEADLOCK, "NotReady", "Unhealthy", "CrashLoopBackOff"})


def judge_full_stop(observations: Sequence[Observation], inventory: Inventory) -> Iterator[Result]:
    subjects = Subjects(inventory)
    for subject, seen in by_workload(observations).items():
        for drill in (each for each in drills_in(seen) if each.name == FULL_STOP and each.took_place):
            yield _of_workload(subject, drill, subjects)


def _of_workload(subject: str, drill: Drill, subjects: Subjects) -> Result:
    stopped, cause = drill.injected.detail["evidence"], drill.healed.detail
    details: Details = {"place": subjects.place(subject, "spec", "podManagementPolicy"), "severity": Severity.ERROR}
    details["fidelity"] = fidelity_of(subject, drill.seen)
    if drill.healed.outcome is Outcome.OK:
        return _RULE.passed(subject, "All its pods were Ready again after all had stopped.", stopped, **details)
    held = next((each.detail for each in only(drill.seen, ops.HELD_BACK)), None)
    is_timed_out = cause["reason"] != DEADLOCK and bool(cause.get("doubt") or shortage_in(cause))
    if (
        not held
        or not (held["uncreated"] or held["unpublished"])
        or is_timed_out
        or cause["reason"] not in _MAY_BE_WAITING
    ):
        other: Details = {"aspect": drill.name, "place": subjects.place(subject), "fidelity": details["fidelity"]}
        return not_back(drill.healed, drill.facts.not_back, other, subjects)
    publish = f"et publishNotReadyAddresses on the Service {held['unpublished']}."
    if held["uncreated"]:
        why = (
            f"OrderedReady does not create {counted(held['uncreated'], 'pod')} until {listed(held['unready'])} is Ready"
        )
        details["mend"] = _RULE.mend + f" Also s{publish}" * bool(held["unpublished"])
    else:
        why = f"its pods have no DNS names before they are Ready, and {listed(held['unready'])} are not"
        details["mend"] = f"S{publish}"
    evidence = (stopped, cause["message"], *(() if cause["reason"] == DEADLOCK else log_lines(cause)))
    return _RULE.failed(subject, f"{drill.facts.not_back}: {why}.", *evidence, **details)
