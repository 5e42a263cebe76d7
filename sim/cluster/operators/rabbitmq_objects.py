"""The objects for a RabbitmqCluster, with the names, labels, paths and probe that the RabbitMQ Cluster Operator gives.

Nodes find each other by a list, as on a stack, instead of asking the Kubernetes API. There is no preStop hook, with
which the real operator keeps a node running for as long as a queue would lose its majority without it.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any

from sim.cluster.builders import PART_OF, container_security, kubernetes_object, pod_security
from sim.cluster.operators.objects import CHECKSUM, checksum, data_claim, documented_image, secret
from sim.cluster.resources import Object, name_of, namespace_of
from sim.manifests.read.values import amount
from sim.servers.rabbitmq.cluster_operator import (
    ABSOLUTE_DISK_LIMIT,
    ERLANG_FLAGS,
    OPERATOR_GRACE_S,
    TOTAL_MEMORY,
    client_ports,
    fails_startup_probe,
    node_memory_bytes,
)
from sim.topology.plan.pod_labels import BROKER, NAME, operator_labels

CONTAINER = "rabbitmq"
COOKIE = ".erlang.cookie"
GROWN = "queuesGrownToReplicas"
"""A field of the status, set when all nodes were ready for the first time."""
STARTUP_PATH = "/api/health/checks/reached-target-cluster-size"
HONOURED_FIELDS = frozenset(
    {"replicas", "image", "resources", "affinity", "terminationGracePeriodSeconds", "persistence", "tls"}
    | {"rabbitmq.additionalConfig", "rabbitmq.additionalPlugins", "secretBackend.externalSecret"}
    | {"override.statefulSet", "override.service.spec.ports"}
    # These make no difference within sim's cluster.
    | {"service", "override.service.metadata", "tolerations", "imagePullSecrets", "delayStartSeconds"}
)
"""Of a RabbitmqCluster's spec."""
_TLS_DIRECTORY = "/etc/rabbitmq-tls"
_USER_FILE = "default_user.conf"
_CONF_D = "/etc/rabbitmq/conf.d"
_DISCOVERY = re.compile(r"cluster_formation\.(?:k8s\.|peer_discovery_backend\s*=\s*(?:rabbit_peer_discovery_)?k8s)")
_USER = 999
_HOME = "/var/lib/rabbitmq"
_PLUGINS = ("rabbitmq_peer_discovery_k8s", "rabbitmq_prometheus", "rabbitmq_management")
_PORT_SETTINGS = {
    "amqp": "listeners.tcp.default",
    "management": "management.tcp.port",
    "prometheus": "prometheus.tcp.port",
}
_NODE_PORTS = {"epmd": 4369, "cluster-rpc": 25672}


def stateful_set_name(cluster: Object) -> str:
    return f"{name_of(cluster)}-server"


def cookie_name(cluster: Object) -> str:
    return f"{name_of(cluster)}-erlang-cookie"


def default_user_name(cluster: Object) -> str:
    return f"{name_of(cluster)}-default-user"


def pod_names(cluster: Object) -> list[str]:
    return [f"{stateful_set_name(cluster)}-{number}" for number in range(cluster["spec"]["replicas"])]


def node_name(cluster: Object, pod: str) -> str:
    return f"rabbit@{pod}.{name_of(cluster)}-nodes.{namespace_of(cluster)}"


def rabbitmq_objects(cluster: Object, cookie: str, login: tuple[str, str]) -> list[Object]:
    """Returns the objects of a RabbitmqCluster.

    ``login``: the default user and its password, unless the cluster's configuration or a Secret names them.
    """
    name = name_of(cluster)
    settings = _settings(cluster)
    labels = {**operator_labels(name, BROKER), PART_OF: "rabbitmq"}
    plugins = dict.fromkeys([*_PLUGINS, *cluster["spec"].get("rabbitmq", {}).get("additionalPlugins", ())])
    files = {
        "rabbitmq.conf": "".join(f"{key} = {value}\n" for key, value in settings.items()),
        "enabled_plugins": f"[{','.join(plugins)}].\n",
    }
    ports = {port: number for number, port in client_ports(cluster["spec"]).items()}
    ports |= {port: _port(settings.get(key, ""), ports[port]) for port, key in _PORT_SETTINGS.items() if port in ports}

    own_ports = cluster["spec"].get("override", {}).get("service", {}).get("spec", {}).get("ports", [])
    own_ports = [port for port in own_ports if port.get("name") and port.get("port") not in ports.values()]

    def service(service_name: str, numbers: dict[str, int], **fields: Any) -> Object:
        listed = [{"name": port, "port": number} for port, number in numbers.items()]
        spec = {"selector": {NAME: name}, "ports": listed, **fields}
        return kubernetes_object("Service", "v1", service_name, labels=labels, spec=spec)

    return [
        secret(cookie_name(cluster), {COOKIE: cookie}),
        *([] if _own_user_secret(cluster) else [_default_user(cluster, settings, login, ports[_amqp_port(ports)])]),
        kubernetes_object("ConfigMap", "v1", f"{name}-server-conf", labels=labels, data=files),
        _merge(service(name, ports), {"spec": {"ports": own_ports}}),
        service(f"{name}-nodes", _NODE_PORTS, clusterIP="None", publishNotReadyAddresses=True),
        _merge(
            _stateful_set(cluster, labels, files, ports), cluster["spec"].get("override", {}).get("statefulSet", {})
        ),
    ]


