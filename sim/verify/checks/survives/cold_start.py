"""Step 5: what does not start when everything starts at once, programs and Jobs first."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterator, Mapping, Sequence

from sim.checks.timed import shortage_in
from sim.history import Observation
from sim.manifests.discover.connections.dependencies import reachable
from sim.manifests.discover.inventory import Inventory
from sim.not_checked import NotChecked
from sim.result import Details, Result, Severity, measured
from sim.support.log_excerpts import NETWORK_ERROR
from sim.support.wording import counted
from sim.verify.checks.contention import doubt_of
from sim.verify.checks.outcome import not_checked
from sim.verify.checks.predicted.start_order import DEADLOCK, GIVES_UP
from sim.verify.checks.subjects import Subjects, log_lines, not_ready_evidence
from sim.verify.checks.survives.drill_runs import DrillRun, by_workload, drills_in
from sim.verify.checks.survives.recovery import judge_not_recovered
from sim.verify.events.common import NotReady
from sim.verify.events.drills import ColdStart, JobRun, JobState, TurnEnd
from sim.verify.events.pods import ContainerRestart

_DEADLOCK, _GIVES_UP = measured(DEADLOCK), measured(GIVES_UP)
_QUICK_RESTARTS = 2
"""Beyond these, a container restarts sooner on sim's nodes than on others, and uses up a backoffLimit sooner."""


def judge_cold_start(observations: Sequence[Observation], inventory: Inventory) -> Iterator[Result]:
    subjects = Subjects(inventory)
    yield from _judge_workloads(observations, subjects)
    jobs: dict[str, dict[JobRun, JobState]] = defaultdict(dict)
    for state in JobState.all_in(observations):
        jobs[state.target][state.run] = state
    for job, runs in jobs.items():
        yield _judge_job(job, runs, subjects, _shortage_around(runs[JobRun.EARLY], observations))


def _shortage_around(job: JobState, observations: Sequence[Observation]) -> str:
    """What has slowed the servers' start in that Job's drill. An earlier release has not recorded by how much."""
    ends = (end for end in TurnEnd.all_in(observations) if (end.part, end.track) == (job.part, job.track))
    return next((shortage_in(end) for end in ends if end.lost_s), "")


def _judge_workloads(observations: Sequence[Observation], subjects: Subjects) -> Iterator[Result]:
    starts = {start.target: start for start in ColdStart.all_in(observations)}
    drills = _cold_starts(observations, starts)
    stuck = {subject: drill.healing.cause for subject, drill in drills.items() if drill.healing.cause}
    waits_for = {subject: stuck.keys() & starts[subject].on for subject in stuck}
    for subject, drill in drills.items():
        details: Details = {"place": subjects.place(subject)}
        if waits_for.get(subject):
            yield _waiting(subject, stuck, waits_for, details, subjects)
        elif subject in stuck:
            what = "It does not start before its servers" if starts[subject].first else "It does not start again"
            yield judge_not_recovered(drill.healing, stuck[subject], what, details | {"aspect": drill.name}, subjects)
        elif starts[subject].first:
            yield _started_first(drill, details)


def _cold_starts(observations: Sequence[Observation], starts: Mapping[str, ColdStart]) -> dict[str, DrillRun]:
    """The run of the drill on each workload that it has stopped."""
    part_of = {subject: start.part for subject, start in starts.items()}
    of_drill = (observation for observation in observations if observation.scenario == part_of.get(observation.target))
    histories = by_workload(of_drill).values()
    return {drill.subject: drill for history in histories for drill in drills_in(history) if drill.took_place}


def _started_first(drill: DrillRun, details: Details) -> Result:
    message = "It started first, and became Ready"
    if restarts := ContainerRestart.all_in(drill.history):
        message += f", after {counted(len(restarts), 'restart')}"
    return _DEADLOCK.passed(drill.subject, f"{message}.", **details)


