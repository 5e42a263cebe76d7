"""The faults that the page's form offers, each with the targets on which it can work."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

from sim.cli.dashboard.view import DashboardView
from sim.develop.opening import runs_manifests
from sim.faults.table import ALL_FAULTS, FAULTS
from sim.topology.plan.zones import zones


class FaultChoice(NamedTuple):
    name: str
    summary: str
    targets: Sequence[str]


def fault_choices(view: DashboardView) -> list[FaultChoice]:
    stack = view.stack
    if runs_manifests(stack):
        from sim.develop.faults import targets_of_own_faults  # noqa: PLC0415 - loads the drills

        own_targets = targets_of_own_faults(stack)
    else:  # the other servers' volumes are on the host's disk
        own_targets = {"disk-full": [server.name for server in stack.plan.of_kind("rabbitmq")]}
    servers = [server.name for server in stack.plan.servers]
    with_pods = [zone for zone, pods in zones(stack.plan, view.topology.spread).items() if pods]
    targets = {name: with_pods if kind.of_zone else servers for name, kind in FAULTS.items()} | own_targets
    return [FaultChoice(name, ALL_FAULTS[name].summary, names) for name, names in targets.items() if names]
