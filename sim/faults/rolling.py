"""Rolling restart and rolling image change: one server at a time, the next only when the previous one serves again."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field
from functools import partial

from sim.checks.operations import ROLLED
from sim.engine.container.state import ServerState
from sim.errors import RigError, SimError
from sim.faults.fault import ActiveFaultHandle, EffectCheck, FaultStep, fault_handle, wait_for_effect
from sim.faults.recovery import all_serving, serving
from sim.history import Outcome
from sim.scenario import ScenarioContext
from sim.stacks.control import Control
from sim.stacks.undo import UndoStep, Verb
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
    _before: dict[str, ServerState] = field(default_factory=dict, compare=False)

    @property
    def target(self) -> str:
        return ",".join(self.servers)

    def inject(self, context: ScenarioContext) -> ActiveFaultHandle:
        verb: Verb = "image" if self.change_image else "start"
        return fault_handle(
            context,
            self.name,
            self.target,
            FaultStep(partial(self._roll, context), self._check_rolled),
            FaultStep(partial(self._roll_back, context), self._check_serving, self.deadline_s),
            [UndoStep(verb, server) for server in self.servers],
        )

    def _roll(self, context: ScenarioContext, control: Control) -> None:
        """Replaces the servers one by one, and records how long each waited and was down."""
        for server in self.servers:
            self._before[server] = control.state(server)
        for server in self.servers:
            began_s = context.clock.now_s()
            self._wait_until_may_stop(context, server)
            stopped_s = context.clock.now_s()
            self._restart(control, server)
            self._wait_until_serving(context, server)
            context.record_at(
                stopped_s,
                ROLLED,
                server,
                Outcome.OK,
                actor="fault",
                gate_s=round(stopped_s - began_s, 3),
                down_s=round(context.clock.now_s() - stopped_s, 3),
            )

    def _restart(self, control: Control, server: str) -> None:
        if self.change_image:
            other_image = control.retag_image(server)
            control.stop(server)
            control.replace(server, other_image)
        else:
            control.stop(server)
            control.start(server)

    def _wait_until_may_stop(self, context: ScenarioContext, server: str) -> None:
        def why_not_yet() -> str | None:
            try:
                return None if self.may_stop(server) else "not yet"
            except SimError as error:  # a starting server may not answer yet
                return str(error)

        wait_until(why_not_yet, f"{server} may be stopped", context.clock, deadline_s=self.deadline_s)

    def _wait_until_serving(self, context: ScenarioContext, server: str) -> None:
        began_s = context.clock.now_s()
        check = partial(serving, target=server, ready=partial(self.ready, server))
        effect = wait_for_effect(context, check, self.deadline_s)
        if not effect.seen:
            what = f"{server} serves again: timed out after {context.clock.now_s() - began_s:.0f} s."
            raise RigError(what, evidence=effect.evidence, next_step=f"sim logs {server}")

    def _check_rolled(self, control: Control) -> EffectCheck:
        rolled = [server for server in self.servers if self._has_rolled(control, server)]
        change = "on another image" if self.change_image else "restarted"
        return EffectCheck(len(rolled) == len(self.servers), f"{len(rolled)} of {len(self.servers)} {change}")

    def _has_rolled(self, control: Control, server: str) -> bool:
        now, before = control.state(server), self._before.get(server)
        if before is None or now.state != "running":
            return False
        if self.change_image:
            return now.image_digest != before.image_digest
        return now.started_at != before.started_at

    def _roll_back(self, context: ScenarioContext, control: Control) -> None:
        """Starts each server that is down, or returns it to the plan's image."""
        for server in self.servers:
            if not self.change_image:
                UndoStep("start", server).apply(control)
                continue
            before = self._before.get(server)
            original_digest = before.image_digest if before else ""
            if control.state(server).image_digest != original_digest:
                UndoStep("image", server).apply(control)
                self._wait_until_serving(context, server)

    def _check_serving(self, control: Control) -> EffectCheck:
        return all_serving(control, self.servers, self.ready)
