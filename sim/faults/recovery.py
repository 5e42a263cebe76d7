"""Shared by faults that stop a server: it is down when its container exited, and back when it runs and serves."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import replace
from functools import partial

from sim.errors import SimError
from sim.faults.fault import EffectCheck, FaultStep
from sim.stacks.control import Control
from sim.stacks.undo import UndoStep, apply_all


def started(target: str, ready: Callable[[], bool], deadline_s: float) -> FaultStep:
    """The healing step: start the server if it is down, and wait until it answers by its own protocol."""
    step = UndoStep("start", target)
    return FaultStep(
        lambda control: apply_all((step,), control), lambda control: serving(control, target, ready), deadline_s
    )


def serving(control: Control, target: str, ready: Callable[[], bool]) -> EffectCheck:
    """Where it does not serve, ``container`` is its state: that is the server's failure, not the rig's."""
    state = control.state(target).state
    detail = {"container": state}
    if state != "running":
        return EffectCheck(seen=False, evidence=f"container {state}", detail=detail)
    try:
        serves = ready()
    except SimError as error:
        return EffectCheck(seen=False, evidence=f"container running, {error.what}", detail=detail, starting=target)
    if serves:
        return EffectCheck(seen=True, evidence="container running, serving")
    return EffectCheck(seen=False, evidence="container running, not serving yet", detail=detail, starting=target)


def all_serving(control: Control, targets: Sequence[str], ready: Callable[[str], bool]) -> EffectCheck:
    """The first server that is not back yet, or that all are."""
    for target in targets:
        check = serving(control, target, partial(ready, target))
        if not check.seen:
            return replace(check, evidence=f"{target}: {check.evidence}")
    return EffectCheck(seen=True, evidence=f"{len(targets)} servers running, serving")


def exited(control: Control, target: str, exit_code: int | None = None) -> EffectCheck:
    state = control.state(target)
    seen = state.state == "exited" and exit_code in {None, state.exit_code}
    return EffectCheck(seen, f"container {state.state}, exit code {state.exit_code}")
