"""Facts about all kinds of servers: limits, replicas, recorded images, and names on the pod network."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any

from sim.checks import operations as ops
from sim.documented.checks import tables
from sim.documented.checks.facts import Fact, Inconclusive, ask, equals, every, exactly, observe_state, running
from sim.scenario import Capability, Evidence, Scenario, ScenarioContext
from sim.topology.model import ResourceList, Topology
from sim.topology.names import cache_names, deployment_names
from sim.topology.plan.model import ServerKind, ServerSpec

_EVERY_KIND: tuple[ServerKind, ...] = (
    "mysql",
    "rabbitmq",
    "object-store",
    "redis",
    "prometheus",
    "alertmanager",
    "node-exporter",
    "mysql-exporter",
    "gateway",
    "service",
)
# The container engine stores CPU limits in billionths of a core.
_CORES_TOLERANCE = 1e-6


def _limits_scenario(kind: ServerKind, subject: str, section: str) -> Scenario:
    def run(context: ScenarioContext) -> None:
        for spec in context.plan.of_kind(kind):
            planned = {"memory_bytes": spec.limits.memory_bytes, "cpu_cores": spec.limits.cpu_cores}

            def limits(name: str = spec.name, planned: dict[str, Any] = planned) -> dict[str, Any]:
                state = context.control.state(name)
                applied = {"memory_bytes": state.memory_limit_bytes, "cpu_cores": state.cpu_limit_cores}
                return {"state": state.state, "planned": planned, "applied": applied}

            ask(context, ops.LIMITS, spec.name, limits)

    def expected(evidence: Evidence) -> Mapping[str, Any]:
        environment = next(e for n, e in evidence.topology.environments.items() if n == evidence.environment)
        return {
            name: (resources.limits, environment.limits)
            for name, resources in tables.resources(evidence).items()
            if tables.kinds(evidence)[name] == kind
        }

    fact = Fact(ops.LIMITS, section, expected, _limits_problem, "the documented memory and CPU limits are applied")
    claim = f"The container engine applies the documented memory and CPU limits to {subject}."
    return Scenario(f"conformance/limits-{kind}", claim, section, (kind,), run, fact)


def _limits_problem(observed: Any, documented: Any) -> str:
    """Compare with the component's own limits, or with the environment's if the run was planned with those (C5)."""
    applied, planned = observed["applied"], observed["planned"]
    if observed["state"] != "running":
        return Inconclusive(f"its container is {observed['state']}, so no limit applies")
    if not applied["memory_bytes"] and not applied["cpu_cores"]:
        return Inconclusive("the engine applies no limit at all: this stack was started without them")
    own, environment = documented
    asked_for = environment if _is_limit(planned, environment) and not _is_limit(planned, own) else own
    if _is_limit(applied, asked_for):
        return ""
    wrong = (
        equals("the memory limit in bytes")(applied["memory_bytes"], asked_for.memory_bytes),
        equals("the CPU limit in cores")(applied["cpu_cores"], asked_for.cpu_cores),
    )
    return "; ".join(problem for problem in wrong if problem)


def _is_limit(limits: Any, documented: ResourceList) -> bool:
    memory = documented.memory_bytes is None or limits["memory_bytes"] == documented.memory_bytes
    cores = documented.cpu_cores
    return memory and (cores is None or abs((limits["cpu_cores"] or 0.0) - cores) < _CORES_TOLERANCE)


def _documented(context: ScenarioContext) -> list[ServerSpec]:
    """The documented servers, without those that sim adds for measuring."""
    return [spec for spec in context.plan.servers if spec.kind in {*_EVERY_KIND, *context.topology.servers}]


def _states(context: ScenarioContext) -> None:
    for spec in _documented(context):
        observe_state(context, spec.name)


def _oom_problem(observed: Any, _documented: Any) -> str:
    return "its container was OOMKilled" if observed["oom_killed"] else ""


def _images(context: ScenarioContext) -> None:
    for spec in _documented(context):

        def image(name: str = spec.name) -> dict[str, str]:
            state = context.control.state(name)
            return {"state": state.state, "digest": state.image_digest}

        ask(context, ops.IMAGE, spec.name, image)


def _recorded_images(evidence: Evidence) -> Mapping[str, Any]:
    """Real services' images are recorded under their own names; all stand-ins share one entry."""
    images = evidence.images
    own = {pod: f"service:{deployment}" for pod, deployment in tables.service_pods(evidence).items()}
    known = {
        name: images.get(own.get(name, "")) or images.get("service" if name in own else kind)
        for name, kind in tables.kinds(evidence).items()
    }
    return {name: image.digest if image else "" for name, image in known.items()}


def _image_problem(observed: Any, recorded: Any) -> str:
    if not recorded:
        return Inconclusive("no image is on record for it")
    if observed["state"] != "running":
        return Inconclusive(f"its container is {observed['state']}: no image runs")
    return "" if observed["digest"] == recorded else f"runs {observed['digest']}, recorded {recorded}"


def _lookups(
    op: str, names: Callable[[ScenarioContext], Mapping[str, str]], source_pod: Callable[[ScenarioContext], str]
) -> Callable[[ScenarioContext], None]:
    """Resolve names inside a pod, and record with each answer the addresses of the pods it should have."""

    def run(context: ScenarioContext) -> None:
        pod = source_pod(context)
        for name, service in names(context).items():
            addresses = sorted(s.address for s in context.plan.servers if s.app == service)

            def resolved(name: str = name, addresses: list[str] = addresses) -> dict[str, Any]:
                return {"answer": sorted(context.control.resolve(pod, name)), "pods": addresses}

            ask(context, op, name, resolved, asked_from=pod)

    return run


