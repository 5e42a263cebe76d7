"""The gateway and the microservices (section 3): stand-ins that share one image, or a service's real image."""

from __future__ import annotations

from collections.abc import Mapping
from itertools import chain
from typing import NamedTuple

from sim.servers.rabbitmq.plan import node_names
from sim.servers.service.clusters import add_cluster_deviations, clusters_used
from sim.servers.service.environment import (
    ADMIN_EMAIL,
    AUTH,
    TOKEN_SECRET,
    admin_secret,
    gateway_environment,
    service_environment,
)
from sim.services.catalogue import SERVICE_MODULES
from sim.services.contract.message import GATEWAY as GATEWAY_NAME
from sim.topology.model import REPLACED_KINDS, Gateway, Service, Topology
from sim.topology.names import cache_names, pod_names
from sim.topology.plan.access import COORDINATOR
from sim.topology.plan.draft import Draft, pod_name
from sim.topology.plan.model import Healthcheck, Limits, PortSpec, ServerKind, ServerSpec
from sim.topology.plan.pod_labels import GATEWAY, MICROSERVICE, own_labels
from sim.topology.quantities import format_cpu
from sim.topology.resolved_image import ResolvedImage

COMPONENT = "service"
"""The image that all stand-ins share."""

METRICS_PATH = "/metrics"
_START_COST_CPU_S = 0.5
# Higher than the others' cost, so that it starts first: no service is ready until it has declared their queues.
_COORDINATOR_START_COST_CPU_S = 1.0
# Each probe starts a Python interpreter. Three times the documented default interval costs a third of the CPU time.
_PROBE_INTERVAL_S = 30.0


def given_images(topology: Topology) -> Mapping[str, str]:
    """Deployment → real image, for those that have one in the topology."""
    named = [(topology.gateway.name, topology.gateway.image)]
    named += [(service.name, service.image) for service in topology.services.values()]
    return {deployment: image for deployment, image in named if image is not None}


def plan_gateway(draft: Draft) -> tuple[ServerSpec, ...]:
    """All replicas share the gateway's Service name."""
    topology, gateway = draft.topology, draft.topology.gateway
    facts = {
        "jwt_secret": TOKEN_SECRET,
        "jwt_issuer": topology.tokens.issuer,
        "jwt_audience": topology.tokens.audience,
    }
    return _pods(
        draft,
        "gateway",
        gateway.name,
        environment=gateway_environment(draft),
        ports=_ports(gateway.http_port, gateway.metrics_port),
        facts=facts,
        after=node_names(draft),
        section=gateway.section,
    )


def plan_services(draft: Draft) -> tuple[ServerSpec, ...]:
    """All services: the real image, the service's stand-in, or a generic stand-in, which is reported as a deviation."""
    if not draft.environment_limits:
        draft.add_deviation(
            "service",
            f"the environment's CPU limit ({format_cpu(draft.environment.limits.cpu_cores or 0)}) is not applied",
            "CPU throttling would slow its start as much; --limits environment applies it",
            "4",
        )
    add_cluster_deviations(draft)
    planned: list[ServerSpec] = []
    for key, service in draft.topology.services.items():
        if key not in SERVICE_MODULES and service.name not in draft.images:
            draft.add_deviation(
                service.name,
                "a plain stand-in runs, which has none of its routes",
                f"it has no image; `image` in the topology or --image {service.name}=REFERENCE gives it one",
                service.section,
            )
        planned += _service(draft, key, service)
    return tuple(planned)


def _service(draft: Draft, key: str, service: Service) -> tuple[ServerSpec, ...]:
    topology = draft.topology
    facts = {"service": key}
    if key == AUTH:
        facts |= {"admin_email": ADMIN_EMAIL, "admin_password_secret": admin_secret(topology)}
    environment = dict(service_environment(draft, key, service, coordinates=key == COORDINATOR))
    used = _used(topology, service)
    for cluster, use in clusters_used(draft, service).items():
        environment |= use.variables
        used[REPLACED_KINDS[cluster]] = use.servers
    return _pods(
        draft,
        "service",
        service.name,
        environment=environment,
        ports=_ports(topology.gateway.http_port, service.metrics_port),
        facts=facts,
        after=(*node_names(draft), *chain.from_iterable(used.values()), *_called(draft, key, service)),
        section=service.section,
        start_cost_cpu_s=_COORDINATOR_START_COST_CPU_S if key == COORDINATOR else _START_COST_CPU_S,
    )


