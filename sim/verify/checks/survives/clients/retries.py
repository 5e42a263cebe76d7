"""Step 5: what an application under load does to a dependency that is slow, and whether it recovers afterwards."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from sim.checks.timed import shortage_in
from sim.facts import Facts
from sim.history import Observation
from sim.manifests.discover.inventory import Inventory
from sim.not_checked import NotChecked
from sim.result import Details, Origin, Result, Rule, Severity, Step
from sim.verify.checks.contention import undecided_by
from sim.verify.checks.outcome import not_checked
from sim.verify.checks.subjects import Subjects
from sim.verify.events.clients import Stuck
from sim.verify.events.pairs import SlowedDown

_LIMIT_RETRIES = (
    "Retry a call at most once and after a random pause, or limit retries to a share of all calls. Give up the calls "
    "of a request whose client has left."
)
MULTIPLY = Rule(
    "retries-multiply-calls",
    Step.SURVIVES,
    Severity.WARNING,
    "Retries multiply the calls to a slow dependency",
    promise="A slow dependency gets few more calls than usual",
    finds="In the drill `slow+load`, a dependency gets at least 2.5 times its usual calls from one client, and as "
    "many for each request that waits for it. The rate is that of the "
    "Service's objective, up to 60 a second, or else up to 20.",
    reason="A dependency that is slow because it is overloaded gets several times the load, and cannot catch up.",
    fix=_LIMIT_RETRIES,
)
STAYS_DOWN = Rule(
    "outage-outlasts-its-cause",
    Step.SURVIVES,
    Severity.ERROR,
    "An application under load does not recover when a slow dependency has",
    promise="Applications recover under load once a dependency is fast again",
    finds="In the drill `slow+load`, requests that succeeded before still fail 60 s after the delay has ended, while "
    "the same load goes on.",
    reason="Its retries or its backlog now cause the overload themselves, until somebody stops the traffic.",
    fix=f"{_LIMIT_RETRIES} Bound each queue, and reject what does not fit.",
)
_MULTIPLIED = 2.5
"""A single retry doubles the calls."""
_STALL_S = 10.0


def judge_retries(observations: Sequence[Observation], inventory: Inventory) -> Iterator[Result]:
    subjects = Subjects(inventory)
    stuck = {(each.part, each.target) for each in Stuck.all_in(observations)}
    for slowed in SlowedDown.all_in(observations):
        details: Details = {
            "aspect": subjects.name(slowed.dependency),
            "place": subjects.place(slowed.target),
            "origin": Origin.IMAGES,
            "facts": Facts(drills=(slowed.part,), faulted=(slowed.dependency,)),
        }
        yield _judge_calls(slowed, details, subjects)
        needed_a_restart = any((slowed.part, each) in stuck for each in (slowed.target, *slowed.requested))
        yield _judge_recovery(slowed, details, subjects, needed_a_restart=needed_a_restart)


def _judge_calls(slowed: SlowedDown, details: Details, subjects: Subjects) -> Result:
    # A cache that is no longer filled lets each request through, which is no retry.
    factor = slowed.slow_calls_per_s / max(slowed.usual_calls_per_s, slowed.delayed_per_s)
    name = subjects.name(slowed.dependency)
    message = f"While {name} answered {slowed.delay_s:g} s late, it called that {factor:.1f} times as often as needed."
    calls = f"{slowed.slow_calls_per_s:g} calls a second in place of {slowed.usual_calls_per_s:g}"
    evidence = [f"{calls}, for {slowed.delayed_per_s:g} requests a second that waited for it"]
    if slowed.requested != (slowed.target,):
        evidence.append(f"the requests went through {subjects.names(slowed.requested)}, which may be what retries")
    details = details | {"numbers": {"factor": round(factor, 1)}}
    if factor < _MULTIPLIED:
        return MULTIPLY.passed(slowed.target, message, *evidence, **details)
    return MULTIPLY.failed(slowed.target, message, *evidence, **details)


def _judge_recovery(slowed: SlowedDown, details: Details, subjects: Subjects, *, needed_a_restart: bool) -> Result:
    subject = slowed.target
    when = f"{slowed.recovery_s:.0f} s after {subjects.name(slowed.dependency)} was fast again"
    if slowed.is_ok:
        return STAYS_DOWN.passed(subject, f"Under load, its requests succeeded {when}.", **details)
    message = f"At {slowed.rate_per_s:g} requests a second, which it had carried before, they still failed {when}."
    evidence = [f"the latest failure: {slowed.message}"] if slowed.message else []
    if needed_a_restart:  # so the load is not the cause
        return STAYS_DOWN.unknown(subject, message, *evidence, **details | not_checked(NotChecked.REPORTED_ELSEWHERE))
    if shortage := shortage_in(slowed, _STALL_S):
        return STAYS_DOWN.unknown(subject, message, *evidence, shortage, **details | undecided_by(slowed))
    return STAYS_DOWN.failed(subject, message, *evidence, **details)
