"""Databases, cache and object store: a Deployment of one pod each, with its Service, claim and credentials."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace

from sim.cluster.builders import (
    PROBE_TIMEOUT_S,
    Object,
    container_security,
    kubernetes_object,
    pod_security,
    recommended_labels,
    resources,
    startup_probe,
)
from sim.documented.render.kustomize.backups import ACCOUNT_SCRIPT
from sim.documented.render.kustomize.credentials import external_secret, file_key, files_secret, has_secret
from sim.documented.servers.kinds import KINDS
from sim.documented.servers.mysql.plan import EXPORTER_SECRET, EXPORTER_USER
from sim.documented.servers.redis.arguments import Arguments
from sim.servers.mysql.startup import documented_flags
from sim.support.quantities import format_memory
from sim.topology.model import Probe, Probes, Topology
from sim.topology.plan.model import PLACEHOLDER, FileSpec, ServerSpec
from sim.topology.plan.pod_labels import APP

DATA = "data"
_INIT_FOLDER = "/docker-entrypoint-initdb.d"
_INIT_CONFIG_MAP = "mysql-init-script"
_CACHE_DATA_SHARE = 0.6
"""Of Redis' memory limit; buffers, fragmentation and the rewrite of its append-only file need the rest."""


def init_config_map(topology: Topology) -> Object:
    """Replaces the document's shared script (C1): the image creates each server's database and user from variables."""
    script = (
        "# Sourced by the image's entrypoint at a first start. The exporter reads figures, no data.\n"
        "docker_process_sql <<SQL\n"
        f"CREATE USER IF NOT EXISTS '{EXPORTER_USER}'@'%' IDENTIFIED BY '$MYSQL_EXPORTER_PASSWORD';\n"
        f"GRANT PROCESS, REPLICATION CLIENT ON *.* TO '{EXPORTER_USER}'@'%';\n"
        "SQL\n"
    )
    scripts = {"exporter.sh": script, **({"backup.sh": ACCOUNT_SCRIPT} if topology.backups else {})}
    return kubernetes_object("ConfigMap", "v1", _init_name(topology), data=scripts)


def _init_name(topology: Topology) -> str:
    return topology.database_server.init_config_map or _INIT_CONFIG_MAP


def database_arguments(server: ServerSpec, documented: tuple[str, ...]) -> list[str]:
    kept, _ = documented_flags(server.image, documented)
    return [*kept, *(word for word in server.command if word.startswith("--port="))]


def database_objects(server: ServerSpec, topology: Topology) -> list[Object]:
    shape, database = topology.database_server, topology.databases[server.facts["service"]]
    secret = database.secret

    def secret_value(name: str, key: str) -> Object:
        return {"name": name, "valueFrom": {"secretKeyRef": {"name": secret, "key": key}}}

    container = {
        "args": database_arguments(server, shape.args),
        "env": [
            secret_value("MYSQL_ROOT_PASSWORD", "root-password"),
            # By default the image creates a second root, which may log in from any host.
            {"name": "MYSQL_ROOT_HOST", "value": "localhost"},
            {"name": "MYSQL_DATABASE", "value": database.schema_name},
            secret_value("MYSQL_USER", "username"),
            secret_value("MYSQL_PASSWORD", "password"),
            secret_value("MYSQL_EXPORTER_PASSWORD", "exporter-password"),
        ],
        **_documented_probes(shape.probes),
        "volumeMounts": [
            {"name": DATA, "mountPath": server.data_path},
            {"name": "init-script", "mountPath": _INIT_FOLDER, "readOnly": True},
        ],
    }
    claim = database.volume_claim or f"{server.app}-data"
    return _store(
        server, topology, claim, container, [{"name": "init-script", "configMap": {"name": _init_name(topology)}}]
    )


def database_secret(server: ServerSpec, topology: Topology) -> Object:
    """One for each database (C10)."""
    database = topology.databases[server.facts["service"]]
    keys = {
        "root-password": server.facts["root_password_secret"],
        "password": server.facts["password_secret"],
        "exporter-password": EXPORTER_SECRET,
    }
    return external_secret(topology, database.secret, keys, template={"username": database.user}, merged=True)


def cache_objects(server: ServerSpec, topology: Topology) -> list[Object]:
    """Returns the cache's objects.

    Without ``maxmemory`` a full Redis is OOM-killed. With it, it rejects writes and keeps the sessions it has.
    """
    cache, limit_bytes = topology.cache, server.limits.memory_bytes
    if cache and limit_bytes and Arguments.of(cache.args).value("maxmemory") is None:
        server = replace(server, command=(*server.command, "--maxmemory", str(int(limit_bytes * _CACHE_DATA_SHARE))))
    return _from_plan(server, topology, _documented_probes(cache.probes if cache else Probes()))


