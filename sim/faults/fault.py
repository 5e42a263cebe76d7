"""The base of every fault: injects it, verifies its effect, always heals it, and records each step."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import AbstractContextManager, suppress
from dataclasses import dataclass, field, replace
from datetime import UTC, datetime
from functools import partial
from types import TracebackType
from typing import Any, Protocol

from sim.checks.operations import FAULT
from sim.errors import RigError, SimError, Unreachable
from sim.history import Outcome
from sim.scenario import ScenarioContext
from sim.stacks.control import Control
from sim.stacks.undo import ActiveFault, UndoStep, apply_all
from sim.support.stalls import LogStall

INJECT = "inject"
HEAL = "heal"

_POLL_S = 0.05
_POLL_SHARE = 0.01
"""The pause grows to this share of the time waited so far: frequent checks take CPU time from a slow start."""
_EFFECT_DEADLINE_S = 5.0


class Handle(Protocol):
    """The fault is active inside the ``with`` block and is healed on any exit.

    Entering returns whether it took effect.
    """

    def __enter__(self) -> bool: ...
    def __exit__(
        self,
        exc_type: type[BaseException] | None,
        exc_value: BaseException | None,
        traceback: TracebackType | None,
        /,
    ) -> None: ...
    def leave(self, options: str = "") -> None:
        """Keeps the fault active after this process ends, until it is healed by hand."""
        ...


class Fault(Protocol):
    """One way to break one or several servers."""

    @property
    def name(self) -> str: ...
    @property
    def target(self) -> str: ...

    def inject(self, context: ScenarioContext) -> Handle:
        """Prepares the fault; it starts when the handle is entered.

        Records two observations of the operation ``fault``, for the injection and for the healing: OK when its effect
        was verified, FAILED otherwise. Raises RigError when the fault could not be healed.
        """
        ...


@dataclass(frozen=True, slots=True)
class EffectCheck:
    """Whether an expected state was observed, with the evidence.

    ``detail`` is added to the history next to the evidence. ``starting``: a server that runs and does not serve yet.
    """

    seen: bool
    evidence: str
    detail: Mapping[str, Any] = field(default_factory=dict)
    starting: str = ""


@dataclass(frozen=True, slots=True)
class FaultStep:
    """One half of a fault, injection or healing: the action, and a check that it took effect within ``deadline_s``."""

    act: Callable[[Control], None]
    check: Callable[[Control], EffectCheck]
    deadline_s: float = _EFFECT_DEADLINE_S


class ActiveFaultHandle(AbstractContextManager[bool]):
    """Injects a fault when it is entered, and heals it on exit. Every fault's ``inject`` returns one.

    Its undo steps are stored from before the injection until it is healed, so that another process can apply them.
    """

    def __init__(
        self,
        context: ScenarioContext,
        name: str,
        target: str,
        halves: tuple[FaultStep, FaultStep],
        undo_steps: Sequence[UndoStep],
    ) -> None:
        self._context = context
        self._name = name
        self._target = target
        self._injection, self._healing = halves
        self._fault = ActiveFault(
            fault=name,
            targets=tuple(target.split(",")),
            undo_steps=tuple(undo_steps),
            began_at=datetime.now(UTC).isoformat(timespec="milliseconds"),
        )

    def __enter__(self) -> bool:
        self._context.control.record_fault(self._fault)
        try:
            return self._run_step(self._injection, INJECT).seen
        except BaseException:
            self._heal()  # for example an interrupt between the action and the check
            raise

    def __exit__(
        self,
        exc_type: type[BaseException] | None,
        exc_value: BaseException | None,
        traceback: TracebackType | None,
    ) -> None:
        self._heal()

    def add_undo_steps(self, steps: Iterable[UndoStep]) -> None:
        """Stores further undo steps, which only the injection has revealed."""
        self._context.control.clear_fault(self._fault)
        self._fault = replace(self._fault, undo_steps=(*self._fault.undo_steps, *steps))
        self._context.control.record_fault(self._fault)

    def leave(self, options: str = "") -> None:
        """Marks the stored fault as injected by hand, so that no later command heals it unasked."""
        control = self._context.control
        control.clear_fault(self._fault)
        control.record_fault(replace(self._fault, by_hand=True, options=options))

    def _heal(self) -> None:
        """Heals the fault, and forgets its undo steps. Raises RigError, and keeps them, if it has not recovered."""
        began_s = self._context.clock.now_s()
        healed = self._run_step(self._healing, HEAL)
        if not healed.seen:
            waited_s = self._context.clock.now_s() - began_s
            raise RigError(
                f"{self._target} did not recover within {waited_s:.0f} s after {self._name}.",
                evidence=healed.evidence,
                next_step=f"sim logs {self._target.partition(',')[0]}",
            )
        self._context.control.clear_fault(self._fault)

    def _run_step(self, step: FaultStep, phase: str) -> EffectCheck:
        """Runs the action and waits for its effect. Records both with the time of the action."""
        context = self._context
        began_s = context.clock.now_s()
        try:
            step.act(context.control)
            check = wait_for_effect(context, step.check, step.deadline_s)
        except SimError as error:
            blame = {"rig_error": True} if phase == HEAL else {}
            check = EffectCheck(seen=False, evidence=str(error), detail=blame)
        detail = {
            **check.detail,
            "name": self._name,
            "phase": phase,
            "evidence": check.evidence,
            "effect_after_s": round(context.clock.now_s() - began_s, 4),
        }
        outcome = Outcome.OK if check.seen else Outcome.FAILED
        context.record_at(began_s, FAULT, self._target, outcome, actor="fault", **detail)
        return check


def fault_handle(  # noqa: PLR0917 - each argument is one part of a fault: context, name, target, injection, healing
    context: ScenarioContext,
    name: str,
    target: str,
    injection: FaultStep,
    healing: FaultStep,
    undo_steps: Sequence[UndoStep] = (),
) -> ActiveFaultHandle:
    """The handle of one fault. ``target`` is a server name, or several separated by commas."""
    return ActiveFaultHandle(context, name, target, (injection, healing), undo_steps)


def heal_by(
    undo_steps: Sequence[UndoStep], check: Callable[[Control], EffectCheck], deadline_s: float = 10.0
) -> FaultStep:
    """The healing step of a fault that can be undone by stored undo steps alone."""
    return FaultStep(lambda control: apply_all(undo_steps, control), check, deadline_s)


def wait_for_effect(
    context: ScenarioContext, check: Callable[[Control], EffectCheck], deadline_s: float
) -> EffectCheck:
    """Repeats ``check`` until it sees the effect or the deadline has passed, and returns its last answer.

    For a server that is starting, the deadline counts from the last new line in its log.
    """
    clock, control = context.clock, context.control
    began_s = clock.now_s()
    stalls: dict[str, LogStall] = {}

    def log_since_start(server: str) -> str:
        """Omits the server's earlier starts, beside which the lines of this one would not look new."""
        with suppress(Unreachable):  # the next check says what has become of it
            return "\n".join(line for _, line in control.log_lines_since(server, began_s))
        return ""

    def has_timed_out(starting: str, now_s: float) -> bool:
        if not starting:
            return now_s > began_s + deadline_s
        if starting not in stalls:
            stalls[starting] = LogStall(now_s, deadline_s, partial(log_since_start, starting))
        return stalls[starting].stalled(now_s)

    while True:
        effect = check(control)
        if effect.seen:
            return effect
        now_s = clock.now_s()
        if has_timed_out(effect.starting, now_s):
            return effect
        clock.sleep_s(max(_POLL_S, _POLL_SHARE * (now_s - began_s)))
