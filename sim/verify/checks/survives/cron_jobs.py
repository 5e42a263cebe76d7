"""Step 5: whether each CronJob's run completes, judged as a Job's is, and whether the data is still there."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from dataclasses import replace

from sim.facts import Facts, Problem
from sim.history import Observation
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.supplied import is_supplied
from sim.not_checked import NotChecked
from sim.result import Details, Result, Rule, Severity, Step
from sim.support.log_excerpts import NETWORK_ERROR, error_lines
from sim.support.wording import listed, some
from sim.verdict import Status
from sim.verify.checks.doubts.failure import FROM_A_SERVER, NO_FILE, NO_SCHEMA, Failure
from sim.verify.checks.outcome import not_checked
from sim.verify.checks.starts.workloads import NOT_STARTED, judge_workloads
from sim.verify.checks.subjects import Subjects, log_lines
from sim.verify.events.common import NotReady
from sim.verify.events.cron_jobs import ContentsCompared, CronJobRun, CronJobSkipped, WritesReadBack
from sim.verify.events.start import Start

FAILS = Rule(
    "cronjob-fails",
    Step.SURVIVES,
    Severity.ERROR,
    "A CronJob fails",
    promise="CronJobs complete",
    finds="A Job that sim makes from the CronJob fails, or hangs because its connection is dropped. It is a warning "
    "if the Job completes with an error in its log, or exceeds its own activeDeadlineSeconds. One that is still "
    "running is not checked.",
    reason="Each scheduled run fails in the same way, and often nobody notices until the backup is needed.",
    fix="Check the container's command and env against the quoted event or log.",
)
DELETES_DATA = Rule(
    "cronjob-deletes-data",
    Step.SURVIVES,
    Severity.CRITICAL,
    "A CronJob deletes current data",
    promise="CronJobs keep current data",
    finds="After a CronJob's run, a journey's writes from seconds before are gone, a server has nothing left, or a "
    "job queue was flushed. It is a warning if those writes were copied elsewhere or only hidden, if a cache was "
    "flushed, or if a table, bucket or directory was emptied whose entries may all have been old.",
    reason="Each scheduled run deletes what your users have just stored.",
    fix="Restrict what its command deletes: check the condition, its unit of time, and the host and database.",
)
_OF_A_CLOUD = re.compile(
    r"amazonaws\.com|googleapis\.com|\.windows\.net|(?:locate|default|no) ?credential", re.IGNORECASE
)
_ON_THE_SAME_NODE = "Give it a required podAffinity to the pod that has this volume, or use a ReadWriteMany volume."


def judge_cron_jobs(observations: Sequence[Observation], inventory: Inventory) -> Iterator[Result]:
    """``observations``: those of the CronJobs, and how the workloads have started."""
    subjects, starts = Subjects(inventory), Start.all_in(observations)
    for skipped in CronJobSkipped.all_in(observations):
        details: Details = {"place": subjects.place(skipped.target), "fix": skipped.fix}
        yield FAILS.unknown(
            skipped.target,
            f"It was not run: {skipped.message}.",
            **details | not_checked(NotChecked.REPORTED_ELSEWHERE),
        )
    destructive: list[CronJobRun] = []
    for run in CronJobRun.all_in(observations):
        earlier = [other.target for other in destructive if not set(other.needs).isdisjoint(run.needs)]
        yield from _judge_run(run, earlier, starts, subjects)
        of_data = list(_judge_data(run, [seen for seen in observations if seen.target == run.target], subjects))
        if any(result.status is Status.FAIL for result in of_data):
            destructive.append(run)
        yield from (replace(result, place=subjects.place(run.target), fidelity=run.fidelity) for result in of_data)


def _is_still_running(run: CronJobRun) -> bool:
    return run.cause is not None and not run.cause.definite


def _judge_run(
    run: CronJobRun, earlier: Sequence[str], starts: Sequence[Start], subjects: Subjects
) -> Iterator[Result]:
    """``earlier``: the CronJobs that had deleted data which it may need."""
    details: Details = {"place": subjects.place(run.target), "fidelity": run.fidelity}
    cause = run.cause
    if run.dropped_to and not subjects.foreign_policy([run.target, *run.dropped_to]):
        details["fix"] = "Allow its pods' labels in the NetworkPolicies, for its egress and for that ingress."
        details["facts"] = Facts(problem=Problem.CONNECTION_DROPPED)
        yield FAILS.failed(
            run.target, f"It hangs: its connection to {subjects.names(run.dropped_to)} is dropped.", **details
        )
    elif cause and _is_still_running(run):
        details["fix"] = "With --complete, sim waits longer."
        message = "It was still running when sim stopped waiting."
        yield FAILS.unknown(
            run.target, message, cause.message, *log_lines(cause.log), **details | not_checked(NotChecked.TOO_LONG)
        )
    elif cause is None and (errors := error_lines(run.log)):
        details["fix"] = "If that error matters, let the script fail on it: set -e -o pipefail."
        message = "It completes, but its log has an error."
        yield FAILS.failed(run.target, message, f"log: {errors[-1]}", **details | {"severity": Severity.WARNING})
    else:
        if cause:
            run = replace(run, cause=replace(cause, doubt=cause.doubt or _doubt(run, cause, earlier, subjects)))
        for result in judge_workloads([*starts, run], subjects, shared=False):
            if result.subject == run.target and result.rule is NOT_STARTED:
                yield _of_a_cron_job(result)


def _of_a_cron_job(result: Result) -> Result:
    if result.facts.reason == "FailedAttachVolume":
        return replace(result, rule=FAILS, fix=_ON_THE_SAME_NODE)
    may_be_this_machine = result.facts.reason == "DeadlineExceeded"
    return replace(result, rule=FAILS, severity=Severity.WARNING if may_be_this_machine else result.severity)


def _doubt(run: CronJobRun, cause: NotReady, earlier: Sequence[str], subjects: Subjects) -> str:
    """What may excuse a CronJob, beyond what excuses a Job in step 3; empty if nothing does."""
    failure = Failure.of_start(run.target, cause)
    if not failure.is_of_the_program or failure.has_broken_command or failure.lacks_a_variable:
        return ""
    is_silent = not error_lines(failure.log)
    if failure.says(_OF_A_CLOUD) or (run.names_outside_host and (is_silent or failure.says(NETWORK_ERROR))):
        return "it needs a host outside the cluster, which pods cannot reach here"
    if run.down:
        return f"{subjects.names(run.down)} had failed before it ran"
    if earlier and (is_silent or failure.says(NO_SCHEMA, NO_FILE)):
        return f"the CronJob {subjects.names(earlier)} had deleted data before it ran"
    if any(map(is_supplied, run.needs)) and failure.says(FROM_A_SERVER):
        return "sim has supplied its server, with only the accounts and tables of your applications"
    return ""


def _judge_data(run: CronJobRun, observations: Sequence[Observation], subjects: Subjects) -> Iterator[Result]:
    """One result: the gravest loss. A journey's missing writes explain what else has been emptied."""
    writes, contents = WritesReadBack.all_in(observations), ContentsCompared.all_in(observations)
    missed = [read for read in writes if read.is_ok and read.missing]
    losses = list(filter(None, map(_lost_writes, missed)))
    is_archiving = bool(missed) and not losses
    losses += filter(None, (_lost_contents(each, subjects) for each in contents if each.is_wiped or not is_archiving))
    unread = [f"journey {read.journey}: {read.message}" for read in writes if not read.is_ok]
    unread += [f"{subjects.name(each.holder)} could not be read" for each in contents if not each.is_ok]
    if losses:
        (severity, message), *others = sorted(losses, key=lambda loss: loss[0].rank)
        severity = Severity.WARNING if _is_still_running(run) else severity  # it may be about to put them back
        yield DELETES_DATA.failed(run.target, message, *(other for _, other in others), severity=severity)
    elif any(read.written and not read.is_ok for read in writes) or not all(each.is_ok for each in contents):
        yield DELETES_DATA.unknown(run.target, "The data could not be read after its run.", *unread)
    elif run.is_ok and len(unread) < len(writes) + len(contents):
        kept = [f"the new writes of journey {read.journey}" for read in writes if read.is_ok]
        kept += [f"the data of {subjects.name(each.holder)}" for each in contents]
        moves = [
            f"it has moved those of journey {read.journey} to {some(list(map(str, read.after)))}" for read in missed
        ]
        yield DELETES_DATA.passed(run.target, f"Still there after its run: {some(kept)}.", *moves, *unread)
    elif run.is_ok:
        yield DELETES_DATA.unknown(
            run.target, "sim could read no data within its reach.", *unread, **not_checked(NotChecked.NO_ACCESS)
        )


