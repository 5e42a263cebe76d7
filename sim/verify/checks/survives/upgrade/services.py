"""Whether the Services stay up during the upgrade, and the applications answer after it."""

from __future__ import annotations

import math
from collections.abc import Sequence
from http import HTTPStatus

from sim.checks.recovery import lasted
from sim.checks.timed import shortage_in
from sim.facts import Facts, Problem
from sim.history import Observation, Outcome
from sim.not_checked import NotChecked
from sim.result import Details, Result, Rule, Severity, Step
from sim.support.wording import counted
from sim.verify.checks.outcome import not_checked
from sim.verify.checks.predicted import upgrade as predicted
from sim.verify.checks.subjects import Subjects, end_of_log, log_lines
from sim.verify.checks.survives.requests import failures_in_words, how_it_failed, requests_after_good_baseline
from sim.verify.events.clients import ServiceRequest
from sim.verify.events.upgrade import Answers, ServiceGap

BREAKS_REQUESTS = Rule(
    f"{predicted.PREFIX}breaks-requests",
    Step.SURVIVES,
    Severity.ERROR,
    "An application fails requests after the upgrade",
    promise="Applications answer after the upgrade",
    finds="With `--against`: a path that answered on the old version still fails 60 s after the new version was "
    "applied over it.",
    reason="Tests on an empty database pass, but production has the old version's schema and data, and fails as "
    "soon as the release is deployed.",
    fix="Try the path on a fresh installation of the new version. If it works there, the schema, data or accounts of "
    "the old version need a migration; otherwise correct the new version's code or settings.",
)
DOWNTIME = Rule(
    f"{predicted.PREFIX}downtime",
    Step.SURVIVES,
    Severity.WARNING,
    "A Service is down during the upgrade",
    promise="Services stay up during the upgrade",
    finds="With `--against`: while the new version is applied, a Service has no endpoints for 0.5 s, or fails every "
    "request for 2 s. It is an error if the endpoints do not come back, and not checked where every rollout has that "
    "downtime.",
    reason="A Service changes at once, but its pods are replaced gradually. Users see errors during this one release.",
    fix="Keep its selector and targetPort valid for both old and new pods until the rollout has finished.",
)
_MIGRATE = "Add a migration for the schema, data or accounts that the old version has left behind."
_CORRECT_THE_RELEASE = "The old data is not the cause: correct the new version's code or settings for that path."
_NO_ENDPOINT_THRESHOLD_S = 0.5
"""A shorter gap is the time between two updates of an EndpointSlice."""
_NO_ANSWER_THRESHOLD_S = 2.0
"""A shorter gap is the few requests that a rollout may drop."""


def judge_answers(answers: Answers, subjects: Subjects) -> Result:
    subject, failing = answers.target, answers.failing
    details: Details = {"place": subjects.place(subject)}
    if failing is None:
        return BREAKS_REQUESTS.passed(subject, "Its pods answer the paths that they answered before.", **details)
    message = f"GET {failing.path} worked before the upgrade, and still fails {failing.after_s:.0f} s after it."
    evidence = (f"{failing.pod}: {how_it_failed(failing)}", *log_lines(failing.log))
    if failing.failure == "timeout" and (shortage := shortage_in(failing)):
        return BREAKS_REQUESTS.unknown(subject, message, *evidence, shortage, **details | {"shortage": shortage})
    if failing.works_when_fresh is not None:
        message += f" On a fresh installation it {'works' if failing.works_when_fresh else 'fails too'}."
        details["fix"] = _MIGRATE if failing.works_when_fresh else _CORRECT_THE_RELEASE
    problem = Problem.FAILS_WHEN_FRESH if failing.works_when_fresh is False else None
    details["facts"] = Facts(problem=problem, quotes=end_of_log(failing.log), values=(failing.path,))
    return BREAKS_REQUESTS.failed(subject, message, *evidence, **details)


