"""The servers that a scenario needs: waits for those that are not ready, and records those that do not run."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from contextlib import suppress
from dataclasses import dataclass, field

from sim.checks.operations import SERVER_DOWN
from sim.documented.backends.stack_under_test import OnCluster
from sim.documented.topology.plan.order import with_dependencies
from sim.errors import SimError
from sim.history import Outcome
from sim.scenario import Scenario, ScenarioContext, ServerState
from sim.support.waiting import poll
from sim.topology.plan.model import Plan, ServerSpec

_VALID_S = 1.0
"""How long a server that was seen running is not looked at again. Most scenarios take milliseconds."""
_RESTART_S = 2.0
"""How long a container may take to come back by itself, when it is first seen down."""
_READY_S = 180.0


@dataclass(slots=True)
class NeededServers:
    """Remembers what it saw from one scenario to the next."""

    _running_at_s: dict[str, float] = field(default_factory=dict)
    _down: set[str] = field(default_factory=set)
    _given_up: frozenset[str] = frozenset()

    def record_down(
        self, scenario: Scenario, context: ScenarioContext, phase: str, follow_pods: Callable[[], None]
    ) -> bool:
        """Record each needed server that does not run; returns whether there is one."""

        def look() -> Mapping[str, ServerState]:
            return {name: state for group in _needed(scenario, context.plan) for name, state in down(group).items()}

        def down(group: tuple[ServerSpec, ...]) -> Mapping[str, ServerState]:
            states = {}
            for server in group:
                if (state := self._state_if_down(context, server)) is None:
                    return {}
                states[server.name] = state
            return states

        def look_again() -> Mapping[str, ServerState]:
            follow_pods()
            return look()

        found = look()
        if found.keys() - self._down:
            found = poll(look_again, context.clock, deadline_s=_RESTART_S, satisfied=lambda seen: not seen, poll_s=0.5)
        self._down.update(found)
        for name, state in found.items():
            detail = {"state": state.state, "exit_code": state.exit_code, "oom_killed": state.oom_killed}
            context.record(SERVER_DOWN, name, Outcome.FAILED, actor="rig", phase=phase, **detail)
        return bool(found)

    def wait_until_ready(self, scenario: Scenario, context: ScenarioContext, stack: OnCluster) -> None:
        """A server that the last drill restarted answers at once, but its Service waits for its readiness probe.

        One that stays unready is waited for only once; the scenarios then meet it as it is.
        """
        self._given_up &= stack.unready_servers()
        awaited = {server.name for group in _needed(scenario, context.plan) for server in group} - self._given_up

        def are_ready() -> bool:
            with suppress(SimError):  # the scenario meets the same error, and records it
                stack.follow_pods()
                return awaited.isdisjoint(stack.unready_servers())
            return True

        if awaited & stack.unready_servers() and not poll(are_ready, context.clock, deadline_s=_READY_S, poll_s=1.0):
            self._given_up |= awaited & stack.unready_servers()

    def forget(self) -> None:
        """Look at every server again next time."""
        self._running_at_s.clear()

    def _state_if_down(self, context: ScenarioContext, server: ServerSpec) -> ServerState | None:
        now_s = context.clock.now_s()
        if now_s - self._running_at_s.get(server.name, -float("inf")) < _VALID_S:
            return None
        try:
            state = context.control.state(server.name)
        except SimError:
            return None  # the engine's fault, which the scenario meets and records
        if state.state != "running" and not _is_replaced(context, server, state):
            return state
        self._running_at_s[server.name] = now_s
        self._down.discard(server.name)
        return None


def _is_replaced(context: ScenarioContext, server: ServerSpec, state: ServerState) -> bool:
    """``sim dev`` stops a service's container, and a program on this machine answers in its place."""
    with suppress(SimError):
        return server.kind in {"gateway", "service"} and state.state == "exited" and context.control.ready(server.name)
    return False


def _needed(scenario: Scenario, plan: Plan) -> Iterator[tuple[ServerSpec, ...]]:
    """Groups of servers, of each of which one must run.

    The scenario needs every server of its kinds. Of what those depend on, one replica is enough.
    """
    own = [server for server in plan.servers if server.kind in scenario.needs]
    yield from ((server,) for server in own)
    used = with_dependencies([server.name for server in own], {server.name: server.after for server in plan.servers})
    replicas: dict[tuple[str, str], list[ServerSpec]] = {}
    for server in plan.servers:
        if server.name in used and server.kind not in scenario.needs:
            replicas.setdefault((server.kind, server.app), []).append(server)
    yield from map(tuple, replicas.values())
