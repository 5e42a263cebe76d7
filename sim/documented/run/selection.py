"""Selects scenarios by name pattern, and leaves out those that do not apply to a topology."""

from __future__ import annotations

import difflib
import fnmatch
from collections.abc import Container, Iterator, Mapping, Sequence
from dataclasses import replace

from sim.documented.record import LeftOut
from sim.documented.servers.kinds import TRACE_STORES
from sim.errors import BadInput
from sim.manifests.read.values import amount
from sim.not_checked import NotChecked
from sim.scenario import Scenario
from sim.support.settings.project import find_project
from sim.topology.model import REPLACED_KINDS, EnvironmentName, Topology
from sim.topology.plan.model import ServerKind
from sim.topology.requirements import Requirement

_MONITORING: frozenset[ServerKind] = frozenset({"prometheus", "mysql-exporter"})
_MINUTES = "minutes"
"""The parameter of scenarios with an adjustable duration."""


def select(
    scenarios: Mapping[str, Scenario], patterns: Sequence[str], *, essential_only: bool = False
) -> tuple[Scenario, ...]:
    """Scenarios whose name matches any shell pattern, in the table's order; all when no pattern is given.

    A group name (``conformance``) selects the whole group. Raises BadInput for a pattern without a match, with similar
    names.
    """
    chosen: set[str] = set()
    for pattern in patterns or ("*",):
        whole = f"{pattern}/*" if "/" not in pattern else pattern
        matched = {name for name in scenarios if fnmatch.fnmatchcase(name, pattern) or fnmatch.fnmatchcase(name, whole)}
        if not matched:
            near = difflib.get_close_matches(pattern, scenarios, n=3, cutoff=0.4)
            raise BadInput(
                f"No scenario matches {pattern!r}.",
                next_step=f"{', '.join(near)}; or sim list" if near else "sim list",
            )
        chosen |= matched
    return tuple(
        scenario
        for name, scenario in scenarios.items()
        if name in chosen and (scenario.essential or not essential_only)
    )


def lasting(scenarios: Sequence[Scenario], minutes: float | None) -> tuple[Scenario, ...]:
    """Set the duration of scenarios that have an adjustable one. Raises BadInput when none has."""
    if minutes is None:
        return tuple(scenarios)
    if not any(_MINUTES in scenario.parameters for scenario in scenarios):
        raise BadInput(
            "None of the matching scenarios has an adjustable duration.",
            next_step="omit --minutes, or run failover/game-day",
        )
    return tuple(
        replace(scenario, parameters={**scenario.parameters, _MINUTES: minutes})
        if _MINUTES in scenario.parameters
        else scenario
        for scenario in scenarios
    )


def on_nodes_of_the_target(scenario: Scenario) -> Scenario:
    """Gives a scenario with a node size that of the project's first node pool, if it has one. Raises BadInput."""
    target = find_project().target if "node_cpus" in scenario.parameters else None
    if target is None or not target.pools:
        return scenario
    cpus, memory_bytes = (amount(target.pools[0].allocatable[resource]) or 0.0 for resource in ("cpu", "memory"))
    size = {"node_cpus": cpus, "node_memory_gib": memory_bytes / 2**30}
    return replace(scenario, parameters={**scenario.parameters, **size})


def needed_kinds(scenarios: Sequence[Scenario], *, watched: bool) -> frozenset[ServerKind]:
    """The kinds of servers that the scenarios need, and those that show why a request to the gateway failed.

    ``watched``: somebody looks on, so alerts and boards are there, too. Nothing is added where a scenario measures the
    machine.
    """
    needed = frozenset(kind for scenario in scenarios for kind in (*scenario.needs, *scenario.optional_kinds))
    if "gateway" not in needed or any(scenario.exclusive for scenario in scenarios):
        return needed
    return needed | TRACE_STORES | (_MONITORING if watched else frozenset())


def applicable(
    scenarios: Sequence[Scenario],
    topology: Topology,
    environment: EnvironmentName,
    kinds: Container[ServerKind],
    *,
    platform: str = "topology",
) -> tuple[tuple[Scenario, ...], tuple[LeftOut, ...]]:
    """The scenarios that apply to this topology in this environment, and the others with the reason.

    ``kinds`` are its server kinds. Raises BadInput when none applies.
    """
    absent = {scenario.name: tuple(lacking(scenario, topology, environment, kinds)) for scenario in scenarios}
    kept = tuple(scenario for scenario in scenarios if not absent[scenario.name])
    left_out = tuple(
        LeftOut(
            scenario.name,
            scenario.claim,
            scenario.section,
            f"the {platform} lacks {', '.join(gap.what for gap in what)}",
        )
        for scenario in scenarios
        if (what := absent[scenario.name])
    )
    if not kept:
        reasons = dict.fromkeys(one.reason for one in left_out)
        raise BadInput(
            f"None of the matching scenarios can run on this {platform}.",
            evidence="; ".join(reasons),
            next_step=f"other scenarios (sim list), or a {platform} that has what they need",
        )
    return kept, left_out


def lacking(
    scenario: Scenario, topology: Topology, environment: EnvironmentName, kinds: Container[ServerKind]
) -> Iterator[Requirement]:
    """What the scenario needs, and the topology does not have in this environment with servers of these kinds."""
    yield from (Requirement(kind) for kind in scenario.needs if kind not in kinds)
    if {"gateway", "service"} & set(scenario.needs):
        # It would disturb or inspect a server that no service uses, and could pass for that reason.
        for cluster in topology.environments[environment].clusters:
            if REPLACED_KINDS[cluster] in scenario.needs:
                what = f"services on the single {REPLACED_KINDS[cluster]} ({environment} runs them on {cluster})"
                yield Requirement(what, not_checked=NotChecked.SERVICES_ON_CLUSTER)
    for required in {required.what: required for required in scenario.requires}.values():
        if not (required.is_met(topology) and required.is_met_in(topology, environment)):
            yield required
