"""States one thing of several scenarios at once, for the tables of the groups."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace

from sim.scenario import Capability, Scenario
from sim.topology.plan.model import ServerKind


def needing(scenarios: Iterable[Scenario], *capabilities: Capability) -> tuple[Scenario, ...]:
    """The scenarios with these capabilities in addition to their own."""
    return tuple(replace(s, capabilities=tuple(dict.fromkeys((*s.capabilities, *capabilities)))) for s in scenarios)


def in_lane(lane: str, scenarios: Iterable[Scenario], *, disrupts: tuple[ServerKind, ...] = ()) -> tuple[Scenario, ...]:
    """The scenarios, to run one after another while those of other lanes run, too."""
    return tuple(replace(scenario, lane=lane, disrupts=disrupts) for scenario in scenarios)
