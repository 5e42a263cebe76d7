"""The gateway and the microservices (section 3): stand-ins that share one image, or a service's real image."""

from __future__ import annotations

from collections.abc import Mapping
from itertools import chain
from typing import NamedTuple

from sim.documented.servers.rabbitmq.plan import node_names
from sim.documented.servers.service.clusters import add_cluster_deviations, clusters_used
from sim.documented.servers.service.environment import (
    ADMIN_EMAIL,
    AUTH,
    TOKEN_SECRET,
    admin_secret,
    gateway_environment,
    service_environment,
    with_own_variables,
)
from sim.documented.servers.service.kind import COMPONENT
from sim.documented.topology.plan.access import COORDINATOR
from sim.documented.topology.plan.draft import PlanDraft, pod_name
from sim.documented.topology.plan.order import with_dependencies
from sim.services.catalogue import SERVICE_MODULES
from sim.services.contract.message import GATEWAY as GATEWAY_NAME
from sim.services.contract.shop import ASKS
from sim.support.quantities import format_cpu
from sim.topology import programs
from sim.topology.model import REPLACED_KINDS, Gateway, Service, Topology
from sim.topology.names import cache_names, pod_names
from sim.topology.plan.model import Healthcheck, Limits, PortSpec, ProgramSpec, ReadinessCheck, ServerKind, ServerSpec
from sim.topology.plan.pod_labels import GATEWAY, MICROSERVICE, own_labels
from sim.topology.resolved_image import ResolvedImage

METRICS_PATH = "/metrics"
_START_COST_CPU_S = 0.5
# Higher than the others' cost, so that it starts first: no service is ready until it has declared their queues.
_COORDINATOR_START_COST_CPU_S = 1.0
# Each probe starts a Python interpreter. Three times the documented default interval costs a third of the CPU time.
_PROBE_INTERVAL_S = 30.0
_COMMAND_INTERVAL_S = 10.0


def given_images(topology: Topology) -> Mapping[str, str]:
    """Deployment → real image, for those that have one in the topology. One that is built is named after it."""
    return {owner.name: owner.image or f"{owner.name}:latest" for owner in programs.own_programs(topology).values()}


def plan_gateway(draft: PlanDraft) -> tuple[ServerSpec, ...]:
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
        gateway,
        contract=gateway_environment(draft),
        facts=facts,
        after=_broker_nodes(draft, gateway),
    )


def plan_services(draft: PlanDraft) -> tuple[ServerSpec, ...]:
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
        _add_call_deviation(draft, key, service)
        planned += _service(draft, key, service)
    return tuple(planned)


def _add_call_deviation(draft: PlanDraft, key: str, service: Service) -> None:
    callers = [one.name for name, one in programs.contract_services(draft.topology).items() if key in _asked(name)]
    if callers and not service.keeps_contract:
        what = f"what {', '.join(callers)} ask of it through the broker fails"
        draft.add_deviation(service.name, what, "it does not implement the service contract", service.section)


def _asked(key: str) -> set[str]:
    return {route.name.partition(".")[0] for route in ASKS.get(key, ())}


def _broker_nodes(draft: PlanDraft, program: Gateway | Service) -> tuple[str, ...]:
    return node_names(draft) if program.keeps_contract or program.queues or program.exchanges else ()


def _service(draft: PlanDraft, key: str, service: Service) -> tuple[ServerSpec, ...]:
    topology = draft.topology
    facts = {"service": key}
    if key == AUTH and service.keeps_contract:
        facts |= {"admin_email": ADMIN_EMAIL, "admin_password_secret": admin_secret(topology)}
    environment = dict(service_environment(draft, key, service, coordinates=key == COORDINATOR))
    used = _used(topology, service)
    for cluster, use in clusters_used(draft, service).items():
        environment |= use.variables
        used[REPLACED_KINDS[cluster]] = use.servers
    return _pods(
        draft,
        "service",
        service,
        contract=environment,
        facts=facts,
        after=(*_broker_nodes(draft, service), *chain.from_iterable(used.values()), *_called(draft, key, service)),
        not_before=_coordinator_pods(draft) if service.keeps_contract and key != COORDINATOR else (),
        start_cost_cpu_s=_COORDINATOR_START_COST_CPU_S if key == COORDINATOR else _START_COST_CPU_S,
    )


def _coordinator_pods(draft: PlanDraft) -> tuple[str, ...]:
    """The first pod of the service that declares everybody's queues."""
    coordinator = programs.contract_services(draft.topology).get(COORDINATOR)
    return pod_names(coordinator.name, draft.environment.replicas)[:1] if coordinator else ()