def _own_user_secret(cluster: Object) -> str:
    return str(cluster["spec"].get("secretBackend", {}).get("externalSecret", {}).get("name", ""))


def _default_user(cluster: Object, settings: Mapping[str, str], login: tuple[str, str], port: int) -> Object:
    user = settings.get("default_user", login[0])
    password = settings.get("default_pass", login[1])
    host = f"{name_of(cluster)}.{namespace_of(cluster)}.svc"
    values = {
        "username": user,
        "password": password,
        _USER_FILE: f"default_user = {user}\ndefault_pass = {password}\n",
        "provider": "rabbitmq",
        "type": "rabbitmq",
        "host": host,
        "port": str(port),
        "connection_string": f"amqp://{user}:{password}@{host}:{port}/",
    }
    return secret(default_user_name(cluster), values)


def _settings(cluster: Object) -> dict[str, str]:
    spec = cluster["spec"]
    members = {
        f"cluster_formation.classic_config.nodes.{number}": node_name(cluster, pod)
        for number, pod in enumerate(pod_names(cluster), 1)
    }
    limit_bytes = amount(spec.get("resources", {}).get("limits", {}).get("memory"))
    written = spec.get("rabbitmq", {}).get("additionalConfig", "").splitlines()
    lines = (line.partition("=") for line in written if not _DISCOVERY.match(line.strip()))
    return {
        "cluster_name": name_of(cluster),
        "cluster_partition_handling": "pause_minority",
        "cluster_formation.peer_discovery_backend": "classic_config",
        **members,
        "log.console": "true",
        "log.file": "false",
        ABSOLUTE_DISK_LIMIT: "2GB",
        **_tls_settings(spec.get("tls", {})),
        **({TOTAL_MEMORY: str(node_memory_bytes(int(limit_bytes)))} if limit_bytes else {}),
        **{key.strip(): value.strip() for key, equals, value in lines if equals and not key.lstrip().startswith("#")},
    }


def _tls_settings(tls: Object) -> dict[str, str]:
    if not tls.get("secretName"):
        return {}
    files = {
        "certfile": "tls.crt",
        "keyfile": "tls.key",
        **({"cacertfile": "ca.crt"} if tls.get("caSecretName") else {}),
    }
    settings = {"listeners.ssl.default": "5671", "management.ssl.port": "15671", "prometheus.ssl.port": "15691"}
    for section in ("ssl_options", "management.ssl", "prometheus.ssl"):
        settings |= {f"{section}.{key}": f"{_TLS_DIRECTORY}/{file}" for key, file in files.items()}
    if tls.get("caSecretName"):
        settings["ssl_options.verify"] = "verify_peer"
    if tls.get("disableNonTLSListeners"):
        return settings | {"listeners.tcp": "none"}
    return settings | {"management.tcp.port": "15672", "prometheus.tcp.port": "15692"}


def _tls_volumes(tls: Object) -> list[Object]:
    if not tls.get("secretName"):
        return []
    sources: list[Object] = [{"secret": {"name": tls["secretName"]}}]
    if (tls.get("caSecretName") or tls["secretName"]) != tls["secretName"]:
        sources.append({"secret": {"name": tls["caSecretName"], "items": [{"key": "ca.crt", "path": "ca.crt"}]}})
    return [{"name": "rabbitmq-tls", "projected": {"sources": sources}}]


def _amqp_port(ports: Mapping[str, int]) -> str:
    return "amqp" if "amqp" in ports else "amqps"


def _port(setting: str, usual: int) -> int:
    number = setting.rpartition(":")[2]
    return int(number) if number.isdecimal() else usual


