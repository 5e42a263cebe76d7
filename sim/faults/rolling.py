"""Rolling restart and rolling image change: one server at a time, the next only when the previous one serves again."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field
from functools import partial

from sim.checks.operations import ROLLED
from sim.errors import RigError, SimError
from sim.faults.fault import ActiveFaultHandle, EffectCheck, FaultStep, fault_handle, wait_for_effect
from sim.faults.recovery import all_serving, serving
from sim.history import Outcome
from sim.scenario import ScenarioContext
from sim.stacks.control import Control
from sim.stacks.undo import UndoStep, apply_all
from sim.support.waiting import wait_until


@dataclass(frozen=True, slots=True)
class Rolling:
    """Restarts ``servers`` in that order before the block begins. ``ready`` returns whether one serves.

    ``may_stop`` is checked before each stop, and the server is stopped only once it returns True (RabbitMQ's
    ``check_if_node_is_quorum_critical``). With ``change_image`` each server gets an image with the same content and
    another digest, and healing returns it to the plan's image.
    """

    servers: tuple[str, ...]
    ready: Callable[[str], bool]
    may_stop: Callable[[str], bool] = lambda _: True
    change_image: bool = False
    deadline_s: float = 90.0
    name: str = "rolling restart"
    _before: dict[str, tuple[str, str]] = field(default_factory=dict, compare=False)

    @property
    def target(self) -> str:
        return ",".join(self.servers)

    def inject(self, context: ScenarioContext) -> ActiveFaultHandle:
        verb = "image" if self.change_image else "start"
        undo_steps = [UndoStep(verb, server) for server in self.servers]  # type: ignore[arg-type]
        return fault_handle(
            context,
            self.name,
            self.target,
            FaultStep(lambda control: self._roll(context, control), self._rolled),
            FaultStep(lambda control: self._back(context, control), self._restored, self.deadline_s),
            undo_steps,
        )

    def _roll(self, context: ScenarioContext, control: Control) -> None:
        for server in self.servers:
            state = control.state(server)
            self._before[server] = (state.started_at, state.image_digest)
        for server in self.servers:
            began_s = context.clock.now_s()
            self._wait_until_spare(context, server)
            down_s = context.clock.now_s()
            if self.change_image:
                variant = control.retag_image(server)
                control.stop(server)
                control.replace(server, variant)
            else:
                control.stop(server)
                control.start(server)
            self._wait_until_serving(context, server)
            context.record_at(
                down_s,
                ROLLED,
                server,
                Outcome.OK,
                actor="fault",
                gate_s=round(down_s - began_s, 3),
                down_s=round(context.clock.now_s() - down_s, 3),
            )

    def _wait_until_spare(self, context: ScenarioContext, server: str) -> None:
        def evidence() -> str | None:
            try:
                return None if self.may_stop(server) else "not yet"
            except SimError as error:  # a starting server may not answer yet
                return str(error)

        wait_until(evidence, f"{server} may be stopped", context.clock, deadline_s=self.deadline_s)

    def _wait_until_serving(self, context: ScenarioContext, server: str) -> None:
        began_s = context.clock.now_s()
        check = partial(serving, target=server, ready=partial(self.ready, server))
        if not (found := wait_for_effect(context, check, self.deadline_s)).seen:
            what = f"{server} serves again: timed out after {context.clock.now_s() - began_s:.0f} s."
            raise RigError(what, evidence=found.evidence, next_step=f"sim logs {server}")

    def _rolled(self, control: Control) -> EffectCheck:
        fresh = [server for server in self.servers if self._is_new(control, server)]
        kind = "on another image" if self.change_image else "restarted"
        return EffectCheck(len(fresh) == len(self.servers), f"{len(fresh)} of {len(self.servers)} {kind}")

    def _is_new(self, control: Control, server: str) -> bool:
        state, before = control.state(server), self._before.get(server)
        if before is None or state.state != "running":
            return False
        return state.image_digest != before[1] if self.change_image else state.started_at != before[0]

    def _back(self, context: ScenarioContext, control: Control) -> None:
        for server in self.servers:
            if not self.change_image:
                apply_all((UndoStep("start", server),), control)
            elif control.state(server).image_digest != self._before.get(server, ("", ""))[1]:
                apply_all((UndoStep("image", server),), control)
                self._wait_until_serving(context, server)

    def _restored(self, control: Control) -> EffectCheck:
        return all_serving(control, self.servers, self.ready)