def _called(draft: PlanDraft, key: str, service: Service) -> tuple[str, ...]:
    """Pods of the services it calls, unless they call it, too. None for the coordinator: the others need it first."""
    services, replicas = draft.topology.services, draft.environment.replicas
    calls = {name: one.depends_on for name, one in services.items()}
    called = [name for name in service.depends_on if key not in with_dependencies([name], calls)]
    if key == COORDINATOR and service.keeps_contract:
        return ()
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
    draft: PlanDraft,
    kind: ServerKind,
    owner: Gateway | Service,
    *,
    contract: Mapping[str, str],
    facts: Mapping[str, str],
    after: tuple[str, ...],
    not_before: tuple[str, ...] = (),
    start_cost_cpu_s: float = _START_COST_CPU_S,
) -> tuple[ServerSpec, ...]:
    """The pods of one Deployment, one per replica. Only stand-ins get a restricted security context."""
    deployment = owner.name
    real: ResolvedImage | None = draft.images.get(deployment)
    limits = _limits(draft, owner)
    ports = tuple(PortSpec(name, number) for name, number in programs.ports(draft.topology, owner).items())
    given, environment = with_own_variables(draft, owner, contract)
    own = _program(draft.topology, owner, given)
    namespace = draft.environment.namespace
    replicas = draft.environment.replicas
    program = GATEWAY_NAME if kind == "gateway" else deployment
    names = pod_names(deployment, replicas)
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
            command=(*owner.command, *owner.args) if real else ("python3", "-m", "sim.services", program),
            replaces_entrypoint=real is None or bool(owner.command),
            confined=real is None,
            environment=environment,
            files=(),
            ports=ports,
            requests=limits,
            limits=limits,
            section=owner.section,
            healthcheck=_healthcheck(owner) if real else _alive(ports[0].number),
            ready_timeout_s=owner.readiness.timeout_s,
            start_cost_cpu_s=start_cost_cpu_s,
            # Two migrations at once would fail; that of a later replica finds nothing left to do.
            after=(*after, names[0]) if number and programs.migration(owner) else after,
            not_before=not_before,
            facts=facts,
            labels=own_labels(deployment, GATEWAY if kind == "gateway" else MICROSERVICE),
            program=own,
        )
        for number, name in enumerate(names)
    )


def _program(topology: Topology, owner: Gateway | Service, given: Mapping[str, str]) -> ProgramSpec | None:
    """None where the contract says everything."""
    templates, migration = programs.templates(topology, owner), programs.migration(owner)
    check = None
    if ready := programs.readiness(topology, owner):
        names = {number: name for name, number in programs.ports(topology, owner).items()}
        port = "http" if ready.http_path else names.get(ready.tcp_port or 0, "")
        check = ReadinessCheck(port, ready.http_path or "", ready.command)
    if not (templates or migration or check):
        return None
    return ProgramSpec(given, templates, check, migration, owner.keeps_contract)


def _healthcheck(owner: Gateway | Service) -> Healthcheck | None:
    """Compose can only run a command, and sim cannot know which HTTP client an image has."""
    command = owner.readiness.command
    return Healthcheck(command, owner.readiness.timeout_s, _COMMAND_INTERVAL_S) if command else None


class ServicePod(NamedTuple):
    """The metrics endpoint of one pod of the gateway or of a service."""

    host: str
    metrics_port: int
    metrics_path: str


def service_pods(draft: PlanDraft) -> tuple[ServicePod, ...]:
    """The metrics endpoints of all running gateway and service pods. Stand-ins all use the same path."""
    owners: tuple[Gateway | Service, ...] = (draft.topology.gateway, *draft.topology.services.values())
    return tuple(
        ServicePod(pod_fqdn(draft, owner.name, number), owner.metrics_port, _metrics_path(draft, owner))
        for owner in owners
        for number, pod in enumerate(pod_names(owner.name, draft.environment.replicas))
        if draft.runs(pod) and owner.serves_metrics
    )


def _metrics_path(draft: PlanDraft, owner: Gateway | Service) -> str:
    return owner.metrics_path if owner.name in draft.images else METRICS_PATH


def pod_fqdn(draft: PlanDraft, deployment: str, number: int) -> str:
    """A pod's own DNS name below its Service's name: Prometheus scrapes each pod, not the Service."""
    namespace, domain = draft.environment.namespace, draft.topology.cluster_domain
    return f"{deployment}-{number}.{deployment}.{namespace}.svc.{domain}"


def _limits(draft: PlanDraft, owner: Gateway | Service) -> Limits:
    """The limits of the environment's overlay (section 4), the only ones documented for services."""
    documented = draft.environment.limits
    memory_bytes = owner.memory_bytes or documented.memory_bytes
    return Limits(memory_bytes, documented.cpu_cores if draft.environment_limits else None)


def _alive(port: int) -> Healthcheck:
    probe = f"import urllib.request as u; u.urlopen('http://127.0.0.1:{port}/health/live', timeout=3)"
    return Healthcheck(("python3", "-c", probe), 10.0, _PROBE_INTERVAL_S)


PLANNERS = {"service": plan_services}