def object_store_objects(server: ServerSpec, topology: Topology) -> list[Object]:
    port = server.ports[0].name
    if server.image.software == "minio":
        live, ready = ({"httpGet": {"path": f"/minio/health/{word}", "port": port}} for word in ("live", "ready"))
    else:
        live = ready = {"tcpSocket": {"port": port}}
    patient = {"timeoutSeconds": PROBE_TIMEOUT_S}
    return _from_plan(server, topology, {"livenessProbe": live | patient, "readinessProbe": ready | patient})


def store_secrets(server: ServerSpec, topology: Topology, namespace: str | None) -> list[Object]:
    """The Secrets of a server whose command, environment and files come from the plan."""
    found = []
    keys = {name: match[1] for name, value in server.environment.items() if (match := PLACEHOLDER.fullmatch(value))}
    if keys:
        found.append(external_secret(topology, f"{server.app}-secret", keys, namespace=namespace))
    if server.files:
        found.append(files_secret(topology, f"{server.app}-config", server.files, namespace))
    return found


def _from_plan(server: ServerSpec, topology: Topology, probes: Mapping[str, Object]) -> list[Object]:
    variables = [_variable(server, name, value) for name, value in server.environment.items()]
    container = {
        "command" if server.replaces_entrypoint else "args": list(server.command),
        **({"env": variables} if variables else {}),
        **probes,
        "volumeMounts": [{"name": DATA, "mountPath": server.data_path}, *file_mounts(server.files)],
    }
    volumes = [{"name": "config", "secret": {"secretName": f"{server.app}-config"}}] if server.files else []
    return _store(server, topology, f"{server.app}-data", container, volumes)


def file_mounts(files: Sequence[FileSpec], volume: str = "config") -> list[Object]:
    return [{"name": volume, "mountPath": file.path, "subPath": file_key(file), "readOnly": True} for file in files]


def _variable(server: ServerSpec, name: str, value: str) -> Object:
    if has_secret(value):
        return {"name": name, "valueFrom": {"secretKeyRef": {"name": f"{server.app}-secret", "key": name}}}
    return {"name": name, "value": value}


def _documented_probes(probes: Probes) -> Object:
    named = {"livenessProbe": probes.liveness, "readinessProbe": probes.readiness}
    return {name: _probe(probe) for name, probe in named.items() if probe is not None and probe.command}


def _probe(probe: Probe) -> Object:
    return {
        "exec": {"command": list(probe.command or ())},
        "initialDelaySeconds": probe.initial_delay_s,
        "periodSeconds": probe.period_s,
        "timeoutSeconds": PROBE_TIMEOUT_S,
    }


def _store(
    server: ServerSpec, topology: Topology, claim: str, container: Object, volumes: Sequence[Object]
) -> list[Object]:
    """One pod with a ReadWriteOnce volume, so the old pod is stopped before the new one starts."""
    app = server.app
    namespace = server.namespace if server.kind == "object-store" else None  # the others follow the overlay
    labels = {**server.labels, **recommended_labels(topology.name, app, server.labels["component"])}
    spec = {
        "replicas": 1,
        "strategy": {"type": "Recreate"},
        "selector": {"matchLabels": {APP: app}},
        "template": {
            "metadata": {"labels": labels},
            "spec": {
                "automountServiceAccountToken": False,
                "securityContext": pod_security(*KINDS[server.kind].runs_as),
                "containers": [
                    {
                        "name": server.kind,
                        "image": server.image.reference,
                        "ports": [{"name": port.name, "containerPort": port.number} for port in server.ports],
                        "resources": resources(server.requests, server.limits),
                        "securityContext": container_security(read_only_root=server.kind == "redis"),
                        "startupProbe": startup_probe(server.ports[0].name),
                        **container,
                    }
                ],
                "volumes": [{"name": DATA, "persistentVolumeClaim": {"claimName": claim}}, *volumes],
            },
        },
    }
    ports = [{"name": port.name, "port": port.number, "targetPort": port.name} for port in server.ports]
    # Open: the document gives databases and the cache claims without a size. The object store's size is used for all.
    storage = format_memory(topology.object_store.storage_bytes)
    return [
        kubernetes_object("Deployment", "apps/v1", app, labels=labels, namespace=namespace, spec=spec),
        kubernetes_object(
            "Service", "v1", app, labels=labels, namespace=namespace, spec={"selector": {APP: app}, "ports": ports}
        ),
        kubernetes_object(
            "PersistentVolumeClaim",
            "v1",
            claim,
            labels=labels,
            namespace=namespace,
            spec={"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": storage}}},
        ),
    ]
