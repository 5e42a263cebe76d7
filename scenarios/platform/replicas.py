"""Requests to a service must be distributed over all its replicas."""

from __future__ import annotations

from collections.abc import Mapping

from sim.checks import operations as ops
from sim.history import Outcome
from sim.scenario import Scenario, ScenarioContext

from .checks.replicas import judge_replicas
from .shoppers import address

_FOR_EACH_REPLICA = 20


def _run(context: ScenarioContext) -> None:
    gateway = context.servers.gateway()
    for key, service in context.topology.services.items():
        pods = [s for s in context.plan.of_kind("service") if s.app == service.name]
        headers = {"X-Forwarded-For": address(context)}
        for _ in range(_FOR_EACH_REPLICA * len(pods)):
            reply = gateway.request("GET", f"/api/{key}/ping", headers=headers)
            document = reply.document()
            said = document if isinstance(document, Mapping) else {}
            context.record(
                ops.SHARE,
                service.name,
                Outcome.OK if reply.accepted else Outcome.INDETERMINATE,
                actor="stranger",
                pod=said.get("pod", ""),
                status=reply.status,
            )


SCENARIO = Scenario(
    name="platform/replicas",
    claim="Every documented replica of each service answers its share of the requests.",
    section="4",
    needs=("gateway", "service"),
    all_services=True,
    run=_run,
    judge=judge_replicas,
)
