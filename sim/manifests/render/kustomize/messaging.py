"""The RabbitMQ cluster for its operator, and the job that creates the buckets of the object store."""

from __future__ import annotations

from sim.manifests.render.compose_setup import setup_services
from sim.manifests.render.kustomize.credentials import files_secret
from sim.manifests.render.kustomize.objects import (
    Object,
    container_security,
    kubernetes_object,
    pod_security,
    recommended_labels,
    resources,
)
from sim.manifests.render.kustomize.stores import file_mounts
from sim.manifests.render.policies import ADDED
from sim.topology.model import Topology
from sim.topology.plan.model import FileSpec, Plan
from sim.topology.plan.pod_labels import APP, COMPONENT
from sim.topology.plan.policies import DNS_LABELS, DNS_NAMESPACE
from sim.topology.policy.objects import NAMESPACE_NAME_LABEL, Direction
from sim.topology.quantities import format_memory

_CONFIGURATION = "rabbitmq.conf"
_DEFINITIONS = "definitions.json"
_ALWAYS_ENABLED = frozenset({"rabbitmq_management", "rabbitmq_prometheus", "rabbitmq_peer_discovery_k8s"})
_SETUP_USER = 65534


def broker_objects(plan: Plan, topology: Topology) -> list[Object]:
    """The operator creates the StatefulSet, its Services and the Erlang cookie; the configuration is the plan's."""
    broker, node = topology.broker, plan.of_kind("rabbitmq")[0]
    files = {file.path.rpartition("/")[2]: file for file in node.files}
    secret = files_secret(topology, f"{broker.name}-definitions", [files[_DEFINITIONS]], broker.namespace)
    mounted = {
        "containers": [{"name": "rabbitmq", "volumeMounts": file_mounts([files[_DEFINITIONS]], "definitions")}],
        "volumes": [{"name": "definitions", "secret": {"secretName": f"{broker.name}-definitions"}}],
    }
    spec: Object = {
        "replicas": broker.replicas,
        "image": node.image.reference,
        "persistence": {"storage": format_memory(broker.storage_bytes)},
        "resources": resources(node.requests, node.limits),
        "rabbitmq": {
            "additionalPlugins": [plugin for plugin in broker.plugins if plugin not in _ALWAYS_ENABLED],
            "additionalConfig": files[_CONFIGURATION].content,
        },
        "override": {"statefulSet": {"spec": {"template": {"spec": mounted}}}},
    }
    if topology.spread.broker_anti_affinity:
        term = {
            "labelSelector": {"matchLabels": dict(node.labels)},
            "topologyKey": "kubernetes.io/hostname",
        }
        spec["affinity"] = {"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [term]}}
    labels = recommended_labels(topology.name, broker.name, "broker")
    cluster = kubernetes_object(
        "RabbitmqCluster", "rabbitmq.com/v1beta1", broker.name, namespace=broker.namespace, labels=labels, spec=spec
    )
    return [secret, cluster]


def broker_alias(plan: Plan, topology: Topology) -> Object:
    """A Service that resolves RabbitMQ's short name in the main namespace."""
    broker = topology.broker
    host = f"{broker.name}.{broker.namespace}.svc.{plan.cluster_domain}"
    labels = recommended_labels(topology.name, broker.name, "broker")
    return kubernetes_object(
        "Service", "v1", broker.name, labels=labels, spec={"type": "ExternalName", "externalName": host}
    )


def bucket_setup_objects(plan: Plan, topology: Topology) -> list[Object]:
    """The same program that sets up a Compose project's buckets, with the vault's credentials (C3, C8)."""
    store = plan.of_kind("object-store")[0]
    setup = next(setup for setup in setup_services(plan, topology) if store.name in setup.after)
    files = [FileSpec(path, content) for path, content in setup.files.items()]
    labels = {APP: setup.name, COMPONENT: "setup", **recommended_labels(topology.name, setup.name, "setup")}
    container = {
        "name": "setup",
        "image": setup.image,
        "command": list(setup.entrypoint),
        "resources": {"requests": {"memory": "64Mi", "cpu": "50m"}, "limits": {"memory": "128Mi", "cpu": "200m"}},
        "securityContext": container_security(read_only_root=True),
        "volumeMounts": file_mounts(files),
    }
    pod = {
        "restartPolicy": "OnFailure",
        "automountServiceAccountToken": False,
        "securityContext": pod_security(_SETUP_USER),
        "containers": [container],
        "volumes": [{"name": "config", "secret": {"secretName": f"{setup.name}-config"}}],
    }
    job = kubernetes_object(
        "Job",
        "batch/v1",
        setup.name,
        namespace=store.namespace,
        labels=labels,
        spec={"backoffLimit": 20, "template": {"metadata": {"labels": labels}, "spec": pod}},
    )
    secret = files_secret(topology, f"{setup.name}-config", files, store.namespace)
    return [secret, job, *_setup_policies(plan, setup.name)]


def _setup_policies(plan: Plan, name: str) -> list[Object]:
    """Lets the Job reach only the store. None where the store is not isolated, since a policy would isolate it."""
    store = plan.of_kind("object-store")[0]
    closed = any(
        policy.namespace == store.namespace
        and Direction.INGRESS in policy.policy_types
        and policy.pod_selector.matches(store.labels)
        for policy in plan.policies
    )
    if not closed:
        return []
    job, target = {"matchLabels": {APP: name}}, {"matchLabels": {APP: store.app}}
    ports = [{"protocol": "TCP", "port": store.ports[0].number}]
    dns = {
        "namespaceSelector": {"matchLabels": {NAMESPACE_NAME_LABEL: DNS_NAMESPACE}},
        "podSelector": {"matchLabels": dict(DNS_LABELS)},
    }
    dns_ports = [{"protocol": protocol, "port": 53} for protocol in ("UDP", "TCP")]
    specs = {
        "ingress": {
            "podSelector": target,
            "policyTypes": ["Ingress"],
            "ingress": [{"from": [{"podSelector": job}], "ports": ports}],
        },
        "egress": {
            "podSelector": job,
            "policyTypes": ["Egress"],
            "egress": [{"to": [{"podSelector": target}], "ports": ports}, {"to": [dns], "ports": dns_ports}],
        },
    }
    policies = [
        kubernetes_object(
            "NetworkPolicy", "networking.k8s.io/v1", f"allow-{name}-{way}", namespace=store.namespace, spec=spec
        )
        for way, spec in specs.items()
    ]
    for policy in policies:
        policy["metadata"]["annotations"] = {ADDED: "the rig creates the buckets from outside; here a job does"}
    return policies