def _stateful_set(cluster: Object, labels: dict[str, str], files: dict[str, str], ports: dict[str, int]) -> Object:
    name = name_of(cluster)
    spec = cluster["spec"]
    storage = spec.get("persistence", {}).get("storage", "10Gi")
    claims = [data_claim("persistence", {"resources": {"requests": {"storage": storage}}})] if amount(storage) else []
    volumes = [
        {"name": "rabbitmq-erlang-cookie", "emptyDir": {}},
        {"name": "rabbitmq-confd", "configMap": {"name": f"{name}-server-conf"}},
        {"name": "default-user", "secret": {"secretName": _own_user_secret(cluster) or default_user_name(cluster)}},
        *([] if claims else [{"name": "persistence", "emptyDir": {}}]),
        *_tls_volumes(spec.get("tls", {})),
    ]
    pod = {
        "automountServiceAccountToken": False,
        "securityContext": pod_security(_USER),
        "terminationGracePeriodSeconds": spec.get("terminationGracePeriodSeconds", int(OPERATOR_GRACE_S)),
        **({"affinity": spec["affinity"]} if "affinity" in spec else {}),
        "containers": [_container(cluster, list(files), ports)],
        "volumes": volumes,
    }
    template = {"metadata": {"labels": labels, "annotations": {CHECKSUM: checksum(*files.values())}}, "spec": pod}
    return kubernetes_object(
        "StatefulSet",
        "apps/v1",
        stateful_set_name(cluster),
        labels=labels,
        spec={
            "serviceName": f"{name}-nodes",
            "replicas": spec["replicas"],
            # A node that restarts waits for its peers, so they cannot wait for it to be ready.
            "podManagementPolicy": "Parallel",
            "selector": {"matchLabels": {NAME: name}},
            "template": template,
            "persistentVolumeClaimRetentionPolicy": {"whenDeleted": "Delete"},
            **({"volumeClaimTemplates": claims} if claims else {}),
        },
    )


def _container(cluster: Object, files: list[str], ports: dict[str, int]) -> Object:
    spec = cluster["spec"]
    cookie = {"secretKeyRef": {"name": cookie_name(cluster), "key": COOKIE}}
    return {
        "name": CONTAINER,
        "image": spec.get("image", documented_image("rabbitmq")),
        "env": [
            {"name": "MY_POD_NAME", "valueFrom": {"fieldRef": {"fieldPath": "metadata.name"}}},
            {"name": "RABBITMQ_NODENAME", "value": node_name(cluster, "$(MY_POD_NAME)")},
            {"name": "RABBITMQ_CONFIG_FILES", "value": _CONF_D},
            {"name": "RABBITMQ_USE_LONGNAME", "value": "true"},
            {"name": "RABBITMQ_ERLANG_COOKIE", "valueFrom": cookie},
            {"name": "RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS", "value": ERLANG_FLAGS},
            {"name": "RABBITMQ_CTL_ERL_ARGS", "value": ERLANG_FLAGS},
        ],
        "ports": [{"name": port, "containerPort": number} for port, number in (ports | _NODE_PORTS).items()],
        "resources": spec.get("resources", {}),
        **_startup_probe(cluster),
        "readinessProbe": {"tcpSocket": {"port": _amqp_port(ports)}, "initialDelaySeconds": 10, "periodSeconds": 10},
        "securityContext": container_security(read_only_root=False),
        "volumeMounts": [
            {"name": "rabbitmq-erlang-cookie", "mountPath": _HOME},
            {"name": "persistence", "mountPath": f"{_HOME}/mnesia"},
            *({"name": "rabbitmq-confd", "mountPath": f"/etc/rabbitmq/{file}", "subPath": file} for file in files),
            {"name": "default-user", "mountPath": f"{_CONF_D}/11-{_USER_FILE}", "subPath": _USER_FILE},
            *({"name": volume["name"], "mountPath": _TLS_DIRECTORY} for volume in _tls_volumes(spec.get("tls", {}))),
        ],
    }


def _startup_probe(cluster: Object) -> Object:
    """The real operator's, where it decides something: the image that runs here may be older than its tag says.

    A cluster that has been ready, such as one that an earlier release of sim started, goes on running.
    """
    if not fails_startup_probe(cluster) or GROWN in cluster.get("status", {}):
        return {}
    timing = {"initialDelaySeconds": 10, "periodSeconds": 10, "timeoutSeconds": 5, "failureThreshold": 30}
    return {"startupProbe": {"httpGet": {"path": STARTUP_PATH, "port": "management"}, **timing}}


def _merge(base: Any, override: Any) -> Any:
    """Merges an override as a strategic merge patch.

    Mappings by key, mounts by their path, other lists of objects by name.
    """
    if isinstance(base, dict) and isinstance(override, dict):
        return base | {key: _merge(base.get(key), value) for key, value in override.items()}
    if isinstance(base, list) and isinstance(override, list) and all(map(_merge_key, [*base, *override])):
        merged = _merge({_merge_key(item): item for item in base}, {_merge_key(item): item for item in override})
        return list(merged.values())
    return override


def _merge_key(entry: Any) -> str:
    return str(entry.get("mountPath") or entry.get("name") or "") if isinstance(entry, dict) else ""
