"""Step 4: what each bucket allows without credentials, against the topology."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from http import HTTPStatus

from sim.facts import Facts
from sim.history import Observation, Outcome
from sim.manifests.discover.inventory import Inventory
from sim.result import Details, Place, Result, Rule, Severity, Step
from sim.support.wording import listed
from sim.topology.model import Topology
from sim.verify.checks.subjects import Subjects, end_of_log, log_lines
from sim.verify.events.isolation import AnonymousAccess, BucketsMade, BucketTest
from sim.verify.events.start import Start

OPEN_BUCKET = Rule(
    "bucket-open",
    Step.ISOLATED,
    Severity.CRITICAL,
    "A bucket is open without credentials",
    promise="Buckets are no more open than they should be",
    finds="Without credentials, sim can write to a bucket, or read one that the topology marks as private. Reading "
    "a bucket that is not in the topology is a warning.",
    reason="Anyone who can reach the object store can download, replace or add objects in that bucket.",
    fix="Remove its anonymous policy (mc anonymous set none), and give clients presigned URLs.",
)
MISSING_BUCKET = Rule(
    "bucket-missing",
    Step.ISOLATED,
    Severity.ERROR,
    "A Job succeeds without creating its buckets",
    finds="A Job that runs `mc mb` has completed, but the bucket does not exist in the running object store.",
    reason="The deployment looks successful, and the application's first upload fails with NoSuchBucket.",
    fix="Allow its connection to the object store in the NetworkPolicies, and begin its script with set -e.",
)


def judge_buckets(
    observations: Sequence[Observation], inventory: Inventory, topology: Topology | None
) -> Iterator[Result]:
    subjects = Subjects(inventory)
    tests = BucketTest.all_in(observations)
    policies = {bucket.name: bucket.policy for bucket in topology.object_store.buckets} if topology else {}
    for server in dict.fromkeys(test.target for test in tests):
        yield from _judge_store(server, [test for test in tests if test.target == server], policies, subjects)
    if tests and all(test.is_ok for test in tests):
        yield from _missing_buckets(observations, tests, subjects)


def _judge_store(
    server: str, tests: Sequence[BucketTest], policies: Mapping[str, str], subjects: Subjects
) -> Iterator[Result]:
    """The results of one object store. ``policies``: those of the topology, by bucket."""
    if broken := next((test for test in tests if test.outcome is Outcome.INDETERMINATE), None):
        yield OPEN_BUCKET.unknown(server, "Its buckets could not be tested.", broken.message)
        return
    if not _control_is_private(tests):
        message = "A new bucket did not reject anonymous requests, so no other bucket was evaluated."
        yield OPEN_BUCKET.unknown(server, message)
        return
    for test in tests:
        if test.access and not test.access.control:
            yield _judge_bucket(test, test.access, policies.get(test.access.bucket, ""), subjects)


def _control_is_private(tests: Sequence[BucketTest]) -> bool:
    controls = [test for test in tests if test.access and test.access.control]
    return bool(controls) and all(map(_is_private, controls))


def _is_private(test: BucketTest) -> bool:
    if not test.is_ok or test.access is None:
        return False
    return all(status == HTTPStatus.FORBIDDEN for status in test.access.statuses.values())


def _judge_bucket(test: BucketTest, access: AnonymousAccess, documented: str, subjects: Subjects) -> Result:
    server, bucket = test.target, access.bucket
    statuses = ", ".join(f"{action} {status}" for action, status in access.statuses.items())
    evidence = f"without credentials: {statuses}"
    details: Details = {"aspect": bucket, "place": _place(server, access, subjects), "facts": Facts(bucket=bucket)}
    allowed = [action for action, status in access.statuses.items() if status == HTTPStatus.OK]
    if _is_private(test):
        return OPEN_BUCKET.passed(server, f"The bucket {bucket} is private.", evidence, **details)
    if not allowed:
        return OPEN_BUCKET.unknown(server, f"The bucket {bucket} gave no clear answer.", evidence, **details)
    message = f"Anyone can {' and '.join(allowed)} the objects of the bucket {bucket}"
    if documented == "private":
        return OPEN_BUCKET.failed(server, f"{message}, which should be private.", evidence, **details)
    if "write" in allowed:
        return OPEN_BUCKET.failed(server, f"{message}.", evidence, **details)
    if not documented:
        details["severity"] = Severity.WARNING
        return OPEN_BUCKET.failed(server, f"{message}.", evidence, **details)
    return OPEN_BUCKET.passed(server, f"{message}, which is meant to be public.", evidence, **details)


def _place(server: str, access: AnonymousAccess, subjects: Subjects) -> Place:
    """The command that sets the bucket's policy, or else its server."""
    if not access.opened_by:
        return subjects.place(server)
    workload, *field = access.opened_by
    return subjects.place(str(workload), *field)


def _missing_buckets(
    observations: Sequence[Observation], tests: Sequence[BucketTest], subjects: Subjects
) -> Iterator[Result]:
    existing = {test.access.bucket for test in tests if test.access}
    completed = {start.target: start for start in Start.all_in(observations) if start.is_ok and not start.stand_ins}
    for job in BucketsMade.all_in(observations):
        missing = set(job.buckets) - existing
        if missing and job.target in completed:
            log = completed[job.target].log
            yield MISSING_BUCKET.failed(
                job.target,
                f"It has completed, but these buckets do not exist: {listed(missing)}.",
                *log_lines(log),
                place=subjects.place(job.target, *job.path),
                facts=Facts(quotes=end_of_log(log)),
            )
