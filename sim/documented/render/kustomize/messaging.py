"""The RabbitMQ cluster for its operator."""

from __future__ import annotations

from sim.cluster.builders import Object, kubernetes_object, recommended_labels, resources
from sim.documented.render.kustomize.allowing import allow, is_isolated, peer, tcp
from sim.documented.render.kustomize.credentials import external_secret, files_secret
from sim.documented.render.kustomize.stores import file_mounts
from sim.servers.rabbitmq.cluster_operator import (
    ABSOLUTE_DISK_LIMIT,
    HTTP_PROBE_SINCE,
    LEGACY_PROBE,
    TOTAL_MEMORY,
    node_memory_bytes,
)
from sim.support.quantities import format_memory
from sim.topology.model import Topology
from sim.topology.plan.model import Plan, ServerSpec
from sim.topology.plan.pod_labels import NAME, PART

OPERATOR = "rabbitmq-cluster-operator"

_RELATIVE_DISK_LIMIT = "disk_free_limit.relative"
_OPERATOR_NAMESPACE = "rabbitmq-system"
_CONFIGURATION = "rabbitmq.conf"
_DEFINITIONS = "definitions.json"
_ALWAYS_ENABLED = frozenset({"rabbitmq_management", "rabbitmq_prometheus", "rabbitmq_peer_discovery_k8s"})
_LISTED_PEERS = (
    "# The nodes are listed, so they need no access to the Kubernetes API. The list does not follow replicas."
)


def broker_objects(plan: Plan, topology: Topology) -> list[Object]:
    """The operator creates the StatefulSet, its Services and the Erlang cookie; the configuration is the plan's."""
    broker = topology.broker
    node = plan.of_kind("rabbitmq")[0]
    files = {file.path.rpartition("/")[2]: file for file in node.files}
    secret = files_secret(topology, f"{broker.name}-definitions", [files[_DEFINITIONS]], broker.namespace)
    mounted = {
        "containers": [{"name": "rabbitmq", "volumeMounts": file_mounts([files[_DEFINITIONS]], "definitions")}],
        "volumes": [{"name": "definitions", "secret": {"secretName": f"{broker.name}-definitions"}}],
    }
    user = _default_user(topology, node)
    spec: Object = {
        "replicas": broker.replicas,
        "image": node.image.reference,
        "persistence": {"storage": format_memory(broker.storage_bytes)},
        "resources": resources(node.requests, node.limits),
        "secretBackend": {"externalSecret": {"name": user["metadata"]["name"]}},
        "rabbitmq": {
            "additionalPlugins": [plugin for plugin in broker.plugins if plugin not in _ALWAYS_ENABLED],
            "additionalConfig": _additional_config(files[_CONFIGURATION].content, node.limits.memory_bytes),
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
    if node.image.version_tuple < HTTP_PROBE_SINCE:
        cluster["metadata"]["annotations"] = {LEGACY_PROBE: "true"}
    return [secret, user, cluster, *_operator_policy(plan, node)]


def _additional_config(planned: str, limit_bytes: int | None) -> str:
    """The operator sets the node's memory itself, and an absolute disk limit that would win over a relative one."""
    assignments = (line.partition(" = ") for line in planned.splitlines())
    settings = {key: value for key, _, value in assignments}
    settings.pop(TOTAL_MEMORY, None)
    if _RELATIVE_DISK_LIMIT in settings and limit_bytes:
        share = float(settings.pop(_RELATIVE_DISK_LIMIT))
        settings.setdefault(ABSOLUTE_DISK_LIMIT, str(round(share * node_memory_bytes(limit_bytes))))
    return "".join((f"{_LISTED_PEERS}\n", *(f"{key} = {value}\n" for key, value in settings.items())))


def _default_user(topology: Topology, node: ServerSpec) -> Object:
    """The operator logs in with the Secret of this name. A node that imports definitions creates no other user."""
    user = node.facts["admin_user"]
    template = {"username": user, "default_user.conf": f"default_user = {user}\ndefault_pass = {{{{ .password }}}}\n"}
    keys = {"password": node.facts["admin_password_secret"]}
    name = f"{node.app}-default-user"
    return external_secret(topology, name, keys, namespace=node.namespace, template=template, merged=True)


def _operator_policy(plan: Plan, node: ServerSpec) -> list[Object]:
    if not is_isolated(plan, node):
        return []
    operator = peer({PART: "rabbitmq-operator"}, _OPERATOR_NAMESPACE)
    rule = {"from": [operator], "ports": tcp(node.port("management").number)}
    reason = "the operator reads the quorum status and the version from the management API"
    return [allow(OPERATOR, {NAME: node.app}, rule, reason=reason, namespace=node.namespace, part_of=OPERATOR)]


def broker_alias(plan: Plan, topology: Topology) -> Object:
    """A Service that resolves RabbitMQ's short name in the main namespace."""
    broker = topology.broker
    host = f"{broker.name}.{broker.namespace}.svc.{plan.cluster_domain}"
    labels = recommended_labels(topology.name, broker.name, "broker")
    return kubernetes_object(
        "Service", "v1", broker.name, labels=labels, spec={"type": "ExternalName", "externalName": host}
    )
