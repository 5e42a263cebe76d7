"""Tells why each request failed while a workload's pods were replaced."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from dataclasses import dataclass
from statistics import median

from sim.checks.timed import shortage_in
from sim.verify.checks.subjects import Subjects
from sim.verify.checks.survives.requests import failed, how_it_failed
from sim.verify.checks.survives.turns import Turn
from sim.verify.events.clients import AvailabilitySample, FirstAnswer, ServiceRequest
from sim.verify.events.pods import PodEnding, PodTransition

_ENDPOINT_PROPAGATION_DELAY_S = 2.0
"""Every cluster may send requests to a pod for this long after it has begun to end. Longer is the machine's delay."""
_OF_CONNECTIONS = frozenset({"cut", "refused"})


@dataclass(frozen=True, slots=True)
class PodReplacement:
    """The requests to one workload in one turn that replaced its pods."""

    turn: Turn
    sent: Sequence[ServiceRequest]
    dropped: Sequence[ServiceRequest]
    """Those that failed at an old pod."""
    unready: Sequence[ServiceRequest] = ()
    """Those that failed at a new pod."""
    doubtful: Sequence[ServiceRequest] = ()
    """Those that failed, but may have done so because of the machine."""
    failed_first_answers: Sequence[FirstAnswer] = ()
    """Those of new pods that were Ready."""


def replacement_in(turn: Turn, subject: str, needs: Collection[str], subjects: Subjects) -> PodReplacement | None:
    """The workload's replacement in that turn; None if the turn shows nothing about it."""
    sent = turn.requests_to(subject)
    if not sent or not _stayed_available(turn, subject, needs, subjects):
        return None
    if not turn.changes(subject, PodTransition.UNREADY):
        return _classify_failures(turn, subject, sent, has_policies=any(subjects.inventory.of("NetworkPolicy")))
    # An unready pod explains a refusal or a timeout, but no connection that was cut.
    ends_s = _pod_ends_s(turn, subject)
    cut = [request for request in failed(sent) if request.failure == "cut" and _fell_on_an_end(request, ends_s, sent)]
    return PodReplacement(turn, sent, dropped=cut) if cut else None


def _stayed_available(turn: Turn, subject: str, needs: Collection[str], subjects: Subjects) -> bool:
    """Whether the workload and all that it needs always had a pod left. Downtime has other rules."""
    services = (service for service in subjects.inventory.services if service.selects_one_pod)
    addressed_by_pod = {str(workload.id) for service in services for workload in service.workloads}
    for dependency in set(turn.hit).intersection(needs) - {subject}:
        if dependency in subjects.servers or dependency in addressed_by_pod or not _had_a_pod_left(turn, dependency):
            return False
    return _had_a_pod_left(turn, subject) and not turn.changes(subject, PodTransition.RESTARTED)


def _had_a_pod_left(turn: Turn, subject: str) -> bool:
    samples = turn.of(AvailabilitySample, subject)
    return bool(samples) and all(sample.left for sample in samples)


def _classify_failures(
    turn: Turn, subject: str, sent: Sequence[ServiceRequest], *, has_policies: bool
) -> PodReplacement:
    is_contended = bool(shortage_in(turn.end))
    # An error status may be passed on from another program, which need not be named in the manifests.
    statuses_are_its_own = not _another_loses_connections(turn, subject)
    may_be_blocked = is_contended and has_policies  # the policies of its servers admit a new pod only after a while
    first_answers = _failed_first_answers(
        turn, subject, sent, with_statuses=statuses_are_its_own and not may_be_blocked
    )
    failures_of_new_pods = set(map(how_it_failed, first_answers))
    ends_s = _pod_ends_s(turn, subject)
    dropped, unready, doubtful = [], [], []
    for request in failed(sent):
        if how_it_failed(request) in failures_of_new_pods:
            unready.append(request)
        elif not request.failure and (request.probe or not statuses_are_its_own):
            continue  # a pod that stops may fail its readiness probe on purpose
        elif _was_dropped(request, ends_s, sent, is_contended=is_contended):
            dropped.append(request)
        else:
            doubtful.append(request)
    return PodReplacement(
        turn, sent, dropped=dropped, unready=unready, doubtful=doubtful, failed_first_answers=first_answers
    )


def _another_loses_connections(turn: Turn, subject: str) -> bool:
    return any(
        any(request.failure for request in turn.requests_to(workload)) or not _had_a_pod_left(turn, workload)
        for workload in turn.hit
        if workload != subject
    )


def _failed_first_answers(
    turn: Turn, subject: str, sent: Sequence[ServiceRequest], *, with_statuses: bool
) -> list[FirstAnswer]:
    """The refusals of new pods on the paths that count, and ``with_statuses`` also their error statuses."""
    paths = {(request.port, request.path) for request in sent}
    answers = [answer for answer in failed(turn.of(FirstAnswer, subject)) if (answer.port, answer.path) in paths]
    return [answer for answer in answers if answer.failure == "refused" or (with_statuses and not answer.failure)]


def _was_dropped(
    request: ServiceRequest, ends_s: Sequence[float], sent: Sequence[ServiceRequest], *, is_contended: bool
) -> bool:
    if request.failure in _OF_CONNECTIONS and _fell_on_an_end(request, ends_s, sent):
        return True
    return bool(ends_s) and not is_contended and request.failure != "timeout"


def _pod_ends_s(turn: Turn, subject: str) -> list[float]:
    """When its pods began to end; of those with a preStop pause, only the first.

    After such a pause, what fails as the second pod ends may have been routed to the first, and much too late.
    """
    endings = enumerate(turn.of(PodEnding, subject))
    return [ending.t_s for index, ending in endings if index == 0 or not ending.pre_stop]


def _fell_on_an_end(request: ServiceRequest, ends_s: Sequence[float], sent: Sequence[ServiceRequest]) -> bool:
    """Whether a pod ended around that time. The watch may report it a moment after its requests have failed."""
    is_near_an_end = any(
        request.t_s - _ENDPOINT_PROPAGATION_DELAY_S <= end_s <= request.ended_s + _ENDPOINT_PROPAGATION_DELAY_S
        for end_s in ends_s
    )
    return is_near_an_end and not _was_stalled(request, sent)


def _was_stalled(request: ServiceRequest, sent: Sequence[ServiceRequest]) -> bool:
    """Whether it took far longer than usual. A pod without CPU may not get to it before its preStop pause is over."""
    latencies_s = [answered.latency_s for answered in sent if answered.is_ok and answered.path == request.path]
    usual_s = median(latencies_s) if latencies_s else 0.0
    return request.latency_s > usual_s + _ENDPOINT_PROPAGATION_DELAY_S
