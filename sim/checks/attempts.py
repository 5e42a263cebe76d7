"""Reads a scenario's attempts from its history: what each lost to contention, and whether another is due."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from itertools import pairwise

from sim.checks import operations as ops
from sim.history import ATTEMPT_MARK, Observation, only
from sim.scenario import Evidence
from sim.support.contention import Contention, Period, Shortage
from sim.verdict import Status, Verdict

_RELEASED_BUSY_SHARE = 0.6


def attempts_of(evidence: Evidence) -> list[Evidence]:
    """The evidence of each attempt, in order, with its contention apart from what the scenario observed."""
    seen = evidence.observations
    markers = [number for number, observation in enumerate(seen) if observation.op == ATTEMPT_MARK]
    attempts = []
    for marker, next_marker in pairwise((-1, *markers, len(seen))):
        attempt = seen[marker + 1 : next_marker]
        observed = tuple(observation for observation in attempt if observation.op != ops.CONTENTION)
        attempts.append(replace(evidence, observations=observed, contention=contention_of(attempt)))
    return attempts


def contention_of(attempt: Sequence[Observation]) -> Contention:
    if recorded := only(attempt, ops.CONTENTION):
        return Contention.from_rows(recorded[-1].detail["periods"])
    return _as_released(attempt)


def what_was_short(verdict: Verdict, contention: Contention) -> str:
    """Why an attempt may have ended undecided through no fault of the platform; empty if it was decided."""
    if verdict.status is not Status.UNKNOWN or verdict.beyond_fidelity:
        return ""
    excused = (line for line in verdict.evidence if isinstance(line, Shortage))
    return next(excused, "") or contention.shortage()


def with_shortage(verdict: Verdict, contention: Contention) -> Verdict:
    """An UNKNOWN says what was short, also where the check stumbled over something else first."""
    short = what_was_short(verdict, contention)
    if not short or short in verdict.reason:
        return verdict
    evidence = verdict.evidence if short in verdict.evidence else (*verdict.evidence, short)
    return replace(verdict, reason=f"{verdict.reason}; {short}", evidence=evidence)


def over_attempts(verdicts: Sequence[Verdict]) -> Verdict:
    """The verdict of a scenario that was tried several times: that of the first FAIL, else of the last attempt."""
    decisive = next((verdict for verdict in verdicts if verdict.status is Status.FAIL), verdicts[-1])
    if len(verdicts) == 1:
        return decisive
    listed = [f"attempt {number}: {verdict.status}: {verdict.reason}" for number, verdict in enumerate(verdicts, 1)]
    reason = f"{decisive.reason} ({len(verdicts)} attempts)"
    return replace(decisive, reason=reason, evidence=(*listed, *decisive.evidence))


def released_cpu_share(outside_share: float | None) -> float:
    """Releases up to 0.4 recorded the share of the cores that others used, and took more than 60 % as an excuse."""
    return outside_share if outside_share is not None and outside_share > _RELEASED_BUSY_SHARE else 0.0


def _as_released(attempt: Sequence[Observation]) -> Contention:
    """Each of those figures stands for the time since the one before it, and the last also for the rest."""
    readings = [observation for observation in attempt if observation.detail.get("outside_share") is not None]
    if not readings:
        return Contention()
    times_s = [observation.t_s for observation in attempt]
    ends_s = [reading.t_s + reading.detail.get("effect_after_s", 0.0) for reading in readings]
    bounds_s = (min(times_s) - 1.0, *ends_s[:-1], max(*times_s, *ends_s))
    shares = [released_cpu_share(reading.detail["outside_share"]) for reading in readings]
    spans_s = pairwise(bounds_s)
    return Contention(tuple(Period(*span_s, cpu=share) for span_s, share in zip(spans_s, shares, strict=True)))
