"""Decides where each scenario of a run is tried, by what it declares; one that fits nowhere is left out."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from functools import cached_property

from sim.documented.backends.interface import Backend, FoundStack
from sim.documented.backends.preparing import StackOptions
from sim.documented.record import KUBERNETES, LeftOut
from sim.documented.run.partial_stack import fitted_to, lacking_for_all, part_of
from sim.documented.run.selection import lacking
from sim.documented.run.skipping import TopologyGaps, skipped
from sim.documented.servers.kinds import POD_OF_SIDECAR
from sim.not_checked import NotChecked
from sim.scenario import Capability, Scenario
from sim.topology.load import TopologyFile
from sim.topology.model import Topology
from sim.topology.names import chosen_environment
from sim.topology.plan.model import Plan, ServerKind


@dataclass(frozen=True)
class StackPlacement:
    """New stacks of a backend with these options, whose environment is named; or its stack that is ``running``."""

    backend: Backend
    file: TopologyFile
    options: StackOptions
    running: FoundStack | None = None

    @cached_property
    def kinds(self) -> set[ServerKind]:
        if self.running is not None:
            return {server.kind for server in self.running.plan.servers}
        return self.possible_kinds

    @cached_property
    def possible_kinds(self) -> set[ServerKind]:
        return self.backend.kinds(self.file.topology, self.options.environment)

    @cached_property
    def lacks(self) -> Mapping[Capability, str]:
        return self.backend.lacks(self.file.topology)

    @property
    def started(self) -> Plan | None:
        """The plan of a running stack that ``sim up`` started: what it lacks was left out on purpose."""
        return self.running.plan if self.running and self.backend.partial_stacks else None

    @property
    def noun(self) -> str:
        return self.backend.noun if self.running or self.backend.runtime == KUBERNETES else "topology"

    def incapable_of(self, scenario: Scenario) -> str:
        """Why the backend cannot try it; empty if it can."""
        return next((self.lacks[needed] for needed in scenario.all_capabilities if needed in self.lacks), "")

    def fitted(self, scenario: Scenario) -> Scenario:
        if self.backend.runtime == KUBERNETES:
            return scenario.on_a_cluster(POD_OF_SIDECAR)
        return fitted_to(scenario, self.file.topology, self.started) if self.started else scenario

    def reason_against(self, scenario: Scenario) -> str:
        """Why it cannot be tried here; empty if it can."""
        if reason := self.incapable_of(scenario):
            return reason
        topology, plan = self.file.topology, self.started
        there = part_of(topology, plan) if plan else topology
        absent = ", ".join(
            (
                *(gap.what for gap in lacking(self.fitted(scenario), there, self.options.environment, self.kinds)),
                *(lacking_for_all(scenario, topology, plan) if plan else ()),
            )
        )
        return f"the {self.noun} lacks {absent}" if absent else self._forbidden(self.fitted(scenario))

    def skip(self, scenario: Scenario, gaps: TopologyGaps) -> LeftOut:
        """For a scenario that cannot be tried here."""
        reason, needs = self.reason_against(scenario), set(self.fitted(scenario).needs)
        in_topology = gaps.skip(scenario)
        if in_topology and in_topology.is_promised:
            return in_topology
        incapable = self.lacks.keys() & scenario.all_capabilities
        if incapable - self.backend.depends_on_machine:
            return skipped(scenario, reason, NotChecked.NOT_ON_BACKEND)
        if in_topology:
            return in_topology
        if needs - self.possible_kinds:
            return skipped(scenario, reason, NotChecked.NOT_ON_BACKEND)
        if incapable or (self.running and needs & self.running.missing):
            return skipped(scenario, reason, None, "another machine" if incapable else "deploy what it lacks")
        # The topology has what it needs. The user chose an environment, a part of the stack, or no consent.
        return skipped(scenario, reason, NotChecked.LEFT_OUT)

    def _forbidden(self, scenario: Scenario) -> str:
        if self.running is None:
            return ""
        plan, kinds = self.running.plan, {*scenario.needs, *scenario.optional_kinds}
        namespaces = [server.namespace for server in plan.servers if server.kind in kinds]
        return self.backend.forbids(scenario.effect, namespaces or [plan.namespace])


Assigned = Sequence[tuple[StackPlacement, tuple[Scenario, ...]]]


def places_for(
    backend: Backend, file: TopologyFile, options: StackOptions, running: FoundStack | None
) -> tuple[StackPlacement, ...]:
    """The place that was asked for, then those for what it cannot try.

    These are the backend's others, and unless the user has named one, the topology's other environments.
    """
    environment = running.plan.environment if running else chosen_environment(file.topology, options.environment)
    if running is not None:
        return (StackPlacement(backend, file, replace(options, environment=environment), running),)
    environments = () if options.environment else [name for name in file.topology.environments if name != environment]
    return tuple(
        StackPlacement(each, file, replace(options, environment=name))
        for each in (backend, *backend.others())
        for name in (environment, *environments)
    )


def assign(scenarios: Sequence[Scenario], places: Sequence[StackPlacement]) -> tuple[Assigned, tuple[LeftOut, ...]]:
    """The places that get scenarios, in their order, and what is left out."""
    asked, left_out, gaps = places[0], [], TopologyGaps(places[0].file.topology)
    taken: list[list[Scenario]] = [[] for _ in places]
    for scenario in scenarios:
        reasons = {
            n: place.reason_against(scenario) for n, place in enumerate(places) if _offered(scenario, place, asked)
        }
        number = next((number for number, reason in reasons.items() if not reason), None)
        if number is not None:
            taken[number].append(places[number].fitted(scenario))
        else:
            capable = next((number for number in reasons if not places[number].incapable_of(scenario)), 0)
            left_out.append(places[capable].skip(scenario, gaps))
    return [(place, tuple(some)) for place, some in zip(places, taken, strict=True) if some], tuple(left_out)


def _offered(scenario: Scenario, place: StackPlacement, asked: StackPlacement) -> bool:
    """A scenario moves for a capability or for what an environment promises, never because a server is missing."""
    if place.backend is not asked.backend and not asked.incapable_of(scenario):
        return False
    environment = asked.options.environment
    return place.options.environment == environment or not promised(scenario, asked.file.topology, environment)


def promised(scenario: Scenario, topology: Topology, environment: str) -> bool:
    return all(required.is_met_in(topology, environment) for required in scenario.requires)
