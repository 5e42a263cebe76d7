"""Runs one scenario on a modelled platform, in simulated time, and judges it."""

from __future__ import annotations

import functools
from collections.abc import Callable, Iterable
from dataclasses import dataclass

from sim.clock import SteppedClock
from sim.documented.checks.judging import judge
from sim.documented.record import ScenarioResult
from sim.documented.run.scenario_runner import ScenarioRunner
from sim.documented.servers.planning.pods import build_plan
from sim.history import History, Observation
from sim.scenario import Evidence, Scenario
from sim.topology.load import load_topology
from sim.topology.model import Topology
from sim.topology.plan.model import Plan, ServerKind
from tests.memory.images import fake_images
from tests.memory.platform import FakePlatform

Sabotage = Callable[[FakePlatform], None]


@functools.cache
def topology() -> Topology:
    return load_topology()


@functools.cache
def _plan(kinds: frozenset[ServerKind], environment: str) -> Plan:
    """Cached, because building the plan takes half the time of a short run."""
    return build_plan(topology(), environment, fake_images(topology()), "192.0.2.0/24", kinds=kinds)


def plan_of(only: tuple[str, ...]) -> Plan:
    """The plan of ``sim up --only``."""
    return build_plan(topology(), "development", fake_images(topology()), "192.0.2.0/24", only=only)


@dataclass(frozen=True, slots=True)
class Drill:
    """One finished run: the observations, the result, and the platform as the scenario left it."""

    scenario: Scenario
    result: ScenarioResult
    observations: tuple[Observation, ...]
    platform: FakePlatform

    def of(self, op: str) -> list[Observation]:
        return [o for o in self.observations if o.op == op]


def run(
    scenario: Scenario,
    sabotage: Sabotage | None = None,
    *,
    seed: int = 1,
    election_s: float = 0.4,
    environment: str = "development",
    only: tuple[str, ...] = (),
) -> Drill:
    clock = SteppedClock()
    plan = plan_of(only) if only else _plan(frozenset(scenario.needs), environment)
    platform = FakePlatform(topology(), plan, clock, seed, election_s=election_s)
    if sabotage is not None:
        sabotage(platform)
    history = History()
    ScenarioRunner(topology(), platform, clock, seed, history, clock.now_s()).run([scenario], lambda *_: None)
    observations = history.of(scenario.name)
    return Drill(scenario, judged(scenario, observations, environment), observations, platform)


def judged(scenario: Scenario, observations: Iterable[Observation], environment: str = "development") -> ScenarioResult:
    return judge(scenario, Evidence(tuple(observations), topology(), environment, fake_images(topology())))
