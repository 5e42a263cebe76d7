"""Determines each component's image, and the software in it, from image names alone. Pure functions."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping

from sim.support.problems import Path, shown
from sim.topology.model import Topology
from sim.topology.validation.findings import TopologyFinding

_REFERENCE = re.compile(
    r"(?:[A-Za-z0-9.-]+(?::[0-9]+)?/)?[a-z0-9]+(?:[._/-]+[a-z0-9]+)*"
    r"(?::[A-Za-z0-9_][A-Za-z0-9_.-]{0,127})?(?:@sha256:[0-9a-f]{64})?"
)

# Component → its title, and word in the repository's name → software. The first is that of the documented image.
# This is not in KINDS, which is built on the topology; the image of a kind without a row is taken on trust.
_OWN: Mapping[str, tuple[str, Mapping[str, str]]] = {
    "mysql": ("MySQL", {"mysql": "mysql", "mariadb": "mariadb", "percona": "mysql"}),
    "rabbitmq": ("RabbitMQ", {"rabbitmq": "rabbitmq"}),
    "object-store": ("MinIO", {"minio": "minio", "seaweedfs": "seaweedfs"}),
    "object-store-cluster": ("MinIO", {"minio": "minio", "seaweedfs": "seaweedfs"}),
    "redis": ("Redis", {"redis": "redis", "valkey": "valkey"}),
    "prometheus": ("Prometheus", {"prometheus": "prometheus"}),
    "alertmanager": ("Alertmanager", {"alertmanager": "alertmanager"}),
    "node-exporter": ("Prometheus' node exporter", {"node": "node_exporter"}),
    "mysql-exporter": ("Prometheus' MySQL exporter", {"mysqld": "mysqld_exporter", "mysql": "mysqld_exporter"}),
    "traefik": ("Traefik", {"traefik": "traefik"}),
    "fail2ban": ("Fail2Ban", {"fail2ban": "fail2ban"}),
    "vault": ("Vault", {"vault": "vault", "openbao": "openbao"}),
}
_EXPORTER = "exporter"
# Image names of software that cannot replace any of the servers above.
_OTHERS = re.compile(
    "postgres(ql)?|postgis|pgvector|timescaledb|cockroach(db)?|yugabyte|mongo(db)?|ferretdb|cassandra|scylla|couchdb|"
    "couchbase|neo4j|oracle|mssql|sqlserver|db2|sqlite|clickhouse|influxdb|etcd|consul|vault|zookeeper|memcached|"
    "hazelcast|ignite|kafka|redpanda|pulsar|nats|activemq|artemis|mosquitto|emqx|vernemq|elasticsearch|opensearch|solr|"
    "meilisearch|ceph|garage|localstack|azurite|nginx|httpd|apache|caddy|haproxy|traefik|envoy|grafana|loki|jaeger|"
    "tempo|thanos|victoriametrics|fluentd|fluentbit|logstash|kibana|busybox|alpine|debian|ubuntu|php|node|python|golang|"
    "openjdk"
)


def component_images(topology: Topology) -> Mapping[str, str]:
    """Component (a key of the image lock) → its image reference in the topology."""
    placed = {component: image for component, (_, image) in _placed(topology).items()}
    return {**placed, "object-store-cluster": topology.object_store.image}


def software_of(component: str, reference: str) -> str | None:
    """The software, if the name tells it: ``mysql:8.0`` → ``mysql``; None for ``registry.example.com/db:1``."""
    _, own = _OWN.get(component, (component, {}))
    return next((own[word] for word in _words(reference) if word in own), None)


def image_findings(topology: Topology) -> Iterator[TopologyFinding]:
    """Images with an invalid reference, or with other software than the server needs."""
    for component, (path, image) in _placed(topology).items():
        title, own = _OWN.get(component, (component, {}))
        if _REFERENCE.fullmatch(image) is None:
            yield TopologyFinding(path, f"expected an image such as {title.lower()}:1.2, found {shown(image)}")
        elif own and _is_other(component, image):
            yield TopologyFinding(path, f"expected an image of {title}, found {shown(image)}, which is other software")


def _is_other(component: str, reference: str) -> bool:
    words = _words(reference)
    if (_EXPORTER in words) != component.endswith(_EXPORTER):
        return _EXPORTER in words
    if software_of(component, reference) is not None:
        return False
    foreign = {word for kind, (_, names) in _OWN.items() if kind != component for word in names}
    return any(word in foreign or _OTHERS.fullmatch(word) for word in words)


def _words(reference: str) -> tuple[str, ...]:
    """The words in the last part of the repository name. The parts before it name the owner, not the software."""
    repository = reference.partition("@")[0].rpartition("/")[2].partition(":")[0]
    return tuple(re.split(r"[-_.]+", repository.lower()))


def _placed(topology: Topology) -> Mapping[str, tuple[Path, str]]:
    monitoring = topology.monitoring
    placed: dict[str, tuple[Path, str]] = {
        "mysql": (("databaseServer", "image"), topology.database_server.image),
        "rabbitmq": (("broker", "image"), topology.broker.image),
        "object-store": (("objectStore", "image"), topology.object_store.image),
        "prometheus": (("monitoring", "prometheus", "image"), monitoring.prometheus.image),
        "alertmanager": (("monitoring", "alertmanager", "image"), monitoring.alertmanager.image),
        "node-exporter": (("monitoring", "nodeExporter", "image"), monitoring.node_exporter.image),
        "mysql-exporter": (("monitoring", "mysqlExporter", "image"), monitoring.mysql_exporter.image),
    }
    placed |= {
        kind: (("servers", kind, "image"), server.image) for kind, server in topology.servers.items() if server.image
    }
    if topology.security.vault and topology.security.vault.image:
        placed["vault"] = (("security", "externalSecrets", "vault", "image"), topology.security.vault.image)
    if state := monitoring.kube_state_metrics:
        placed["kube-state-metrics"] = (("monitoring", "kubeStateMetrics", "image"), state.image)
    if topology.cache:
        placed["redis"] = (("cache", "image"), topology.cache.image)
    return placed