def _lost_writes(read: WritesReadBack) -> tuple[Severity, str] | None:
    """None if it has archived them within their server. A copy elsewhere may be only a backup."""
    what = f"{read.missing} of {read.written} writes of journey {read.journey}, seconds old, are missing after its run"
    left = [place for place in read.before if place not in read.after]
    new = [place for place in read.after if place not in read.before]
    if not new and (left or not read.after):
        return Severity.CRITICAL, f"{what}. They were in {listed(map(str, left))}." if left else f"{what}."
    if not read.message and {place.workload for place in new} & {place.workload for place in left}:
        return None
    return Severity.WARNING, f"{what}, but {listed(map(str, new or read.after))} still has them."


def _lost_contents(compared: ContentsCompared, subjects: Subjects) -> tuple[Severity, str] | None:
    name, server = subjects.name(compared.holder), subjects.servers.get(compared.holder)
    if compared.is_flushed and compared.holds_jobs:
        return Severity.CRITICAL, f"It flushes {name}, which holds a job queue."
    if compared.is_flushed:
        return Severity.WARNING, f"It flushes {name}: a key that was seconds old is gone. That suits only a cache."
    if not compared.emptied:
        return None
    if compared.is_wiped and server and not server.store.often_a_cache:
        return Severity.CRITICAL, f"Nothing is left in {name} after its run. It had {some(compared.emptied)}."
    return Severity.WARNING, f"It empties or removes {some(compared.emptied)} of {name}."
