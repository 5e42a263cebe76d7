"""Replicated servers, healthy unless an argument gives them a defect. They run on a real cluster, too."""

from __future__ import annotations

import json
from typing import Any

from tests.unit.samples.verifications.verify_live_sample import Object, env, made

PASSWORD = "opens-nothing-51c7"


def stateful_set(namespace: str, name: str, replicas: int, port: int, policy: str, **own: Any) -> list[Object]:
    """With its headless Service ``NAME-pods``. ``files`` are mounted in ``directory``, and a PVC at ``data``."""
    files, directory, data = own.pop("files", {}), own.pop("directory", "/config"), own.pop("data", "/data")
    mounts = [{"name": "files", "mountPath": f"{directory}/{each}", "subPath": each} for each in files]
    container = {
        "name": name,
        "ports": [{"containerPort": port}],
        "readinessProbe": {"tcpSocket": {"port": port}, "periodSeconds": 1, "timeoutSeconds": 3},
        "volumeMounts": [{"name": "data", "mountPath": data}, *mounts],
        **own,
    }
    pod = {"containers": [container], "volumes": [{"name": "files", "configMap": {"name": name}}]}
    claim = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
    spec = {
        "replicas": replicas,
        "serviceName": f"{name}-pods",
        "podManagementPolicy": policy,
        "selector": {"matchLabels": {"app": name}},
        "template": {
            "metadata": {"labels": {"app": name, "port": str(port)}},
            "spec": pod | {"enableServiceLinks": False},
        },
        "volumeClaimTemplates": [{"metadata": {"name": "data"}, "spec": claim}],
    }
    return [
        made("ConfigMap", name, namespace=namespace, data=files),
        made("StatefulSet", name, "apps/v1", namespace, spec=spec),
        service(namespace, f"{name}-pods", port, {"app": name}, clusterIP="None", publishNotReadyAddresses=True),
    ]


def service(namespace: str, name: str, port: int, selector: Object, **more: Any) -> Object:
    return made("Service", name, namespace=namespace, spec={"selector": selector, "ports": [{"port": port}], **more})


def client(namespace: str, **variables: str) -> Object:
    container = {"name": "web", "image": "sim/stand-in", "env": env(**variables)}
    template = {"metadata": {"labels": {"app": "web"}}, "spec": {"containers": [container]}}
    spec = {"replicas": 1, "selector": {"matchLabels": {"app": "web"}}, "template": template}
    return made("Deployment", "web", "apps/v1", namespace, spec=spec)


def redis(namespace: str = "shop", *, primary_can_follow: bool = True) -> list[Object]:
    """The primary ``main`` and the replica ``copy``, each with a Service of its name; ``both`` selects both."""
    found = [service(namespace, "both", 6379, {"port": "6379"})]
    for name in ("main", "copy"):
        arguments = ["--requirepass", PASSWORD, "--appendonly", "yes", "--replica-announce-ip", name]
        arguments += ["--masterauth", PASSWORD] * (primary_can_follow or name == "copy")
        arguments += ["--replicaof", "main", "6379"] * (name == "copy")
        found += stateful_set(namespace, name, 1, 6379, "Parallel", image="redis:7.0.15", args=arguments)
        found.append(service(namespace, name, 6379, {"app": name}, publishNotReadyAddresses=True))
    return found


def sentinels(namespace: str = "shop", *, quorum: int = 2, replicas: int = 3, logs_in: bool = True) -> list[Object]:
    settings = ["resolve-hostnames yes", "announce-hostnames yes", f"monitor shop main 6379 {quorum}"]
    settings += ["down-after-milliseconds shop 3000", "failover-timeout shop 8000"]
    settings += [f"auth-pass shop {PASSWORD}"] * logs_in
    files = {"sentinel.conf": "".join(f"sentinel {each}\n" for each in settings)}
    script = "until getent hosts main; do sleep 1; done; cp -n /config/* /data; exec redis-sentinel /data/sentinel.conf"
    own = {"image": "redis:7.0.15", "command": ["sh", "-c", script], "files": files}
    return stateful_set(namespace, "sentinel", replicas, 26379, "Parallel", **own)


def broker(
    namespace: str = "shop",
    *,
    policy: str = "Parallel",
    handling: str = "pause_minority",
    queues: tuple[Object, ...] = (),
    policies: tuple[Object, ...] = (),
    waits_for_all: bool = True,
    **own: Any,
) -> list[Object]:
    """Three nodes. Without ``waits_for_all``, the first imports the definitions alone."""
    domain = f"broker-pods.{namespace}.svc.cluster.local"
    settings = {
        "cluster_formation.peer_discovery_backend": "classic_config",
        **{f"cluster_formation.classic_config.nodes.{each + 1}": f"rabbit@broker-{each}.{domain}" for each in range(3)},
        "cluster_formation.target_cluster_size_hint": 3 if waits_for_all else 1,
        "cluster_partition_handling": handling,
        "load_definitions": "/etc/rabbitmq/conf.d/definitions.json",
    }
    usual = {"vhost": "/", "durable": True, "auto_delete": False, "arguments": {}}
    definitions = {
        "vhosts": [{"name": "/"}],
        "users": [{"name": "shop", "password": PASSWORD, "tags": "administrator"}],
        "permissions": [{"user": "shop", "vhost": "/", "configure": ".*", "write": ".*", "read": ".*"}],
        "queues": [usual | each for each in queues],
        "policies": [{"vhost": "/", "apply-to": "queues", "priority": 0} | each for each in policies],
    }
    files = {
        "20-cluster.conf": "".join(f"{key} = {value}\n" for key, value in settings.items() if value),
        "definitions.json": json.dumps(definitions),
    }
    variables = [
        {"name": "POD", "valueFrom": {"fieldRef": {"fieldPath": "metadata.name"}}},
        *env(
            RABBITMQ_USE_LONGNAME="true", RABBITMQ_NODENAME=f"rabbit@$(POD).{domain}", RABBITMQ_ERLANG_COOKIE=PASSWORD
        ),
    ]
    places = {"files": files, "directory": "/etc/rabbitmq/conf.d", "data": "/var/lib/rabbitmq"}
    container = {"image": "rabbitmq:3.12.13", "env": variables, **places, **own}
    return [
        *stateful_set(namespace, "broker", 3, 5672, policy, **container),
        service(namespace, "broker", 5672, {"app": "broker"}),
    ]
