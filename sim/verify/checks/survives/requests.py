"""Which HTTP requests count for a drill, and how their failures are worded."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterable, Sequence
from typing import TypeVar

from sim.history import Outcome
from sim.verify.events.clients import FirstAnswer, RouteName, ServiceRequest
from sim.verify.events.common import HttpOutcome

_FAILURES = {"cut": "cut off", "timeout": "timed out"}
_Sent = TypeVar("_Sent", ServiceRequest, FirstAnswer)


def requests_after_good_baseline(requests: Iterable[ServiceRequest], fault_s: float) -> list[ServiceRequest]:
    """The requests that ended after ``fault_s``, on paths where some had ended before it and none of those failed."""
    by_route: dict[RouteName, list[ServiceRequest]] = defaultdict(list)
    for request in requests:
        by_route[request.route].append(request)
    counting = []
    for sent in by_route.values():
        baseline = {request.outcome for request in sent if request.ended_s < fault_s}
        if Outcome.OK in baseline and Outcome.FAILED not in baseline:
            counting += [request for request in sent if request.ended_s >= fault_s]
    return sorted(counting, key=lambda request: request.t_s)


def failed(requests: Iterable[_Sent]) -> list[_Sent]:
    return [request for request in requests if request.outcome is Outcome.FAILED]


def fails_mostly(requests: Sequence[ServiceRequest]) -> bool:
    """Whether at least half have failed, and more than one: that may have met a stale connection."""
    return len(failed(requests)) >= max(2, len(requests) / 2)


def how_it_failed(answer: HttpOutcome) -> str:
    """``cut off``, ``refused``, ``timed out`` or ``status 503``."""
    if answer.failure:
        return _FAILURES.get(answer.failure, answer.failure)
    return f"status {answer.status}"


def failures_in_words(requests: Iterable[ServiceRequest]) -> str:
    """``GET /: 4 cut off, 2 with status 503``."""
    by_path: dict[str, Counter[str]] = defaultdict(Counter)
    for request in requests:
        how = how_it_failed(request) if request.failure else f"with {how_it_failed(request)}"
        by_path[request.path][how] += 1
    lines = []
    for path, counts in sorted(by_path.items()):
        failures = ", ".join(f"{count} {how}" for how, count in counts.most_common())
        lines.append(f"GET {path}: {failures}")
    return "; ".join(lines)