def _called(draft: Draft, key: str, service: Service) -> tuple[str, ...]:
    """Pods of the services it calls. None for the coordinator: the others need it first to become ready."""
    called = () if key == COORDINATOR else service.depends_on
    services, replicas = draft.topology.services, draft.environment.replicas
    return tuple(pod for name in called for pod in pod_names(services[name].name, replicas))


def _used(topology: Topology, service: Service) -> dict[ServerKind, tuple[str, ...]]:
    """The servers it depends on, by kind. It starts after them, so that its retries take no CPU time from them."""
    used: dict[ServerKind, tuple[str, ...]] = {}
    if service.database:
        used["mysql"] = (topology.databases[service.database].deployment,)
    if service.cache_use:
        used["redis"] = cache_names(topology)
    if service.bucket:
        used["object-store"] = (topology.object_store.name,)
    return used


def _pods(
    draft: Draft,
    kind: ServerKind,
    deployment: str,
    *,
    environment: Mapping[str, str],
    ports: tuple[PortSpec, ...],
    facts: Mapping[str, str],
    after: tuple[str, ...],
    section: str,
    start_cost_cpu_s: float = _START_COST_CPU_S,
) -> tuple[ServerSpec, ...]:
    """The pods of one Deployment, one per replica. Only stand-ins get a restricted security context."""
    real: ResolvedImage | None = draft.images.get(deployment)
    limits = _limits(draft)
    namespace = draft.environment.namespace
    replicas = draft.environment.replicas
    program = GATEWAY_NAME if kind == "gateway" else deployment
    return tuple(
        ServerSpec(
            name=name,
            kind=kind,
            namespace=namespace,
            app=deployment,
            hostname=f"{deployment}-{number}" if replicas > 1 else pod_name(deployment),
            address=draft.next_address(),
            aliases=(*draft.names(deployment, namespace), pod_fqdn(draft, deployment, number)),
            image=real or draft.images[COMPONENT],
            command=() if real else ("python3", "-m", "sim.services", program),
            replaces_entrypoint=real is None,
            confined=real is None,
            environment=environment,
            files=(),
            ports=ports,
            requests=limits,
            limits=limits,
            section=section,
            healthcheck=None if real else _alive(ports[0].number),
            start_cost_cpu_s=start_cost_cpu_s,
            after=after,
            facts=facts,
            labels=own_labels(deployment, GATEWAY if kind == "gateway" else MICROSERVICE),
        )
        for number, name in enumerate(pod_names(deployment, replicas))
    )


class ServicePod(NamedTuple):
    """The metrics endpoint of one pod of the gateway or of a service."""

    host: str
    metrics_port: int
    metrics_path: str


def service_pods(draft: Draft) -> tuple[ServicePod, ...]:
    """The metrics endpoints of all running gateway and service pods. Stand-ins all use the same path."""
    owners: tuple[Gateway | Service, ...] = (draft.topology.gateway, *draft.topology.services.values())
    return tuple(
        ServicePod(pod_fqdn(draft, owner.name, number), owner.metrics_port, _metrics_path(draft, owner))
        for owner in owners
        for number, pod in enumerate(pod_names(owner.name, draft.environment.replicas))
        if draft.runs(pod)
    )


def _metrics_path(draft: Draft, owner: Gateway | Service) -> str:
    return owner.metrics_path if owner.name in draft.images else METRICS_PATH


def pod_fqdn(draft: Draft, deployment: str, number: int) -> str:
    """A pod's own DNS name below its Service's name: Prometheus scrapes each pod, not the Service."""
    namespace, domain = draft.environment.namespace, draft.topology.cluster_domain
    return f"{deployment}-{number}.{deployment}.{namespace}.svc.{domain}"


def _ports(http: int, metrics: int) -> tuple[PortSpec, ...]:
    return (PortSpec("http", http), PortSpec("metrics", metrics))


def _limits(draft: Draft) -> Limits:
    """The limits of the environment's overlay (section 4), the only ones documented for services."""
    documented = draft.environment.limits
    return Limits(documented.memory_bytes, documented.cpu_cores if draft.environment_limits else None)


def _alive(port: int) -> Healthcheck:
    probe = f"import urllib.request as u; u.urlopen('http://127.0.0.1:{port}/health/live', timeout=3)"
    return Healthcheck(("python3", "-c", probe), 10.0, _PROBE_INTERVAL_S)
