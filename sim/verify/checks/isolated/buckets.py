"""Step 4: what each bucket allows without credentials, against the topology."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from http import HTTPStatus

from sim.facts import Facts
from sim.history import Observation, Outcome, only
from sim.manifests.discover.inventory import Inventory
from sim.result import Details, Result, Rule, Severity, Step
from sim.support.wording import listed
from sim.topology.model import Topology
from sim.verify.checks.subjects import Subjects, end_of_log, log_lines
from sim.verify.events import operations as ops

OPEN_BUCKET = Rule(
    "bucket-open",
    Step.ISOLATED,
    Severity.CRITICAL,
    "A bucket is open without credentials",
    promise="Buckets are no more open than they should be",
    finds="Without credentials, sim can write to a bucket, or read one that the topology marks as private. Reading "
    "a bucket that is not in the topology is a warning.",
    reason="Anyone who can reach the object store can download, replace or add objects in that bucket.",
    mend="Remove its anonymous policy (mc anonymous set none), and give clients presigned URLs.",
)
MISSING_BUCKET = Rule(
    "bucket-missing",
    Step.ISOLATED,
    Severity.ERROR,
    "A Job succeeds without creating its buckets",
    finds="A Job that runs `mc mb` has completed, but the bucket does not exist in the running object store.",
    reason="The deployment looks successful, and the application's first upload fails with NoSuchBucket.",
    mend="Allow its connection to the object store in the NetworkPolicies, and begin its script with set -e.",
)


def judge_buckets(
    observations: Sequence[Observation], inventory: Inventory, topology: Topology | None
) -> Iterator[Result]:
    subjects, tried = Subjects(inventory), only(observations, ops.BUCKET)
    documented = {each.name: each.policy for each in topology.object_store.buckets} if topology else {}
    for server in dict.fromkeys(each.target for each in tried):
        own = [each for each in tried if each.target == server]
        controls = [each for each in own if each.detail.get("control")]
        if broken := next((each for each in own if each.outcome is Outcome.INDETERMINATE), None):
            yield OPEN_BUCKET.unknown(server, "Its buckets could not be tested.", broken.detail["message"])
        elif not controls or not all(each.outcome is Outcome.OK and _is_closed(each) for each in controls):
            yield OPEN_BUCKET.unknown(
                server, "A new bucket did not reject anonymous requests, so no other bucket was evaluated."
            )
        else:
            for seen in (each for each in own if not each.detail["control"]):
                yield _bucket(seen, documented.get(seen.detail["bucket"], ""), subjects)
    if tried and all(each.outcome is Outcome.OK for each in tried):
        yield from _missing(observations, {each.detail["bucket"] for each in tried}, subjects)


def _missing(observations: Sequence[Observation], existing: set[str], subjects: Subjects) -> Iterator[Result]:
    starts = only(observations, ops.START)
    completed = {each.target: each for each in starts if each.outcome is Outcome.OK and not each.detail["stand_ins"]}
    for job in (each for each in only(observations, ops.BUCKETS_MADE) if each.target in completed):
        if missing := set(job.detail["buckets"]) - existing:
            message = f"It has completed, but these buckets do not exist: {listed(missing)}."
            place = subjects.place(job.target, *job.detail["path"])
            start = completed[job.target].detail
            facts = Facts(quotes=end_of_log(start))
            yield MISSING_BUCKET.failed(job.target, message, *log_lines(start), place=place, facts=facts)


def _is_closed(seen: Observation) -> bool:
    return all(status == HTTPStatus.FORBIDDEN for status in seen.detail["statuses"].values())


def _bucket(seen: Observation, documented: str, subjects: Subjects) -> Result:
    bucket, statuses = seen.detail["bucket"], seen.detail["statuses"]
    allowed = [action for action, status in statuses.items() if status == HTTPStatus.OK]
    evidence = "without credentials: " + ", ".join(f"{action} {status}" for action, status in statuses.items())
    details: Details = {"aspect": bucket, "place": subjects.place(*seen.detail.get("opened_by") or [seen.target])}
    details["facts"] = Facts(bucket=bucket)
    message = f"Anyone can {' and '.join(allowed)} the objects of the bucket {bucket}"
    if "write" in allowed or (allowed and documented == "private"):
        return OPEN_BUCKET.failed(
            seen.target, f"{message}{', which should be private' * (documented == 'private')}.", evidence, **details
        )
    if allowed and not documented:
        details["severity"] = Severity.WARNING
        return OPEN_BUCKET.failed(seen.target, f"{message}.", evidence, **details)
    if allowed:
        return OPEN_BUCKET.passed(seen.target, f"{message}, which is meant to be public.", evidence, **details)
    if seen.outcome is Outcome.OK and _is_closed(seen):
        return OPEN_BUCKET.passed(seen.target, f"The bucket {bucket} is private.", evidence, **details)
    return OPEN_BUCKET.unknown(seen.target, f"The bucket {bucket} gave no clear answer.", evidence, **details)
