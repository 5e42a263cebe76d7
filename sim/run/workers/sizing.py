"""Decides which stacks of a parallel run can be small: those have only the servers of self-contained scenarios."""

from __future__ import annotations

import math
from collections.abc import Sequence
from dataclasses import replace

from sim.backends.preparing import StackOptions, TopologyFile, check_names
from sim.run.selection import needed_kinds
from sim.run.workers.distribution import expected_s
from sim.scenario import Scenario
from sim.topology.plan.model import Plan


def sized_stacks(
    document: TopologyFile, scenarios: Sequence[Scenario], options: StackOptions, planned: Plan, stacks: int
) -> tuple[tuple[StackOptions, Plan], ...]:
    """Options and plan of each stack, in the order of their start. The last is always the whole one, ``planned``.

    Small stacks come first, because their scenarios may begin while the others start.
    """
    count = _small_stacks(scenarios, stacks)
    whole = (options, planned)
    if not count:
        return (whole,) * stacks
    kinds = needed_kinds(_contained(scenarios), watched=False) & {server.kind for server in planned.servers}
    small = replace(options, kinds=kinds, images={})
    plan = check_names(document, small)
    apps = {server.app for server in plan.servers}
    small = replace(small, images={app: image for app, image in options.images.items() if app in apps})
    return ((small, plan),) * count + (whole,) * (stacks - count)


def useful_stacks(scenarios: Sequence[Scenario]) -> int:
    """The most stacks of which all but one are small; more would only wait for the longest scenario."""
    durations_s = [scenario.expected_duration_s for scenario in _contained(scenarios)]
    most = math.ceil(sum(durations_s) / max(durations_s)) if any(durations_s) else 1
    return next((stacks for stacks in range(most, 1, -1) if _small_stacks(scenarios, stacks) == stacks - 1), 1)


def _small_stacks(scenarios: Sequence[Scenario], stacks: int) -> int:
    """As many as the self-contained scenarios fill with their share of the expected time; one stack stays whole."""
    together_s = sum(expected_s(scenario) for scenario in scenarios if not scenario.exclusive)
    return min(int(stacks * sum(map(expected_s, _contained(scenarios))) / together_s), stacks - 1)


def _contained(scenarios: Sequence[Scenario]) -> list[Scenario]:
    return [scenario for scenario in scenarios if scenario.self_contained and not scenario.exclusive]
