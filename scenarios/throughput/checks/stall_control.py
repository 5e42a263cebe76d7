"""The control of a latency measurement: a server is paused briefly on purpose, and the latency must show it."""

from __future__ import annotations

from collections.abc import Sequence

from sim.checks import operations as ops
from sim.checks.findings import Findings
from sim.history import Observation, Outcome, only

STALL_SHARE = 0.9
"""The share of the stall that the slowest request around it must show."""


def check_stall(observations: Sequence[Observation], slowest_s: float, findings: Findings, *, digits: int = 1) -> None:
    """``slowest_s`` is the slowest response of the segment that contains the stall; ``digits`` rounds the numbers."""
    phases = {str(o.detail.get("phase")): o for o in only(observations, ops.FAULT) if o.detail.get("name") == "pause"}
    injected, healed = phases.get("inject"), phases.get("heal")
    if injected is None or healed is None:
        findings.inconclusive.append(
            "the control was not completed: nothing shows that the latency would reveal a stall"
        )
        return
    if Outcome.FAILED in {injected.outcome, healed.outcome}:
        findings.inconclusive.append(f"the control's stall had no observed effect: {injected.detail.get('evidence')}")
        return
    stall_s = healed.t_s - injected.t_s - float(injected.detail.get("effect_after_s", 0.0))
    findings.numbers["control_stall_ms"] = round(1000 * stall_s, digits)
    findings.numbers["control_max_ms"] = round(1000 * slowest_s, digits)
    seen = f"{injected.target} was paused for {stall_s * 1000:.0f} ms, the slowest took {slowest_s * 1000:.0f} ms"
    if stall_s <= 0 or slowest_s < STALL_SHARE * stall_s:
        findings.inconclusive.append(f"the latency does not reveal stalls: {seen}")
    else:
        findings.notes.append(f"control: {seen}")
