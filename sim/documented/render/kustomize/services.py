"""The gateway and the microservices: a Deployment, a Service, a ServiceAccount and the credentials of each."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from sim.cluster.builders import (
    Object,
    container_security,
    kubernetes_object,
    pod_security,
    recommended_labels,
    spread_constraints,
)
from sim.documented.render.kustomize.credentials import external_secret, has_secret
from sim.documented.render.kustomize.own_programs import migration, own_probes
from sim.services.contract.environment import BUCKET_URLS
from sim.topology.model import Topology
from sim.topology.plan.model import PLACEHOLDER, ServerSpec
from sim.topology.plan.pod_labels import APP, COMPONENT, MICROSERVICE
from sim.topology.programs import programs

CONTAINER = "app"
"""Every service's container has this name, so that one patch applies to all."""
GLOBAL_CONFIG = "global-config"
_STAND_IN_USER = 65534
_PROBE_PERIOD_S = 10
_MOST_START_PERIODS = 30


def in_any_namespace(value: str, namespace: str, cluster_domain: str) -> str:
    """Shortens ``auth-service-mysql.e-commerce-dev.svc.cluster.local`` → ``auth-service-mysql``.

    Valid in every overlay.
    """
    return value.replace(f".{namespace}.svc.{cluster_domain}", "")


def environment_of(server: ServerSpec, topology: Topology) -> dict[str, str]:
    values = {
        name: in_any_namespace(value, server.namespace, topology.cluster_domain)
        for name, value in server.environment.items()
        if name not in BUCKET_URLS  # a pod address in the plan; the document names no URL for clients
    }
    if "TRUSTED_PROXIES" in values:
        # Policies let only the ingress controller in, and pods have private addresses.
        values["TRUSTED_PROXIES"] = "10.0.0.0/8,172.16.0.0/12,192.168.0.0/16"
    return values


def shared_environment(environments: Sequence[Mapping[str, str]]) -> dict[str, str]:
    """The environment variables common to the gateway and all services; no secrets."""
    first, *others = environments

    def is_shared(name: str) -> bool:
        return all(other.get(name) == first[name] for other in others)

    return {name: value for name, value in first.items() if not has_secret(value) and is_shared(name)}


def service_objects(server: ServerSpec, topology: Topology, shared: Mapping[str, str]) -> list[Object]:
    app = server.app
    labels = _labels(server, topology)
    ports = [{"name": port.name, "port": port.number, "targetPort": port.name} for port in server.ports]
    deployment = kubernetes_object(
        "Deployment", "apps/v1", app, labels=labels, spec=_deployment(server, topology, shared)
    )
    if not ports:
        return [deployment]
    return [
        deployment,
        kubernetes_object(
            "Service",
            "v1",
            app,
            # The ServiceMonitor selects Services by their own labels; the gateway is scraped like the others.
            labels=labels | monitored_labels(topology),
            spec={"type": "ClusterIP", "selector": {APP: app}, "ports": ports},
        ),
    ]


def monitored_labels(topology: Topology) -> dict[str, str]:
    """The labels by which a ServiceMonitor finds the Services of the gateway and the microservices."""
    monitor = topology.observability.service_monitor
    return dict(monitor.selector) if monitor else {COMPONENT: MICROSERVICE}


def service_account(server: ServerSpec, topology: Topology) -> Object:
    return kubernetes_object(
        "ServiceAccount",
        "v1",
        server.app,
        labels=_labels(server, topology),
        automountServiceAccountToken=_mounts_token(topology),
    )


def service_secret(server: ServerSpec, topology: Topology) -> Object | None:
    keys = {name: match[1] for name, value in server.environment.items() if (match := PLACEHOLDER.fullmatch(value))}
    inside = {
        name: value
        for name, value in environment_of(server, topology).items()
        if has_secret(value) and name not in keys
    }
    keys |= {f"sim_{secret}": secret for value in inside.values() for secret in PLACEHOLDER.findall(value)}
    template = {name: PLACEHOLDER.sub(r"{{ .sim_\1 }}", value) for name, value in inside.items()}
    return external_secret(topology, secret_name_of(server.app), keys, template=template, merged=True) if keys else None


def _labels(server: ServerSpec, topology: Topology) -> dict[str, str]:
    return {**server.labels, **recommended_labels(topology.name, server.app, server.kind)}


def secret_name_of(app: str) -> str:
    return f"{app}-secret"


def _mounts_token(topology: Topology) -> bool:
    access = topology.security.access_control
    return access.automount_token if access else False


def _deployment(server: ServerSpec, topology: Topology, shared: Mapping[str, str]) -> Object:
    """The overlays set replicas and limits. A rolling update removes no pod before its replacement is ready."""
    access = topology.security.access_control
    own = access is None or access.service_account_per_service
    spread = spread_constraints(topology.spread, server.app)
    container = _container(server, topology, shared)
    return {
        "selector": {"matchLabels": {APP: server.app}},
        "strategy": {"type": "RollingUpdate", "rollingUpdate": {"maxUnavailable": 0, "maxSurge": 1}},
        "template": {
            "metadata": {"labels": _labels(server, topology)},
            "spec": {
                **({"serviceAccountName": server.app} if own else {}),
                "automountServiceAccountToken": _mounts_token(topology),
                "securityContext": pod_security(_STAND_IN_USER if server.confined else None),
                **({"topologySpreadConstraints": spread} if spread else {}),
                **migration(server, container),
                "containers": [container],
                "volumes": [{"name": "tmp", "emptyDir": {}}],
            },
        },
    }


def _container(server: ServerSpec, topology: Topology, shared: Mapping[str, str]) -> Object:
    values = {name: value for name, value in environment_of(server, topology).items() if shared.get(name) != value}
    own = next(program for program in programs(topology).values() if program.name == server.app)
    return {
        "name": CONTAINER,
        "image": server.image.reference,
        **({"command" if server.replaces_entrypoint else "args": list(server.command)} if server.command else {}),
        "envFrom": [{"configMapRef": {"name": GLOBAL_CONFIG}}],
        "env": [_variable(server, name, value) for name, value in values.items()],
        "ports": [{"name": port.name, "containerPort": port.number} for port in server.ports],
        **(_probes(own.health_path) if own.keeps_contract else {}),
        **own_probes(server),
        "securityContext": container_security(read_only_root=server.confined),
        "volumeMounts": [{"name": "tmp", "mountPath": "/tmp"}],  # noqa: S108 - in the container
    }


def _variable(server: ServerSpec, name: str, value: str) -> Object:
    if has_secret(value):
        return {"name": name, "valueFrom": {"secretKeyRef": {"name": secret_name_of(server.app), "key": name}}}
    return {"name": name, "value": value}


def _probes(health_path: str) -> Object:
    alive = {"httpGet": {"path": "/health/live", "port": "http"}, "periodSeconds": _PROBE_PERIOD_S, "timeoutSeconds": 3}
    return {
        "startupProbe": {**alive, "failureThreshold": _MOST_START_PERIODS},
        "livenessProbe": alive,
        "readinessProbe": {**alive, "httpGet": {"path": health_path, "port": "http"}},
    }
