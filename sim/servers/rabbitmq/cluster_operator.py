"""What the RabbitMQ Cluster Operator does of its own accord, as far as manifests have to allow for it. Pure."""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any

from sim.servers.discovered.operand import Operand
from sim.support.marked_yaml import Plain
from sim.support.plain import at, entries, labels, mapping

LEGACY_PROBE = "rabbitmq.com/legacy-startup-probe"
"""Without this annotation the operator, from 2.22 on, probes an HTTP path that older servers lack."""
HTTP_PROBE_SINCE = (4, 2, 4)
TOTAL_MEMORY = "total_memory_available_override_value"
ABSOLUTE_DISK_LIMIT = "disk_free_limit.absolute"
"""The operator sets it to 2 GB, and it wins over a relative limit."""

_PORTS = {5672: "amqp", 15672: "management", 15692: "prometheus"}
_TLS_PORTS = {5671: "amqps", 15671: "management-tls", 15691: "prometheus-tls"}
_PLUGIN_PORTS = {1883: "mqtt", 15675: "web-mqtt", 61613: "stomp", 15674: "web-stomp", 5552: "stream"}
_SETTINGS = "cluster_formation.peer_discovery_backend = k8s\ncluster_partition_handling = pause_minority"
_MOST_HEADROOM_BYTES = 2 * 2**30
_TAG = re.compile(r"rabbitmq:(\d+(?:\.\d+)*)[^:/]*$")


def client_ports(spec: Plain) -> dict[int, str]:
    """Returns the ports on which a RabbitmqCluster's nodes take clients, with their names."""
    plugins = entries(at(spec, "rabbitmq", "additionalPlugins"))
    of_plugins = {port: name for port, name in _PLUGIN_PORTS.items() if f"rabbitmq_{name.replace('-', '_')}" in plugins}
    if not at(spec, "tls", "secretName"):
        return _PORTS | of_plugins
    return _TLS_PORTS if at(spec, "tls", "disableNonTLSListeners") else _PORTS | of_plugins | _TLS_PORTS


def _service_ports(spec: Plain) -> dict[int, str]:
    ports = dict(client_ports(spec))
    for added in entries(at(spec, "override", "service", "spec", "ports")):
        if isinstance(number := at(added, "port"), int):
            ports.setdefault(number, str(at(added, "name") or ""))
    return ports


def node_memory_bytes(limit_bytes: int) -> int:
    """What the operator tells a node that it has: the limit less a fifth, or 2 GiB, for the Erlang runtime."""
    return limit_bytes - min(limit_bytes // 5, _MOST_HEADROOM_BYTES)


def fails_startup_probe(cluster: Mapping[str, Any]) -> bool:
    """Whether a RabbitmqCluster's image is too old for the operator's probe, and nothing replaces that probe."""
    spec = mapping(cluster.get("spec"))
    tag = _TAG.search(str(spec.get("image")).partition("@")[0])
    version = tuple(map(int, tag[1].split("."))) if tag else HTTP_PROBE_SINCE
    annotations = mapping(at(cluster, "metadata", "annotations"))
    replaced = LEGACY_PROBE in annotations or "'startupProbe'" in str(spec.get("override"))
    # A tag such as 4.2 names the last release of its series.
    return version < HTTP_PROBE_SINCE[: len(version)] and not replaced


def _with_legacy_probe(cluster: dict[str, Any]) -> str:
    if not fails_startup_probe(cluster):
        return ""
    cluster["metadata"]["annotations"] = {**mapping(at(cluster, "metadata", "annotations")), LEGACY_PROBE: "true"}
    return f"{LEGACY_PROBE} added: without it no node would become ready"


def _templates(name: str, spec: Plain) -> tuple[Plain, Plain]:
    override = at(spec, "override", "statefulSet", "spec", "template")
    own = next((each for each in entries(at(override, "spec", "containers")) if at(each, "name") == "rabbitmq"), None)
    account: list[Plain] = [
        {"name": variable, "valueFrom": {"secretKeyRef": {"name": f"{name}-default-user", "key": key}}}
        for variable, key in (("RABBITMQ_DEFAULT_USER", "username"), ("RABBITMQ_DEFAULT_PASS", "password"))
    ]
    container: Plain = {
        "name": "rabbitmq",
        "image": at(spec, "image") or "rabbitmq",
        "ports": [{"containerPort": number, "name": port} for number, port in client_ports(spec).items()],
        "env": [*account, *entries(at(own, "env"))],
        "resources": at(spec, "resources"),
        "volumeMounts": [{"name": "persistence", "mountPath": "/var/lib/rabbitmq"}, *entries(at(own, "volumeMounts"))],
    }
    pod_labels = {"app.kubernetes.io/name": name, "app.kubernetes.io/component": "rabbitmq"}
    pod_labels |= {"app.kubernetes.io/part-of": "rabbitmq", **labels(at(override, "metadata", "labels"))}
    volumes: list[Plain] = [{"name": "persistence", "emptyDir": {}}, *entries(at(override, "spec", "volumes"))]
    for field, keys in (("secretName", ("tls.crt", "tls.key")), ("caSecretName", ("ca.crt",))):
        if secret := at(spec, "tls", field):
            items: list[Plain] = [{"key": key, "path": key} for key in keys]
            volumes.append({"name": f"tls-{field.lower()}", "secret": {"secretName": secret, "items": items}})
    pod: Plain = {"containers": [container], "volumes": volumes, "affinity": at(spec, "affinity")}
    storage = at(spec, "persistence", "storage")
    claim: Plain = {
        "metadata": {"name": "persistence"},
        "spec": {"resources": {"requests": {"storage": storage or "10Gi"}}},
    }
    return {"metadata": {"labels": dict(pod_labels)}, "spec": pod}, [] if str(storage) in {"0", "0Gi"} else [claim]


OPERAND = Operand(
    kind="RabbitmqCluster",
    ports=_service_ports,
    stateful_set_suffix="-server",
    service_suffixes={"": False, "-nodes": True},
    storage_field="persistence",
    override_path=("spec", "override", "statefulSet"),
    templates=_templates,
    adapt=_with_legacy_probe,
    settings=lambda spec: f"{_SETTINGS}\n{at(spec, 'rabbitmq', 'additionalConfig') or ''}",
)

OPERATOR_GRACE_S = 604_800.0
"""The cluster operator's default ``terminationGracePeriodSeconds``.

It is a week, so that a node can wait until no queue would lose its quorum by the shutdown.
"""
# Three nodes and eleven databases share two cores here: one scheduler per node, no busy waiting, no pinning (the
# default, +stbt db, would bind all three schedulers to one core).
ERLANG_FLAGS = "+S 1:1 +stbt u +sbwt none +sbwtdcpu none +sbwtdio none"
