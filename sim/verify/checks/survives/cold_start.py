"""Step 5: what does not start when everything starts at once, programs and Jobs first."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from enum import StrEnum
from typing import Any

from sim.history import Observation, Outcome, only
from sim.manifests.discover.dependencies import reachable
from sim.manifests.discover.inventory import Inventory
from sim.result import Details, Origin, Result, Severity, measured
from sim.support.wording import counted
from sim.verify.checks.contention import doubt_of
from sim.verify.checks.predicted.start_order import DEADLOCK, GIVES_UP
from sim.verify.checks.starts import NETWORK_ERROR
from sim.verify.checks.subjects import Subjects, log_lines
from sim.verify.checks.survives.availability import not_back
from sim.verify.checks.survives.drill_runs import by_workload, drills_in
from sim.verify.checks.survives.turns import Change
from sim.verify.events import operations as ops

_NOT_CHECKED: Details = {"origin": Origin.SIM, "beyond_fidelity": True}
_QUICK_RESTARTS = 2
"""Beyond these, a container restarts sooner on sim's nodes than on others, and uses up a backoffLimit sooner."""


class JobRun(StrEnum):
    EARLY = "early"
    """It has started, and its servers have not."""
    LATE = "late"
    """The same run, once they are back."""
    CONTROL = "control"
    """Another run, with its servers up."""


def judge_cold_start(observations: Sequence[Observation], inventory: Inventory) -> Iterator[Result]:
    subjects = Subjects(inventory)
    yield from _workloads(observations, subjects)
    for subject, seen in by_workload(only(observations, ops.JOB)).items():
        yield _job(subject, {each.detail["run"]: each.detail for each in seen}, subjects)


def _workloads(observations: Sequence[Observation], subjects: Subjects) -> Iterator[Result]:
    cold = {each.target: each for each in only(observations, ops.COLD)}
    seen = by_workload(
        [each for each in observations if each.target in cold and each.scenario == cold[each.target].scenario]
    )
    drills = {subject: drill for subject, own in seen.items() for drill in drills_in(own) if drill.took_place}
    stuck = {subject for subject, drill in drills.items() if drill.healed.outcome is not Outcome.OK}
    waits = {subject: stuck.intersection(cold[subject].detail["on"]) for subject in stuck}
    for subject, drill in drills.items():
        details: Details = {"place": subjects.place(subject)}
        awaited, cause = reachable(subject, waits), drill.healed.detail
        # Workloads that name each other also stay down while a server of theirs does.
        if subject in awaited and all(subject in reachable(each, waits) for each in awaited):
            names = subjects.names(awaited - {subject})
            message = f"It ran before, but after a cold start it and {names} wait for each other."
            evidence = (cause["message"], *log_lines(cause))
            # One that is only slow holds the others back, too.
            if doubt := next(filter(None, (doubt_of(drills[each].healed.detail) for each in sorted(awaited))), ""):
                message = f"After a cold start neither it nor {names} became Ready in time."
                yield measured(DEADLOCK).unknown(subject, message, *evidence, doubt, **details)
            else:
                yield measured(DEADLOCK).failed(subject, message, *evidence, **details | {"severity": Severity.ERROR})
        elif awaited:
            message = f"It did not start, but it needs {subjects.names(waits[subject])}, which did not either."
            yield measured(DEADLOCK).unknown(subject, message, **details | _NOT_CHECKED)
        elif subject in stuck:
            details["aspect"] = drill.name
            what = (
                "It does not start before its servers" if cold[subject].detail["first"] else "It does not start again"
            )
            yield not_back(drill.healed, what, details, subjects)
        elif cold[subject].detail["first"]:
            restarts = sum(each.detail["change"] == Change.RESTARTED for each in only(drill.seen, ops.POD))
            healed = f", after {counted(restarts, 'restart')}" * bool(restarts)
            yield measured(DEADLOCK).passed(subject, f"It started first, and became Ready{healed}.", **details)


def _job(subject: str, runs: Mapping[str, Mapping[str, Any]], subjects: Subjects) -> Result:
    rule, early = measured(GIVES_UP), runs[JobRun.EARLY]
    last, control = runs.get(JobRun.LATE, early), runs.get(JobRun.CONTROL, {"state": ""})
    names = subjects.names(early["on"])
    details: Details = {"place": subjects.place(subject, "spec", "backoffLimit")}
    if last["state"] != "Failed":
        what = "completed" if last["state"] else f"was still trying after {early['ran_s']:.0f} s"
        return rule.passed(subject, f"It started before {names}, and {what}.", **details)
    gave_up_early = early["state"] == "Failed"
    failure = early if gave_up_early else last
    evidence = [f"{failure['reason']}, with backoffLimit {early['backoff_limit']}", *log_lines(failure)]
    # A Job that is not idempotent fails its control too, but not for lack of a connection.
    by_its_log = bool(NETWORK_ERROR.search(failure["log"])) and control["state"] == "Failed"
    if control["state"] == "Complete":
        evidence.append(f"it completed when it ran again with {names} up")
    elif not (gave_up_early and by_its_log and not NETWORK_ERROR.search(control["log"])):
        message = (
            f"It failed when it started before {names}, but did not complete a second time with {names} up either."
        )
        return rule.unknown(subject, message, *evidence, **details | _NOT_CHECKED)
    if early["in_place"] and early["backoff_limit"] > _QUICK_RESTARTS and failure["reason"] == "BackoffLimitExceeded":
        message = "It reached its backoffLimit, but containers restart sooner on sim's nodes than on yours."
        return rule.unknown(subject, message, *evidence, **details | _NOT_CHECKED)
    if not gave_up_early:
        return rule.failed(
            subject,
            f"It kept retrying for {early['ran_s']:.0f} s without {names}, but failed permanently while that "
            "was starting.",
            *evidence,
            **details,
        )
    if early["helm_hook"]:
        evidence.append("it is a Helm hook, which waits for its server only with helm --wait")
    else:
        details["severity"] = Severity.ERROR
    return rule.failed(subject, f"It fails permanently when it starts before {names}.", *evidence, **details)
