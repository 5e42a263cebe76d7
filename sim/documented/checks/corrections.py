"""Decides which of the document's contradictions sim corrects. A topology of the user's may be free of some."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from functools import partial

from sim.checks import operations as ops
from sim.documented.servers.mysql.plan import arguments_in
from sim.documented.servers.redis.differences import adds_append_only_file
from sim.documented.topology.budgets import blocking_budgets
from sim.documented.topology.promises import weaker_than_documented
from sim.scenario import Evidence, Scenario
from sim.topology.model import EnvironmentName, Topology
from sim.topology.names import base_namespace

_ADDED_RULES = ("C4", "C12", "C13", "C28")
_OF_POLICIES = frozenset({*_ADDED_RULES, "C21"})


def _adds_rule(contradiction: str, topology: Topology, _environment: EnvironmentName) -> bool:
    return any(rule.resolves == contradiction for rule in topology.security.network_policies.rules)


_CONDITIONS: Mapping[str, Callable[[Topology, EnvironmentName], bool]] = {
    **{contradiction: partial(_adds_rule, contradiction) for contradiction in _ADDED_RULES},
    "C1": lambda topology, _: len(topology.databases) > 1,
    "C6": lambda topology, environment: arguments_in(topology, environment) != topology.database_server.args,
    "C18": lambda topology, environment: bool(blocking_budgets(topology, topology.environments[environment])),
    "C21": lambda topology, environment: topology.environments[environment].namespace != base_namespace(topology),
    "C22": lambda topology, environment: topology.environments[environment].pod_security == "restricted",
    "C36": lambda topology, _: topology.cache is not None and adds_append_only_file(topology.cache),
}
"""When a correction is made. One that is not listed is always made."""


def is_corrected(contradiction: str, topology: Topology, environment: EnvironmentName) -> bool:
    return contradiction not in _CONDITIONS or _CONDITIONS[contradiction](topology, environment)


def affected_environments(contradiction: str, topology: Topology) -> list[EnvironmentName]:
    return [name for name in topology.environments if is_corrected(contradiction, topology, name)]


def must_change(contradiction: str, topology: Topology) -> bool:
    """Whether the topology ranks the contradiction as harmful, and one of its environments needs the correction."""
    is_harmful = any(entry.id == contradiction and entry.damage != "unclear" for entry in topology.contradictions)
    return is_harmful and bool(affected_environments(contradiction, topology))


def tests_own_policies(evidence: Evidence) -> bool:
    return any(seen.op == ops.PODS and seen.detail.get("own_policies") for seen in evidence.observations)


def corrections_of(scenario: Scenario, evidence: Evidence) -> tuple[str, ...]:
    """Lists the corrections on which the scenario's result depends, and that are in force in this run."""
    topology = evidence.topology
    if scenario.cluster == "bare" or evidence.environment not in topology.environments:  # it tries every overlay
        made = [name for name in scenario.corrections if affected_environments(name, topology)]
    else:
        made = [name for name in scenario.corrections if is_corrected(name, topology, evidence.environment)]
    if made:
        undone = {weaker.correction for weaker in weaker_than_documented(topology)}
        made = [name for name in made if name not in undone]
    if made and tests_own_policies(evidence):
        return tuple(name for name in made if name not in _OF_POLICIES)
    return tuple(made)