def _resolves(observed: Any, _documented: Any) -> str:
    if not observed["pods"]:
        return Inconclusive("no pod of that service is part of this stack")
    return exactly("addresses")(observed["answer"], observed["pods"])


def _resolves_nowhere(observed: Any, documented: Any) -> str:
    if observed["answer"]:
        return f"resolves to {', '.join(observed['answer'])}, documented unknown there"
    return Inconclusive("no such pod anywhere in this stack") if documented and not observed["pods"] else ""


def _main_services(topology: Topology) -> dict[str, str]:
    return {name: name for name in (*(d.deployment for d in topology.databases.values()), *cache_names(topology))}


def _database_pod(context: ScenarioContext) -> str:
    return context.plan.of_kind("mysql")[0].name


def _messaging_pod(context: ScenarioContext) -> str:
    return context.plan.of_kind("rabbitmq")[0].name


def _services(topology: Topology, main: str) -> dict[str, str]:
    """Fully qualified name → Service, for all Services that run here, in every namespace."""
    monitoring = topology.monitoring
    placed = [
        *((d.deployment, main) for d in topology.databases.values()),
        *((deployment, main) for deployment in deployment_names(topology)),
        *((name, main) for name in cache_names(topology)),
        (topology.broker.name, topology.broker.namespace),
        (topology.object_store.name, topology.object_store.namespace),
        (monitoring.prometheus.name, monitoring.namespace),
        (monitoring.alertmanager.name, monitoring.namespace),
    ]
    return {f"{service}.{namespace}.svc.{topology.cluster_domain}": service for service, namespace in placed}


def _unknown_names(topology: Topology) -> dict[str, str]:
    """A name that does not exist, and short names of Services in other namespaces."""
    # Only Services that run here: the name of an absent one would not resolve in any case.
    elsewhere = (*cache_names(topology), topology.monitoring.prometheus.name)
    return {"no-such-service": "", **{name: name for name in elsewhere}}


def _own_name(topology: Topology) -> dict[str, str]:
    return {topology.broker.name: topology.broker.name}


def _resolve_unknown_names(context: ScenarioContext) -> None:
    """Resolve a valid name as well as the invalid ones, because a resolver that knows no names would prove nothing."""
    _lookups(ops.RESOLVE_KNOWN, lambda s: _own_name(s.topology), _messaging_pod)(context)
    _lookups(ops.RESOLVE_UNKNOWN, lambda s: _unknown_names(s.topology), _messaging_pod)(context)


SCENARIOS = (
    Scenario(
        "conformance/servers-running",
        "Every documented server runs with its documented number of replicas, and none was OOMKilled.",
        "2",
        _EVERY_KIND,
        _states,
        every(
            running("2", lambda e: dict.fromkeys(tables.kinds(e), "running")),
            Fact(
                ops.ENGINE_STATE,
                "2",
                lambda e: dict.fromkeys(tables.kinds(e)),
                _oom_problem,
                "no container was OOMKilled",
            ),
        ),
        capabilities=(Capability.EVERY_SERVER,),
        any_of_needs=True,
    ),
    Scenario(
        "conformance/images-on-record",
        "Every server runs exactly the image that this run's record names, with its fidelity to the document.",
        "2",
        _EVERY_KIND,
        _images,
        Fact(ops.IMAGE, "2", _recorded_images, _image_problem, "the recorded image runs"),
        capabilities=(Capability.EVERY_SERVER,),
        any_of_needs=True,
    ),
    _limits_scenario("mysql", "each database", "5"),
    _limits_scenario("rabbitmq", "each broker node", "6"),
    _limits_scenario("object-store", "the object store", "7"),
    _limits_scenario("redis", "the cache", "8"),
    _limits_scenario("prometheus", "each Prometheus replica", "9"),
    Scenario(
        "conformance/dns-short-names",
        "Inside the main namespace a Service's short name resolves to its pods.",
        "5",
        ("mysql", "redis"),
        _lookups(ops.RESOLVE_SHORT, lambda s: _main_services(s.topology), _database_pod),
        Fact(
            ops.RESOLVE_SHORT,
            "5",
            lambda e: _main_services(e.topology),
            _resolves,
            "short names resolve to their pods",
        ),
    ),
    Scenario(
        "conformance/dns-full-names",
        "A Service's fully qualified name resolves to all of its pods from another namespace.",
        "6",
        _EVERY_KIND,
        _lookups(ops.RESOLVE_FULL, lambda s: _services(s.topology, s.plan.namespace), _messaging_pod),
        Fact(
            ops.RESOLVE_FULL,
            "6",
            lambda e: _services(e.topology, tables.main_namespace(e)),
            _resolves,
            "fully qualified names resolve to all their pods",
        ),
    ),
    Scenario(
        "conformance/dns-unknown-names",
        "An unknown name, or the short name of a Service in another namespace, does not resolve.",
        "6",
        ("rabbitmq", "redis", "prometheus"),
        _resolve_unknown_names,
        every(
            Fact(
                ops.RESOLVE_KNOWN,
                "6",
                lambda e: _own_name(e.topology),
                _resolves,
                "a name of its own namespace resolves",
            ),
            Fact(
                ops.RESOLVE_UNKNOWN,
                "6",
                lambda e: _unknown_names(e.topology),
                _resolves_nowhere,
                "unknown names do not resolve",
            ),
        ),
        capabilities=(Capability.NAMESPACED_NAMES,),
    ),
)
