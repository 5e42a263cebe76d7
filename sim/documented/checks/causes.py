"""Reads from a scenario's history what every verdict must say first or in addition, whatever its check found."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from dataclasses import replace

from sim.checks import operations as ops
from sim.history import Observation, only
from sim.verdict import Status, Verdict

BEFORE, AFTER = "before", "after"
INTERRUPTED = "interrupted"
"""The message of a scenario that was interrupted."""
_MOST_NAMED = 3


def servers_down(observations: Sequence[Observation], phase: str) -> tuple[str, ...]:
    """One sentence for each needed server that did not run before the scenario, or after it."""
    return tuple(_down(o) for o in only(observations, ops.SERVER_DOWN) if o.detail.get("phase") == phase)


def as_one_cause(sentences: Sequence[str]) -> str:
    more = f"; {len(sentences) - _MOST_NAMED} more are not running" if len(sentences) > _MOST_NAMED else ""
    return "; ".join(sentences[:_MOST_NAMED]) + more


def absent(observations: Sequence[Observation]) -> frozenset[str]:
    """The documented servers that the stack was started without. A check asks nothing about them."""
    return frozenset(name for o in only(observations, ops.ABSENT) for name in o.detail["servers"])


def rig_faults(observations: Sequence[Observation]) -> tuple[str, ...]:
    return tuple(_fault_text(o) for o in only(observations, ops.RIG_FAULT))


def is_own_scenarios_error(observations: Sequence[Observation]) -> bool:
    """Whether the first of the :func:`rig_faults` is an error in a scenario that the user wrote."""
    faults = only(observations, ops.RIG_FAULT)
    return bool(faults and faults[0].detail.get("own_scenario"))


def was_interrupted(observations: Sequence[Observation]) -> bool:
    return any(
        o.detail.get("message") == INTERRUPTED or o.detail.get("stopped") for o in only(observations, ops.RIG_FAULT)
    )


def rig_left_a_fault(observations: Sequence[Observation]) -> bool:
    """Whether sim crashed, or could not even try to heal a fault. A server that is down afterwards may be its doing."""
    return any(o.detail.get("rig_error") for o in observations if o.op in {ops.FAULT, ops.RIG_FAULT})


def with_absent(verdict: Verdict, observations: Sequence[Observation]) -> Verdict:
    if not (left_out := absent(observations)):
        return verdict
    line = f"skipped, because the stack was started without them: {', '.join(sorted(left_out))}"
    reason = (
        f"{verdict.reason} (on a stack without {len(left_out)} documented server{'' if len(left_out) == 1 else 's'})"
    )
    return replace(
        verdict, reason=reason if verdict.status is Status.PASS else verdict.reason, evidence=(*verdict.evidence, line)
    )


def with_repeats(verdict: Verdict, observations: Sequence[Observation]) -> Verdict:
    repeats = _repeats(observations)
    if not repeats:
        return verdict
    lines = (f"repeated {'once' if n == 1 else f'{n} times'}: {what}" for what, n in repeats.items())
    counted = f"{repeats.total()} repeat{'' if repeats.total() == 1 else 's'}"
    return replace(verdict, reason=f"{verdict.reason} (after {counted})", evidence=(*verdict.evidence, *lines))


def _repeats(observations: Sequence[Observation]) -> Counter[str]:
    """What was tried again and why → how often."""
    return Counter(f"{o.target} ({o.detail.get('why', '')})" for o in only(observations, ops.REPEAT))


def _down(o: Observation) -> str:
    state, code = o.detail.get("state"), o.detail.get("exit_code")
    how = [f"its container is {state}"]
    if code is not None:
        how.append(f"exit code {code}")
    if o.detail.get("oom_killed"):
        how.append("OOMKilled")
    return f"{o.target} is not running ({', '.join(how)})"


def _fault_text(o: Observation) -> str:
    message = str(o.detail.get("message", "")).strip() or "no message"
    return f"{o.target}: {message}" if o.target else message
