"""A ScenarioContext without containers: its control keeps the servers' states in memory."""

from __future__ import annotations

import random
from collections.abc import Sequence
from dataclasses import dataclass, field, replace
from typing import Any, cast

from sim.clock import Clock, SteppedClock
from sim.documented.servers.planning.pods import build_plan
from sim.errors import RigError
from sim.faults.by_hand import context_on
from sim.history import History, Outcome
from sim.scenario import HostLoad, Limits, OneOffResult, ScenarioContext, ServerState, Usage
from sim.stacks.undo import ActiveFault
from tests.memory.images import fake_images
from tests.memory.platform import FakePlatform
from tests.unit.samples.histories.drill_histories import topology


@dataclass
class StubbornControl:
    """Changes server states as commanded, except for verbs in ``ignores`` (no effect) and ``refuses`` (an error)."""

    ignores: frozenset[str] = frozenset()
    refuses: frozenset[str] = frozenset()
    states: dict[str, ServerState] = field(default_factory=dict)
    starts: int = 0
    throttled: int = 0
    executed: list[tuple[str, tuple[str, ...]]] = field(default_factory=list)
    answers: dict[str, tuple[int, str]] = field(default_factory=dict)
    log: dict[str, str] = field(default_factory=dict)
    active_faults: list[ActiveFault] = field(default_factory=list)

    def state(self, server: str) -> ServerState:
        return self.states.get(server, ServerState("running"))

    def in_network(self, server: str, argv: Sequence[str], stdin: str = "") -> tuple[int, str]:
        raise NotImplementedError(f"{server} has no network ({argv[0]}, {len(stdin)} bytes)")

    def _set(self, verb: str, server: str, state: ServerState) -> None:
        if verb in self.refuses:
            raise RigError(f"The engine would not {verb} {server}.")
        if verb not in self.ignores:
            self.states[server] = state

    def kill(self, server: str, signal: str = "SIGKILL") -> None:
        self._set("kill", server, ServerState("exited", 137 if signal == "SIGKILL" else 143))

    def start(self, server: str) -> None:
        self.starts += 1
        self._set("start", server, replace(self.state(server), state="running", started_at=f"start {self.starts}"))

    def stop(self, server: str) -> None:
        self._set("stop", server, ServerState("exited", 0))

    def pause(self, server: str) -> None:
        self._set("pause", server, ServerState("paused"))

    def unpause(self, server: str) -> None:
        self._set("unpause", server, ServerState("running"))

    def limit(self, server: str, *, memory_bytes: int | None = None, cpu_cores: float | None = None) -> None:
        now = self.state(server)
        memory_bytes = now.memory_limit_bytes if memory_bytes is None else memory_bytes
        cpu_cores = now.cpu_limit_cores if cpu_cores is None else cpu_cores
        self._set("limit", server, replace(now, memory_limit_bytes=memory_bytes, cpu_limit_cores=cpu_cores))

    def usage(self, server: str) -> Usage:
        return Usage(self.throttled, 2**26 if server in self.states else 2**25)

    def run_one_off(
        self, server: str, command: Sequence[str], limits: Limits, ready: Sequence[str], within_s: float
    ) -> OneOffResult:
        raise NotImplementedError(f"{server} is not run by itself")

    def host(self) -> HostLoad | None:
        return None

    def retag_image(self, server: str) -> str:
        return f"{server}-variant"

    def replace(self, server: str, image: str) -> None:
        self._set("replace", server, replace(self.state(server), state="running", image_digest=image))

    def execute(self, server: str, argv: Sequence[str]) -> tuple[int, str]:
        self.executed.append((server, tuple(argv)))
        return self.answers.get(argv[0], (0, ""))

    def record_fault(self, fault: ActiveFault) -> None:
        self.active_faults.append(fault)

    def clear_fault(self, fault: ActiveFault) -> None:
        self.active_faults = [kept for kept in self.active_faults if kept.undo_steps != fault.undo_steps]

    def logs(self, server: str) -> str:
        return self.log.get(server, f"{server} wrote nothing\n")

    def log_lines_since(self, server: str, since_s: float) -> list[tuple[float, str]]:
        return [(since_s, line) for line in self.logs(server).splitlines()]

    def environment(self, server: str) -> tuple[str, ...]:
        raise NotImplementedError(f"{server} was given nothing")

    def resolve(self, server: str, name: str) -> tuple[str, ...]:
        raise NotImplementedError(f"{server} looks nothing up ({name})")


def make_context(control: StubbornControl | None = None, clock: Clock | None = None) -> ScenarioContext:
    running_clock = clock or SteppedClock()
    unused = cast("Any", None)
    return ScenarioContext(
        scenario="drill",
        topology=unused,
        plan=unused,
        servers=unused,
        control=control or StubbornControl(),
        clock=running_clock,
        rng=random.Random(1),  # noqa: S311 - repeatable, not secret
        history=History(),
        origin_s=running_clock.now_s(),
    )


def platform_context() -> tuple[ScenarioContext, FakePlatform]:
    """A ScenarioContext on the in-memory platform, for faults that act on pod networks or on several servers."""
    running_clock = SteppedClock()
    document = topology()
    plan = build_plan(document, "development", fake_images(document), "192.0.2.0/24")
    platform = FakePlatform(document, plan, running_clock, 1)
    return context_on(platform, document, running_clock), platform


def phases(context: ScenarioContext) -> list[tuple[str, Outcome]]:
    return [(str(o.detail["phase"]), o.outcome) for o in context.history if o.op == "fault"]