def judge_downtime(gap: ServiceGap, history: Sequence[Observation], began_s: float, subjects: Subjects) -> Result:
    """The downtime of one Service: the time without an endpoint, or in which all requests on a path failed."""
    sent = [request for request in ServiceRequest.all_in(history) if request.port in gap.ports]
    with_baseline = requests_after_good_baseline(sent, began_s)
    failures = _longest_failure(with_baseline)
    failing_s = _duration_s(failures)
    outage_s = max(failing_s, gap.without_endpoint_s)
    details: Details = {"place": subjects.place(gap.target), "numbers": {"outage_s": round(outage_s, 2)}}
    evidence = [failures_in_words(failures)] if failures else []
    if gap.outcome is Outcome.FAILED:
        return _judge_downtime(
            gap, "It has no endpoint since the upgrade.", evidence, details | {"severity": Severity.ERROR}
        )
    if gap.without_endpoint_s >= _NO_ENDPOINT_THRESHOLD_S:
        message = f"It had no endpoint for {lasted(gap.without_endpoint_s * 1000)} while the new version was applied."
        return _judge_unless_busy(gap, message, evidence, details, may_be_late=gap.has_lost_readiness)
    if failing_s < _NO_ANSWER_THRESHOLD_S:
        during = [request for request in sent if request.t_s >= began_s]
        return _judge_no_downtime_seen(gap, during, with_baseline, evidence, details)
    message = f"Its requests failed for {lasted(failing_s * 1000)} while the new version was applied."
    details["fix"] = "Let old and new pods both work during the rollout, and be Ready only when they do."
    services = (service for service in subjects.inventory.services if str(service.id) == gap.target)
    details["facts"] = Facts(restarted=tuple(str(each.id) for service in services for each in service.workloads))
    has_timed_out = any(request.failure == "timeout" for request in failures)
    return _judge_unless_busy(gap, message, evidence, details, may_be_late=has_timed_out)


def _judge_unless_busy(
    gap: ServiceGap, message: str, evidence: Sequence[str], details: Details, *, may_be_late: bool
) -> Result:
    """A busy machine lets requests and probes time out. It changes no selector, and deletes no pod."""
    if may_be_late and not gap.expected and (shortage := shortage_in(gap)):
        details = details | {"shortage": shortage} | not_checked(NotChecked.MACHINE)
        return DOWNTIME.unknown(gap.target, message, *evidence, shortage, **details)
    return _judge_downtime(gap, message, evidence, details)


def _judge_downtime(gap: ServiceGap, message: str, evidence: Sequence[str], details: Details) -> Result:
    """FAIL, unless every rollout has that downtime."""
    if gap.expected:
        details = details | {"severity": Severity.WARNING, "fix": ""}
        return DOWNTIME.unknown(
            gap.target, message, gap.expected, *evidence, **details | not_checked(NotChecked.AS_DESIGNED)
        )
    return DOWNTIME.failed(gap.target, message, *evidence, **details)


def _judge_no_downtime_seen(
    gap: ServiceGap,
    during: Sequence[ServiceRequest],
    with_baseline: Sequence[ServiceRequest],
    evidence: Sequence[str],
    details: Details,
) -> Result:
    """PASS, unless a path without a good baseline has failed for long."""
    on_any_path = _longest_failure(during)
    if _duration_s(on_any_path) >= _NO_ANSWER_THRESHOLD_S:
        message = "Its requests failed during the upgrade, but some had done so before it, too."
        return DOWNTIME.unknown(
            gap.target, message, failures_in_words(on_any_path), **details | not_checked(NotChecked.NO_BASELINE)
        )
    message = "It had an endpoint throughout"
    if with_baseline:
        message += f", and {counted(len(with_baseline), 'request')} saw no downtime"
    return DOWNTIME.passed(gap.target, f"{message}.", *evidence, **details)


def _longest_failure(requests: Sequence[ServiceRequest]) -> list[ServiceRequest]:
    """The longest streak of failures on one path. A probe's path may answer all the while."""
    longest: list[ServiceRequest] = []
    longest_s = -math.inf
    streaks: dict[tuple[str, int, str], list[ServiceRequest]] = {}
    for request in requests:
        if not _shows_downtime(request):
            streaks.pop(request.route, None)
            continue
        streak = streaks.setdefault(request.route, [])
        streak.append(request)
        if _duration_s(streak) > longest_s:
            longest, longest_s = streak, _duration_s(streak)
    return longest


def _shows_downtime(request: ServiceRequest) -> bool:
    """Whether it got no answer or a server error. A path that the new program does not have is no downtime."""
    is_server_error = request.status >= HTTPStatus.INTERNAL_SERVER_ERROR
    return request.outcome is Outcome.FAILED and (bool(request.failure) or is_server_error)


def _duration_s(requests: Sequence[ServiceRequest]) -> float:
    return requests[-1].t_s - requests[0].t_s if requests else 0.0
