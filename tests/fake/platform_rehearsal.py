"""Runs one scenario of the services on a modelled platform and judges it, as ``sim run`` does."""

from __future__ import annotations

import functools
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, field

from sim.clock import Clock, SteppedClock
from sim.documented.checks.judging import judge
from sim.documented.record import ScenarioResult
from sim.documented.run.scenario_runner import ScenarioRunner
from sim.documented.servers.kinds import KINDS
from sim.documented.servers.planning.pods import build_plan
from sim.history import History, Observation
from sim.scenario import Evidence, Scenario
from sim.topology.load import load_topology
from sim.topology.model import EnvironmentName, Topology
from sim.topology.plan.model import Plan
from sim.topology.resolved_image import ResolvedImage
from tests.memory.images import fake_images
from tests.memory.platform import FakePlatform

Sabotage = Callable[[FakePlatform], None]


@functools.cache
def topology() -> Topology:
    return load_topology()


@functools.cache
def plan(environment: EnvironmentName = "development", only: tuple[str, ...] = ()) -> Plan:
    """Without ``only`` every server there is, also those that run on request only."""
    kinds = None if only else frozenset(KINDS)
    return build_plan(topology(), environment, fake_images(topology()), "192.0.2.0/24", only=only, kinds=kinds)


@dataclass(slots=True)
class FakePlatformRun:
    """A modelled platform on which one scenario runs. ``clock`` skips all waiting times.

    ``only``: the services to run, as in ``sim up --only``; empty for all of them.
    """

    scenario: Scenario
    environment: EnvironmentName = "development"
    only: tuple[str, ...] = ()
    clock: Clock = field(default_factory=SteppedClock)
    platform: FakePlatform = field(init=False)
    history: History = field(default_factory=History)

    def __post_init__(self) -> None:
        self.platform = FakePlatform(topology(), plan(self.environment, self.only), self.clock, seed=1)

    def execute(self) -> ScenarioResult:
        runner = ScenarioRunner(topology(), self.platform, self.clock, 1, self.history, self.clock.now_s())
        runner.run([self.scenario], lambda *_: None)
        return self.judged(self.observations)

    @property
    def observations(self) -> tuple[Observation, ...]:
        return self.history.of(self.scenario.name)

    def judged(self, observations: Iterable[Observation]) -> ScenarioResult:
        images: Mapping[str, ResolvedImage] = fake_images(topology())
        return judge(self.scenario, Evidence(tuple(observations), topology(), self.environment, images))


def has_orders(platform: FakePlatform) -> bool:
    """Whether the orders database still holds orders."""
    return bool(platform.shop.data.books["orders"].table("orders"))
