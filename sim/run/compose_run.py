"""``sim run --compose``: runs scenarios on a running Compose project, except those that it does not support."""

from __future__ import annotations

import fnmatch
from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING

from sim.backends.preparing import StackOptions, TopologyFile, planner
from sim.errors import BadInput
from sim.record import LeftOut
from sim.run.selection import applicable
from sim.scenario import Scenario

if TYPE_CHECKING:
    from sim.backends.compose.stack import ComposeStack

_NO_POLICIES = "a Compose project enforces no network policies"
_NO_FAULTS = "containers of a Compose project are not stopped or changed"
UNSUPPORTED: Mapping[str, str] = {
    "conformance/dns-unknown-names": "Compose gives each service's short name to every namespace",
    "isolation/policy-*": _NO_POLICIES,
    "isolation/edges*": _NO_POLICIES,
    "isolation/*-edges": _NO_POLICIES,
    "isolation/*-under-policies": _NO_POLICIES,
    "isolation/gateway-and-services": _NO_POLICIES,
    "isolation/own-database-only": _NO_POLICIES,
    "isolation/broker-ports": _NO_POLICIES,
    "isolation/into-the-gateway": _NO_POLICIES,
    "isolation/scraping": _NO_POLICIES,
    "isolation/mutations-network": _NO_POLICIES,
    "edge/gateway-from-traefik-only": _NO_POLICIES,
    "edge/unhealthy-gateway": _NO_FAULTS,
    "edge/circuit-breaker": _NO_FAULTS,
    "edge/traefik-killed": _NO_FAULTS,
    "contract/*": "each contract ends with stopping the service, and containers of a Compose project are not stopped",
    "failover/*": _NO_FAULTS,
    "recovery/*": "a Compose project's databases keep no binary log",
    "alerts/*": _NO_FAULTS,
    "limits/*": _NO_FAULTS,
    "throughput/autoscaling-live": _NO_FAULTS,
    "throughput/broker-loss": _NO_FAULTS,
}
"""Scenario names or patterns → why a Compose project would prove nothing for them."""


def open_project(given: str, document: TopologyFile) -> ComposeStack:
    """Opens the project with that folder or name, planned from the topology. Raises BadInput when it is not running."""
    from sim.backends.compose.project import find_project  # noqa: PLC0415 - drivers are imported only when needed
    from sim.backends.compose.stack import ComposeStack  # noqa: PLC0415
    from sim.backends.containers.engine import connect  # noqa: PLC0415

    client = connect()
    project = find_project(client, given)
    options = StackOptions(environment=project.environment)
    plan = project.as_it_runs(planner(document, options, project.images())(project.subnet))
    return ComposeStack(client, project, plan, project.secrets(plan))


def supported_scenarios(
    stack: ComposeStack, scenarios: Sequence[Scenario], document: TopologyFile
) -> tuple[tuple[Scenario, ...], tuple[LeftOut, ...]]:
    """The scenarios that the project supports, and the others with the reason. Raises BadInput when none is left."""
    reasons = {scenario.name: _reason(scenario.name) for scenario in scenarios}
    unshown = tuple(LeftOut(s.name, s.claim, s.section, reasons[s.name]) for s in scenarios if reasons[s.name])
    kept = tuple(scenario for scenario in scenarios if not reasons[scenario.name])
    if not kept:
        raise BadInput(
            "None of the matching scenarios can run on a Compose project.",
            evidence="; ".join(dict.fromkeys(one.reason for one in unshown)),
            next_step="leave out --compose",
        )
    kinds = {server.kind for server in stack.plan.servers}
    kept, left_out = applicable(kept, document.topology, stack.plan.environment, kinds, platform="Compose project")
    return kept, (*left_out, *unshown)


def _reason(name: str) -> str:
    return next((reason for pattern, reason in UNSUPPORTED.items() if fnmatch.fnmatchcase(name, pattern)), "")
