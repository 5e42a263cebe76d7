"""Crash loop: kills the server each time it is up again. The trigger is the server's state, never a timer."""

from __future__ import annotations

import threading
from collections.abc import Callable
from dataclasses import dataclass, field, replace

from sim.clock import Clock
from sim.errors import SimError
from sim.faults.fault import ActiveFaultHandle, EffectCheck, FaultStep, fault_handle
from sim.faults.recovery import started
from sim.scenario import ScenarioContext
from sim.stacks.control import Control
from sim.stacks.undo import UndoStep, apply_all

_POLL_S = 0.05
_FAREWELL_S = 30.0
_ENOUGH = 2
_EFFECT_DEADLINE_S = 60.0


@dataclass(slots=True)
class _Loop:
    stop: threading.Event = field(default_factory=threading.Event)
    crashes: int = 0
    failure: str = ""
    thread: threading.Thread | None = None


@dataclass(frozen=True, slots=True)
class CrashLoop:
    """``serve_first``: kill the server only once it serves; otherwise while it starts.

    ``deaths``: after this many kills it stays down until it is healed, as during a kubelet's back-off; None means no
    limit. The fault counts as effective after the second kill, or the last of ``deaths``. The loop runs in this
    process, so the fault cannot outlast it.
    """

    target: str
    ready: Callable[[], bool]
    serve_first: bool = False
    deaths: int | None = None
    ready_deadline_s: float = 90.0
    name: str = "crash loop"

    def inject(self, context: ScenarioContext) -> ActiveFaultHandle:
        loop = _Loop()
        heal = started(self.target, self.ready, self.ready_deadline_s)

        def begin(control: Control) -> None:
            loop.thread = threading.Thread(
                target=self._turn, args=(control, context.clock, loop), name=f"crash {self.target}", daemon=True
            )
            loop.thread.start()

        def look(_: Control) -> EffectCheck:
            evidence = loop.failure or f"{loop.crashes} kills by SIGKILL so far"
            return EffectCheck(loop.crashes >= (self.deaths or _ENOUGH) and not loop.failure, evidence)

        def end(control: Control) -> None:
            loop.stop.set()
            if loop.thread is not None:
                loop.thread.join(_FAREWELL_S)
            apply_all((UndoStep("start", self.target),), control)

        def back(control: Control) -> EffectCheck:
            check = heal.check(control)
            evidence = f"{check.evidence} after {loop.crashes} kills"
            return replace(check, evidence=evidence, detail={"crashes": loop.crashes})

        return fault_handle(
            context,
            self.name,
            self.target,
            FaultStep(begin, look, _EFFECT_DEADLINE_S),
            FaultStep(end, back, self.ready_deadline_s),
            (UndoStep("start", self.target),),
        )

    def _turn(self, control: Control, clock: Clock, loop: _Loop) -> None:
        try:
            while not loop.stop.is_set() and loop.crashes != self.deaths:
                state = control.state(self.target).state
                if state == "running" and (not self.serve_first or self._serves()):
                    control.kill(self.target, "SIGKILL")
                    loop.crashes += 1
                elif state == "exited":
                    control.start(self.target)
                clock.sleep_s(_POLL_S)
        except SimError as error:
            loop.failure = str(error)

    def _serves(self) -> bool:
        try:
            return self.ready()
        except SimError:
            return False
