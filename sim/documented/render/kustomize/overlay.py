"""The overlay of one environment: its own objects, and patches to the base (namespace, replicas, limits, storage)."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

from sim.cluster.builders import INSTANCE, Object, kubernetes_object, resources
from sim.documented.render.kustomize import admission, backups
from sim.documented.render.kustomize.availability import autoscalers, disruption_budgets
from sim.documented.render.kustomize.entry import certificate
from sim.documented.render.kustomize.layout import Layout
from sim.documented.render.kustomize.monitoring import database_probes
from sim.documented.render.kustomize.roles import role_objects
from sim.documented.render.kustomize.services import CONTAINER
from sim.documented.render.kustomize.stores import database_arguments
from sim.documented.servers.mysql.plan import arguments_in
from sim.documented.servers.traefik.routing import routing_rule
from sim.servers.traefik.entry_points import KIND as TRAEFIK
from sim.topology.model import Environment, EnvironmentName, Topology
from sim.topology.plan.model import Limits, Plan
from sim.topology.plan.pod_labels import CACHE, COMPONENT, DATABASE, GATEWAY, MICROSERVICE, OBJECT_STORE
from sim.topology.programs import programs

_SERVICES = {"kind": "Deployment", "labelSelector": f"{COMPONENT} in ({GATEWAY},{MICROSERVICE})"}
_STORES = {"kind": "Deployment", "labelSelector": f"{COMPONENT} in ({CACHE},{DATABASE},{OBJECT_STORE})"}
_ANY = "any"  # kustomize ignores a patch's metadata.name where the patch has a target
_POD_SECURITY = "pod-security.kubernetes.io"
_LOG_EXPIRY = "--binlog-expire-logs-seconds"
_RULED_KINDS = ("rabbitmq", "object-store")
_CLUSTER_WIDE = {
    "apiVersion": "builtin",
    "kind": "PatchTransformer",
    "metadata": {"name": "cluster-wide"},
    "patch": '[{"op": "remove", "path": "/metadata/namespace"}]',
    "target": {"group": admission.GROUP},
}
"""Kustomize does not know that admission policies belong to no namespace, and gives them one."""


def overlay_files(
    plan: Plan, topology: Topology, layout: Layout, base_namespace: str, policies: Sequence[Object]
) -> dict[str, Sequence[Any]]:
    """File in the overlay's folder → objects. ``policies``: those that name this environment's namespace."""
    name = plan.environment
    environment = topology.environments[name]
    others = _other_namespaces(plan)
    # Not the monitoring namespace: agents that read a node's files, such as FluentBit, run as root.
    ruled = dict.fromkeys((plan.namespace, *(pod.namespace for pod in plan.pods if pod.kind in _RULED_KINDS)))
    rules = admission.admission_rules(topology, name, list(ruled))
    own = {
        "namespaces.yaml": [kubernetes_object("Namespace", "v1", other) for other in others],
        "network-policies.yaml": policies,
        "role-bindings.yaml": role_objects(topology, name, others),
        "admission-rules.yaml": rules,
        "certificate.yaml": certificate(topology, environment),
        "autoscalers.yaml": autoscalers(topology, environment),
        "disruption-budgets.yaml": disruption_budgets(topology, environment),
        "database-probes.yaml": database_probes(plan, topology),
        "backups.yaml": backups.backup_objects(plan, topology),
    }
    files: dict[str, Sequence[Any]] = {file: objects for file, objects in own.items() if objects}
    patches = {
        **_patches(topology, environment, base_namespace),
        **_binary_log(plan, topology),
        **_backup_accounts(plan, topology),
    }
    kustomization: Object = {
        "apiVersion": "kustomize.config.k8s.io/v1beta1",
        "kind": "Kustomization",
        "resources": [*_shared_resources(layout, name), *files],
        "labels": [{"pairs": {INSTANCE: f"{topology.name}-{name}"}}],
        "patches": [{"path": path, **how} for path, (_, how) in patches.items()],
        # Not `namespace:`, which would also move what has a namespace of its own, such as the broker.
        "transformers": ["namespace.yaml"],
    }
    transformer = {
        "apiVersion": "builtin",
        "kind": "NamespaceTransformer",
        "metadata": {"name": "main-namespace", "namespace": environment.namespace},
        "unsetOnly": True,
    }
    return {
        "kustomization.yaml": [kustomization],
        "namespace.yaml": [transformer, _CLUSTER_WIDE] if rules else [transformer],
        **files,
        **{path: patch if isinstance(patch, tuple) else [patch] for path, (patch, _) in patches.items()},
    }


def _shared_resources(layout: Layout, name: EnvironmentName) -> list[str]:
    parts = (layout.base, *(layout.manifests[part] for part in ("messaging", "monitoring", "security")))
    return [layout.from_overlay(name, part) for part in parts]


def _other_namespaces(plan: Plan) -> list[str]:
    """Lists the other namespaces, without the ingress controller's namespace, which belongs to the cluster."""
    names = dict.fromkeys(server.namespace for server in plan.pods if server.kind != TRAEFIK)
    return [name for name in names if name != plan.namespace]


