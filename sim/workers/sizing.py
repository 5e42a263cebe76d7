"""Decides which stacks of a parallel run can be small: those have only the servers of self-contained scenarios."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from sim.plan.model import Plan
from sim.preparing import StackOptions, TopologyFile, check_names
from sim.scenario import Scenario
from sim.selection import needed_kinds
from sim.workers.distribution import expected_s


def sized_stacks(
    document: TopologyFile, scenarios: Sequence[Scenario], options: StackOptions, planned: Plan, stacks: int
) -> tuple[tuple[StackOptions, Plan], ...]:
    """Options and plan of each stack, in the order of their start. The last is always the whole one, ``planned``.

    Small stacks come first, because their scenarios may begin while the others start. Their number follows the
    self-contained scenarios' share of the expected time.
    """
    together = [scenario for scenario in scenarios if not scenario.exclusive]
    contained = [scenario for scenario in together if scenario.self_contained]
    share = sum(map(expected_s, contained)) / sum(map(expected_s, together))
    count = min(int(stacks * share), stacks - 1)
    whole = (options, planned)
    if not count:
        return (whole,) * stacks
    kinds = needed_kinds(contained, watched=False) & {server.kind for server in planned.servers}
    small = replace(options, kinds=kinds, images={})
    plan = check_names(document, small)
    apps = {server.app for server in plan.servers}
    small = replace(small, images={app: image for app, image in options.images.items() if app in apps})
    return ((small, plan),) * count + (whole,) * (stacks - count)
