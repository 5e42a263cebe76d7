"""Checks the gateway's responses to too many requests and to a service that does not answer."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable
from dataclasses import dataclass

from sim.checks import operations as ops
from sim.documented.checks.facts import combine
from sim.documented.checks.journey import PROBLEM
from sim.history import Observation, only
from sim.scenario import Evidence
from sim.verdict import Status, Verdict, failed, unknown

_TOO_MANY_REQUESTS, _UNAVAILABLE, _GATEWAY_TIMEOUT = 429, 503, 504


@dataclass(frozen=True, slots=True)
class Refusals:
    """``journey`` checks the steps. In addition a burst must get 429, and a silent service 504 and then 503."""

    journey: Callable[[Evidence], Verdict]

    def __call__(self, evidence: Evidence) -> Verdict:
        return combine(
            self.journey(evidence),
            _check_statuses(only(evidence.observations, ops.BURST), (_TOO_MANY_REQUESTS,), "a burst"),
            _check_statuses(
                only(evidence.observations, ops.DARK), (_GATEWAY_TIMEOUT, _UNAVAILABLE), "a silent service"
            ),
        )


def _check_statuses(answers: tuple[Observation, ...], wanted: tuple[int, ...], what: str) -> Verdict:
    """Each of the statuses must occur, as a problem document with a Retry-After header (504 needs none)."""
    seen = Counter(int(o.detail.get("status", 0)) for o in answers)
    label = what.rpartition(" ")[2]
    numbers = {f"{label}_answered_{status}": float(count) for status, count in sorted(seen.items())}
    missing = [status for status in wanted if not seen[status]]
    if not answers or seen[0]:
        return unknown(f"{what}: {seen[0] or 'all'} answers are missing", numbers=numbers)
    if missing:
        return failed(f"{what} was never answered {' or '.join(map(str, missing))}", f"{dict(seen)}", numbers=numbers)
    bad = [
        f"{what}: {o.detail['status']} is {o.detail.get('content_type') or 'nothing'}, and lacks the problem "
        "document or Retry-After"
        for o in answers
        if int(o.detail["status"]) in wanted
        and (
            o.detail.get("content_type") != PROBLEM
            or (int(o.detail["status"]) != _GATEWAY_TIMEOUT and not o.detail.get("retry_after"))
        )
    ]
    if bad:
        return failed(bad[0], *bad[:10], numbers=numbers)
    return Verdict(
        Status.PASS, f"{what} was answered {' and '.join(map(str, wanted))}", (f"{what}: {dict(seen)}",), numbers
    )
