"""Reads the faults of a drill from the history: name, target, time, and whether injection and healing worked."""

from __future__ import annotations

import math
from collections.abc import Iterable, Sequence
from dataclasses import dataclass

from sim.checks import operations as ops
from sim.checks.findings import Findings
from sim.history import Observation, Outcome, only

INJECT, HEAL = "inject", "heal"


@dataclass(frozen=True, slots=True)
class Outage:
    """One fault on one target. ``effect_s``: when it was observed in force; ``to_s``: when healing began."""

    name: str
    target: str
    from_s: float
    effect_s: float
    to_s: float

    def struck_s(self, operations: Iterable[Observation]) -> float:
        """The best estimate of when the fault took effect: the last successful response before it was observed."""
        answered = (o.t_s for o in operations if o.outcome is Outcome.OK and self.from_s <= o.t_s <= self.effect_s)
        return max(answered, default=self.from_s)


def last_heal_s(seen: Iterable[Observation]) -> float:
    """When the last healing began; before all times if there was none."""
    return max((o.t_s for o in only(seen, ops.FAULT) if o.detail.get("phase") == HEAL), default=-math.inf)


def check_came_back(heal: Observation, findings: Findings) -> None:
    """A server that was started again and does not serve has failed. Any other fault that stays is the rig's."""
    if heal.outcome is Outcome.OK:
        return
    line = f"{heal.target} did not recover: {heal.detail.get('evidence', '')}"
    if heal.detail.get("container") == "running":
        findings.persists(line, heal.t_s, heal.t_s + heal.detail.get("effect_after_s", 0.0))
    elif "container" in heal.detail:
        findings.failures.append(line)
    else:
        findings.inconclusive.append(line)


def outages(
    seen: Sequence[Observation], findings: Findings, *, wanted: int = 1, may_miss: bool = False
) -> tuple[Outage, ...]:
    """The faults that took effect, by start time. Fewer than ``wanted``, or one never healed, makes the result UNKNOWN.

    So does a fault without effect, unless ``may_miss``: then it is only noted.
    """
    found: list[Outage] = []
    faults = only(seen, ops.FAULT)
    injected = [o for o in faults if o.detail.get("phase") == INJECT]
    healed = [o for o in faults if o.detail.get("phase") == HEAL]
    if not injected and wanted:
        findings.inconclusive.append("no fault was injected")
    for o in injected:
        name, evidence = str(o.detail.get("name", "fault")), o.detail.get("evidence", "")
        heal = next(
            (h for h in healed if h.target == o.target and h.detail.get("name") == name and h.t_s >= o.t_s), None
        )
        if o.outcome is not Outcome.OK:
            missed = f"the fault had no observed effect on {o.target}: {evidence}"
            (findings.notes if may_miss else findings.inconclusive).append(missed)
            if heal is not None:
                healed.remove(heal)
            continue
        findings.notes.append(f"{name} of {o.target} at {o.t_s:.2f} s: {evidence}")
        if heal is None:
            findings.inconclusive.append(f"the healing of {name} of {o.target} was not recorded")
        else:
            healed.remove(heal)
            check_came_back(heal, findings)
        effect_s = o.t_s + float(o.detail.get("effect_after_s", 0.0))
        found.append(Outage(name, o.target, o.t_s, effect_s, math.inf if heal is None else heal.t_s))
    if found and len(found) < wanted:
        findings.inconclusive.append(f"only {len(found)} of {wanted} faults took effect")
    return tuple(sorted(found, key=lambda outage: outage.from_s))
