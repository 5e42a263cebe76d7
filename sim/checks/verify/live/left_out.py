"""What was not tried on a shared cluster, because its owners have not allowed it or it is not there."""

from __future__ import annotations

from sim.result import Origin, Result, Rule, Severity, Step


def left_out_rule(step: Step) -> Rule:
    return Rule(f"{step}-left-out", step, Severity.ERROR, "It was not tried on this cluster")


def left_out(step: Step, what: str, why: str, *, on_purpose: bool = True) -> Result:
    """One that was not left out ``on_purpose`` makes the whole verdict unknown."""
    message = f"Left out: {what}, because {why}."
    return left_out_rule(step).unknown("", message, aspect=what, origin=Origin.SIM, beyond_fidelity=on_purpose)
