"""Defines the custom kinds and starts the stand-ins for their operators."""

from __future__ import annotations

from sim.clock import SystemClock
from sim.cluster.agent_context import AgentContext
from sim.cluster.api import KubernetesApi
from sim.cluster.operators.certificates import certificates_controller
from sim.cluster.operators.external_secrets import external_secrets_controller
from sim.cluster.operators.kinds import CUSTOM_KINDS, DEFINITIONS, definition, definition_name, is_defined_by_sim
from sim.cluster.operators.monitoring import monitoring_controller
from sim.cluster.operators.rabbitmq import rabbitmq_controller
from sim.cluster.operators.traefik import traefik_controller
from sim.cluster.resources import name_of
from sim.support.waiting import wait_until
from sim.topology.load import parse_topology

_DEADLINE_S = 120.0


def start_operators(context: AgentContext) -> None:
    """Returns once the API server serves the custom kinds."""
    define_kinds(context.api)
    for controller in (
        external_secrets_controller(context),
        certificates_controller(context),
        rabbitmq_controller(context),
        traefik_controller(context, parse_topology(context.cluster.topology, "the cluster's topology")),
        monitoring_controller(context),
    ):
        controller.start(context.stopping)


def define_kinds(api: KubernetesApi) -> None:
    kinds = {
        of: kind
        for of, kind in CUSTOM_KINDS.items()
        if is_defined_by_sim(api.get(DEFINITIONS, "", definition_name(of)))
    }
    names = {name_of(api.apply(DEFINITIONS, definition(resource, kind))) for resource, kind in kinds.items()}

    def missing() -> str | None:
        established = {
            name_of(found)
            for found in api.items(DEFINITIONS)
            for condition in found.get("status", {}).get("conditions") or ()
            if (condition["type"], condition["status"]) == ("Established", "True")
        }
        return ", ".join(sorted(names - established)) or None

    what = "the API server serves the custom kinds"
    wait_until(missing, what, SystemClock(), deadline_s=_DEADLINE_S, next_step="sim cluster status")
