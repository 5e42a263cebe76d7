"""The context for faults that are injected by hand, outside of any scenario; the caller reads their history."""

from __future__ import annotations

import random

from sim.clock import Clock
from sim.history import History
from sim.scenario import ScenarioContext
from sim.stacks.live_stack import LiveStack
from sim.topology.model import Topology


def context_on(stack: LiveStack, topology: Topology, clock: Clock, history: History | None = None) -> ScenarioContext:
    return ScenarioContext(
        scenario="by-hand",
        topology=topology,
        plan=stack.plan,
        servers=stack.servers,
        control=stack.control,
        clock=clock,
        rng=random.SystemRandom(),
        history=History() if history is None else history,
        origin_s=clock.now_s(),
    )