def _patches(
    topology: Topology, environment: Environment, base_namespace: str
) -> Mapping[str, tuple[Any, Mapping[str, Any]]]:
    """File → (patch, its target and options). A patch of a Deployment applies to every service."""
    short = environment.namespace.removeprefix(f"{base_namespace}-")
    rename: list[Object] = [{"op": "replace", "path": "/metadata/name", "value": environment.namespace}]
    if environment.pod_security:
        # "enforce" rejects only Pods; "warn" also reports a Deployment whose pods would be rejected.
        levels = {f"{_POD_SECURITY}/{mode}": environment.pod_security for mode in ("enforce", "warn")}
        rename.append({"op": "add", "path": "/metadata/labels", "value": levels})
    found: dict[str, tuple[Any, Mapping[str, Any]]] = {
        f"patches/namespace-{short}.yaml": (
            rename,
            {"target": {"kind": "Namespace", "name": base_namespace}, "options": {"allowNameChange": True}},
        ),
        "patches/replica-counts.yaml": (_deployment({"replicas": environment.replicas}), {"target": _SERVICES}),
    }
    limits = Limits(environment.limits.memory_bytes, environment.limits.cpu_cores)
    if requests_and_limits := resources(limits, limits):
        pod = {"template": {"spec": {"containers": [{"name": CONTAINER, "resources": requests_and_limits}]}}}
        found["patches/resource-limits.yaml"] = (_deployment(pod), {"target": _SERVICES})
    for own in (own for own in programs(topology).values() if own.memory_bytes):
        memory = Limits(own.memory_bytes)
        pod = {"template": {"spec": {"containers": [{"name": CONTAINER, "resources": resources(memory, memory)}]}}}
        target = {"kind": "Deployment", "name": own.name}
        found[f"patches/memory-{own.name}.yaml"] = (_deployment(pod), {"target": target})
    if topology.ingress is not None:
        rule = routing_rule(topology.ingress, environment.ingress_host)
        host = {"op": "replace", "path": "/spec/routes/0/match", "value": rule}
        found["patches/environment-config.yaml"] = ([host], {"target": {"kind": "IngressRoute"}})
    if environment.storage == "emptyDir":
        found |= _empty_dir_patches()
    return found


def _deployment(spec: Object) -> Object:
    return kubernetes_object("Deployment", "apps/v1", _ANY, spec=spec)


def _binary_log(plan: Plan, topology: Topology) -> Mapping[str, tuple[Any, Mapping[str, Any]]]:
    """The databases' arguments where recovery to a point in time is promised (C6)."""
    kept = arguments_in(topology, plan.environment)
    databases = plan.of_kind("mysql")
    if not databases or kept == topology.database_server.args:
        return {}
    path = "/spec/template/spec/containers/0/args"
    arguments = database_arguments(databases[0], kept)
    if topology.backups and not any(word.replace("_", "-").startswith(_LOG_EXPIRY) for word in arguments):
        arguments.append(f"{_LOG_EXPIRY}={round(backups.LOGS_KEPT_INTERVALS * topology.backups.interval_s)}")
    patch = [{"op": "replace", "path": path, "value": arguments}]
    target = {"kind": "Deployment", "labelSelector": f"{COMPONENT}={DATABASE}"}
    return {"patches/binary-log.yaml": (patch, {"target": target})}


def _backup_accounts(plan: Plan, topology: Topology) -> Mapping[str, tuple[Any, Mapping[str, Any]]]:
    """One file with a patch for each database."""
    if backups.backups_of(plan, topology) is None:
        return {}
    containers = {
        server.app: {"name": server.kind, "env": [backups.password_variable(server)]}
        for server in plan.of_kind("mysql")
    }
    patches = tuple(
        kubernetes_object("Deployment", "apps/v1", app, spec={"template": {"spec": {"containers": [container]}}})
        for app, container in containers.items()
    )
    return {"patches/backup-accounts.yaml": (patches, {})}


def _empty_dir_patches() -> Mapping[str, tuple[Any, Mapping[str, Any]]]:
    """Patches that replace persistent volumes by emptyDir, whose data is deleted with the pod."""
    data = [{"op": "replace", "path": "/spec/template/spec/volumes/0", "value": {"name": "data", "emptyDir": {}}}]
    claim = {**kubernetes_object("PersistentVolumeClaim", "v1", _ANY), "$patch": "delete"}
    # The broker's operator uses an emptyDir for 0Gi.
    broker = [{"op": "replace", "path": "/spec/persistence/storage", "value": "0Gi"}]
    monitoring = [{"op": "remove", "path": "/spec/storage"}]
    return {
        "patches/storage.yaml": (data, {"target": _STORES}),
        "patches/storage-claims.yaml": (claim, {"target": {"kind": "PersistentVolumeClaim"}}),
        "patches/storage-broker.yaml": (broker, {"target": {"kind": "RabbitmqCluster"}}),
        "patches/storage-monitoring.yaml": (
            monitoring,
            {"target": {"group": "monitoring.coreos.com", "kind": "Prometheus|Alertmanager"}},
        ),
    }
