"""What was not tried on a shared cluster, because its owners have not allowed it or it is not there."""

from __future__ import annotations

from sim.not_checked import NotChecked
from sim.result import Origin, Result, Rule, Severity, Step


def left_out_rule(step: Step) -> Rule:
    return Rule(
        f"{step}-left-out",
        step,
        Severity.ERROR,
        "A check was skipped on this cluster",
        finds="With `--context`, a check or a drill was skipped: a permission or a label is missing, it needs sim's "
        "own nodes, or it could destroy data. It is reported as not checked, or as UNKNOWN if that was not intended.",
        reason="The verdict does not cover what was skipped, so a defect there goes unnoticed.",
        fix="Grant the Role from --print-role and label the namespace sim.local/drills=allowed, or run without "
        "--context on sim's own cluster.",
        can_fail=False,
    )


def left_out(step: Step, what: str, why: str, *, on_purpose: bool = True) -> Result:
    """The result of a skipped check. Unless it was skipped ``on_purpose``, the whole verdict is unknown."""
    message = f"Skipped: {what}, because {why}."
    reason = NotChecked.ON_YOUR_CLUSTER if on_purpose else None
    return left_out_rule(step).unknown("", message, aspect=what, origin=Origin.SIM, not_checked=reason)
