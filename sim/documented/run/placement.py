"""Decides where each scenario of a run runs, by what it declares. One that fits nowhere is left out."""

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
    """A place for scenarios: new stacks of a backend in one environment, or the backend's ``running`` stack."""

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
        """Says which capability the backend lacks for the scenario; empty if it has all."""
        for capability in scenario.all_capabilities:
            if capability in self.lacks:
                return self.lacks[capability]
        return ""

    def fitted(self, scenario: Scenario) -> Scenario:
        """Adapts the scenario to a cluster, or to a running stack that has only a part of the servers."""
        if self.backend.runtime == KUBERNETES:
            return scenario.on_a_cluster(POD_OF_SIDECAR)
        if self.started:
            return fitted_to(scenario, self.file.topology, self.started)
        return scenario

    def reason_against(self, scenario: Scenario) -> str:
        """Says why the scenario cannot run here; empty if it can."""
        if reason := self.incapable_of(scenario):
            return reason
        if absent := ", ".join(self._absent_parts(scenario)):
            return f"the {self.noun} lacks {absent}"
        return self._why_forbidden(self.fitted(scenario))

    def _absent_parts(self, scenario: Scenario) -> list[str]:
        """Names what the scenario needs, and the topology or the running stack does not have."""
        topology, plan = self.file.topology, self.started
        present = part_of(topology, plan) if plan else topology
        gaps = lacking(self.fitted(scenario), present, self.options.environment, self.kinds)
        absent = [gap.what for gap in gaps]
        if plan:
            absent += lacking_for_all(scenario, topology, plan)
        return absent

    def _why_forbidden(self, scenario: Scenario) -> str:
        """Says why the scenario's effect is not allowed on the running stack; empty if it is."""
        if self.running is None:
            return ""
        plan = self.running.plan
        kinds = {*scenario.needs, *scenario.optional_kinds}
        namespaces = [server.namespace for server in plan.servers if server.kind in kinds]
        return self.backend.forbids(scenario.effect, namespaces or [plan.namespace])

    def skip(self, scenario: Scenario, gaps: TopologyGaps) -> LeftOut:
        """Classifies a scenario that cannot run here. The first cause that applies decides whether the run can pass."""
        reason = self.reason_against(scenario)
        needed_kinds = set(self.fitted(scenario).needs)
        topology_gap = gaps.skip(scenario)
        if topology_gap and topology_gap.is_promised:
            return topology_gap
        lacking_capabilities = self.lacks.keys() & scenario.all_capabilities
        if lacking_capabilities - self.backend.depends_on_machine:
            return skipped(scenario, reason, NotChecked.NOT_ON_BACKEND)
        if topology_gap:
            return topology_gap
        if needed_kinds - self.possible_kinds:
            return skipped(scenario, reason, NotChecked.NOT_ON_BACKEND)
        is_undeployed = self.running is not None and bool(needed_kinds & self.running.missing)
        if lacking_capabilities or is_undeployed:
            remedy = "another machine" if lacking_capabilities else "deploy what it lacks"
            return skipped(scenario, reason, None, remedy)
        # The topology has what it needs. The user chose an environment, a part of the stack, or no consent.
        return skipped(scenario, reason, NotChecked.LEFT_OUT)


Assigned = Sequence[tuple[StackPlacement, tuple[Scenario, ...]]]
"""Each place with its scenarios."""


def places_for(
    backend: Backend, file: TopologyFile, options: StackOptions, running: FoundStack | None
) -> tuple[StackPlacement, ...]:
    """Returns the place that was asked for, then the fallbacks for scenarios that cannot run there.

    The fallbacks are the backend's others, and unless the user has named one, the topology's other environments.
    """
    if running is not None:
        return (StackPlacement(backend, file, replace(options, environment=running.plan.environment), running),)
    requested = chosen_environment(file.topology, options.environment)
    environments = [requested]
    if not options.environment:
        environments += [name for name in file.topology.environments if name != requested]
    places = []
    for candidate in (backend, *backend.others()):
        places += [StackPlacement(candidate, file, replace(options, environment=name)) for name in environments]
    return tuple(places)


def assign(scenarios: Sequence[Scenario], places: Sequence[StackPlacement]) -> tuple[Assigned, tuple[LeftOut, ...]]:
    """Gives each scenario to the first place where it can run.

    Returns the places that get any, in their order, and the scenarios that are left out.
    """
    requested = places[0]
    gaps = TopologyGaps(requested.file.topology)
    scenarios_at: list[list[Scenario]] = [[] for _ in places]
    left_out = []
    for scenario in scenarios:
        candidates = [index for index, place in enumerate(places) if _may_use(scenario, place, requested)]
        usable = [index for index in candidates if not places[index].reason_against(scenario)]
        if usable:
            scenarios_at[usable[0]].append(places[usable[0]].fitted(scenario))
            continue
        # A place with the capabilities gives the more exact reason: what else is missing.
        capable = [places[index] for index in candidates if not places[index].incapable_of(scenario)]
        nearest = capable[0] if capable else requested
        left_out.append(nearest.skip(scenario, gaps))
    assigned = [(place, tuple(of_place)) for place, of_place in zip(places, scenarios_at, strict=True) if of_place]
    return assigned, tuple(left_out)


def _may_use(scenario: Scenario, place: StackPlacement, requested: StackPlacement) -> bool:
    """A scenario moves for a capability or for what an environment promises, never because a server is missing."""
    if place.backend is not requested.backend and not requested.incapable_of(scenario):
        return False
    environment = requested.options.environment
    return place.options.environment == environment or not promised(scenario, requested.file.topology, environment)


def promised(scenario: Scenario, topology: Topology, environment: str) -> bool:
    """Whether the environment meets all requirements of the scenario."""
    return all(required.is_met_in(topology, environment) for required in scenario.requires)
