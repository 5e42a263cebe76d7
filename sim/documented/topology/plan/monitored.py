"""Shared by all monitoring servers: names, namespace, command line, HTTP probe."""

from __future__ import annotations

from typing import Any

from sim.documented.topology.plan.draft import PlanDraft, pod_name
from sim.topology.model import ScrapeJob, Topology
from sim.topology.plan.model import Healthcheck, ServerSpec
from sim.topology.plan.pod_labels import MONITORING, operator_labels


def replica_names(name: str, replicas: int) -> tuple[str, ...]:
    return tuple(f"{name}-{i}" for i in range(replicas))


def _aliases(draft: PlanDraft, pod: str, service: str) -> tuple[str, ...]:
    namespace = draft.topology.monitoring.namespace
    headless = tuple(name.replace(service, f"{pod}.{service}", 1) for name in draft.names(service, namespace))
    return (*draft.names(service, namespace), *(headless if pod != service else ()))


def monitoring_server(draft: PlanDraft, name: str, service: str, **specifics: Any) -> ServerSpec:
    requests, limits = draft.limits(specifics.pop("resources"))
    return ServerSpec(
        name=name,
        namespace=draft.topology.monitoring.namespace,
        app=service,
        hostname=name if name != service else pod_name(name),
        address=draft.next_address(),
        aliases=_aliases(draft, name, service),
        environment={},
        labels=operator_labels(service, MONITORING),
        requests=requests,
        limits=limits,
        # Upstream images set their binary as the entrypoint, others do not: always use our own command line.
        replaces_entrypoint=True,
        **specifics,
    )


def http_check(port: int, path: str) -> Healthcheck:
    return Healthcheck(("sh", "-c", f"busybox wget -qO- http://127.0.0.1:{port}{path} >/dev/null"), 5.0, 10.0)


def monitor_name(topology: Topology, job: ScrapeJob) -> str:
    """That of the job's ServiceMonitor or Probe."""
    documented = topology.observability.service_monitor
    return documented.name if documented and job.target == "microservices" else job.name