def _waiting(
    subject: str,
    stuck: Mapping[str, NotReady],
    waits_for: Mapping[str, Collection[str]],
    details: Details,
    subjects: Subjects,
) -> Result:
    """The result of a workload that is stuck, and needs others that are."""
    awaited = reachable(subject, waits_for)
    # Workloads that name each other also stay down while a server of theirs does.
    is_cycle = subject in awaited and all(subject in reachable(workload, waits_for) for workload in awaited)
    if not is_cycle:
        message = f"It did not start, but it needs {subjects.names(waits_for[subject])}, which did not either."
        return _DEADLOCK.unknown(subject, message, **details | not_checked(NotChecked.REPORTED_ELSEWHERE))
    names = subjects.names(awaited - {subject})
    evidence = not_ready_evidence(stuck[subject])
    for workload in sorted(awaited):  # one that is only slow holds the others back, too
        if doubt := doubt_of(stuck[workload]):
            message = f"After a cold start neither it nor {names} became Ready in time."
            return _DEADLOCK.unknown(subject, message, *evidence, doubt, **details)
    message = f"It ran before, but after a cold start it and {names} wait for each other."
    return _DEADLOCK.failed(subject, message, *evidence, **details | {"severity": Severity.ERROR})


def _judge_job(job: str, runs: Mapping[JobRun, JobState], subjects: Subjects, shortage: str) -> Result:
    early = runs[JobRun.EARLY]
    last = runs.get(JobRun.LATE, early)
    control = runs.get(JobRun.CONTROL)
    servers = subjects.names(early.on)
    details: Details = {"place": subjects.place(job, "spec", "backoffLimit")}
    if last.state != "Failed":
        what = "completed" if last.state else f"was still trying after {early.ran_s:.0f} s"
        return _GIVES_UP.passed(job, f"It started before {servers}, and {what}.", **details)

    failure = early if early.state == "Failed" else last
    evidence = [f"{failure.reason}, with backoffLimit {early.backoff_limit}", *log_lines(failure.log)]
    if control and control.state == "Complete":
        evidence.append(f"it completed when it ran again with {servers} up")
    elif not _only_early_run_lacked_a_connection(early, control):
        message = (
            f"It failed when it started before {servers}, but did not complete a second time with {servers} up either."
        )
        return _GIVES_UP.unknown(job, message, *evidence, **details | not_checked(NotChecked.NO_BASELINE))
    if _has_restarted_too_quickly(early, failure):
        message = "It reached its backoffLimit, but containers restart sooner on sim's nodes than on yours."
        return _GIVES_UP.unknown(job, message, *evidence, **details | not_checked(NotChecked.OTHER_NODES))
    if early.state != "Failed" and shortage:
        message = f"It failed permanently while {servers} was starting, but {shortage}."
        return _GIVES_UP.unknown(
            job, message, *evidence, **details | not_checked(NotChecked.MACHINE) | {"shortage": shortage}
        )
    return _gave_up(early, servers, evidence, details)


def _only_early_run_lacked_a_connection(early: JobState, control: JobState | None) -> bool:
    """Whether both failed, but the control for another reason, as that of a Job that is not idempotent does."""
    if control is None or early.state != "Failed" or control.state != "Failed":
        return False
    return bool(NETWORK_ERROR.search(early.log)) and not NETWORK_ERROR.search(control.log)


def _has_restarted_too_quickly(early: JobState, failure: JobState) -> bool:
    return early.in_place and early.backoff_limit > _QUICK_RESTARTS and failure.reason == "BackoffLimitExceeded"


def _gave_up(early: JobState, servers: str, evidence: Sequence[str], details: Details) -> Result:
    if early.state != "Failed":
        message = (
            f"It kept retrying for {early.ran_s:.0f} s without {servers}, but failed permanently while that "
            "was starting."
        )
        return _GIVES_UP.failed(early.target, message, *evidence, **details)
    message = f"It fails permanently when it starts before {servers}."
    if early.helm_hook:
        why_likely = "it is a Helm hook, which waits for its server only with helm --wait"
        return _GIVES_UP.failed(early.target, message, *evidence, why_likely, **details)
    return _GIVES_UP.failed(early.target, message, *evidence, **details | {"severity": Severity.ERROR})
