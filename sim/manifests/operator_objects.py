"""What operators are known to create for their custom resources. A name that only resembles one proves nothing."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass

from sim.manifests.discover.operated import operator_of
from sim.support.marked_yaml import Plain
from sim.support.object_id import ObjectId
from sim.support.plain import at, entries


@dataclass(frozen=True, slots=True)
class Creates:
    """Regular expressions for the names of what an operator creates. ``NAME`` stands for that of its resource.

    ``services`` also covers their workloads, and the values of their pods' labels.
    """

    services: str = ""
    secrets: str = ""
    config_maps: str = ""
    service_accounts: str = ""

    def of_kind(self, kind: str) -> str:
        by_kind = {"Secret": self.secrets, "ConfigMap": self.config_maps, "ServiceAccount": self.service_accounts}
        return by_kind.get(kind, "" if kind == "PersistentVolumeClaim" else self.services)


_REDIS = Creates("NAME(-leader|-follower|-master|-replica)?(-headless|-additional|-metrics)?")
_CREATES = {
    ("postgresql.cnpg.io", "Cluster"): Creates(
        "NAME(-rw|-ro|-r|-any)?", "NAME-(app|superuser|ca|server|replication)", service_accounts="NAME"
    ),
    ("postgresql.cnpg.io", "Pooler"): Creates("NAME", service_accounts="NAME"),
    ("acid.zalan.do", "postgresql"): Creates(
        "NAME(-repl|-config|-pooler|-pooler-repl)?|spilo",
        r".+\.NAME\.credentials(\..+)?",
        service_accounts="postgres-pod",
    ),
    ("postgres-operator.crunchydata.com", "PostgresCluster"): Creates(
        "NAME(-primary|-replicas|-pgbouncer|-ha|-pods)?", "NAME-(pguser-.+|cluster-cert|pgbouncer)|pgo-root-cacert"
    ),
    ("rabbitmq.com", "RabbitmqCluster"): Creates(
        "NAME(-nodes|-server)?|rabbitmq",
        "NAME-(default-user|erlang-cookie)",
        "NAME-(server|plugins)-conf",
        "NAME-server",
    ),
    ("rabbitmq.com", "User"): Creates(secrets="NAME-user-credentials"),
    ("kafka.strimzi.io", "Kafka"): Creates(
        "NAME(-(kafka|zookeeper|cruise-control|entity-operator)(-.+)?)?|kafka", "NAME-(cluster|clients)-ca(-cert)?"
    ),
    ("kafka.strimzi.io", "KafkaUser"): Creates(secrets="NAME"),
    ("kafka.strimzi.io", "KafkaTopic"): Creates(),
    ("kafka.strimzi.io", "KafkaConnect"): Creates("NAME(-connect|-connect-api)?", service_accounts="NAME-connect"),
    ("mongodbcommunity.mongodb.com", "MongoDBCommunity"): Creates("NAME(-svc)?"),
    ("psmdb.percona.com", "PerconaServerMongoDB"): Creates(
        r"NAME(-mongos|-cfg|-rs.*)?", "NAME-(secrets|ssl|ssl-internal)|internal-NAME-users"
    ),
    ("pxc.percona.com", "PerconaXtraDBCluster"): Creates(
        "NAME(-(pxc|haproxy|proxysql)(-.+)?)?", "NAME-(secrets|ssl|ssl-internal)|internal-NAME"
    ),
    ("mysql.oracle.com", "InnoDBCluster"): Creates("NAME(-instances|-router)?"),
    ("k8s.mariadb.com", "MariaDB"): Creates(
        "NAME(-primary|-secondary|-internal|-metrics|-maxscale)?|mariadb", "NAME-(root|password|ca|ca-bundle)"
    ),
    ("databases.spotahome.com", "RedisFailover"): Creates("(rfs-|rfr-|rfrm-|rfrs-)?NAME"),
    **{("redis.redis.opstreelabs.in", kind): _REDIS for kind in ("Redis", "RedisReplication", "RedisCluster")},
    ("dragonflydb.io", "Dragonfly"): Creates("NAME|dragonfly"),
    ("elasticsearch.k8s.elastic.co", "Elasticsearch"): Creates(
        "NAME(-es-.+)?|elasticsearch", "NAME-es-(elastic-user|(http|transport)-certs-(public|internal))"
    ),
    ("kibana.k8s.elastic.co", "Kibana"): Creates("NAME(-kb|-kb-http)?|kibana", "NAME-kb-http-certs-(public|internal)"),
    ("clickhouse.altinity.com", "ClickHouseInstallation"): Creates("(clickhouse-)?NAME|(chi|cluster)-NAME-.+"),
    ("minio.min.io", "Tenant"): Creates("minio|NAME(-hl|-console)?", "NAME-tls"),
    ("k8s.keycloak.org", "Keycloak"): Creates("NAME(-service|-discovery)?|keycloak", "NAME-initial-admin"),
    ("monitoring.coreos.com", "Prometheus"): Creates("(prometheus-)?NAME|prometheus(-operated)?"),
    ("monitoring.coreos.com", "Alertmanager"): Creates("(alertmanager-)?NAME|alertmanager(-operated)?"),
    ("opentelemetry.io", "OpenTelemetryCollector"): Creates(
        "NAME-(collector(-headless|-monitoring)?|targetallocator)|opentelemetry-collector",
        service_accounts="NAME-(collector|targetallocator)",
    ),
    ("grafana.integreatly.org", "Grafana"): Creates(
        "NAME(-service|-deployment|-alerting)?", "NAME-admin-credentials", service_accounts="NAME-sa"
    ),
    ("serving.knative.dev", "Service"): Creates("NAME"),
    ("flagger.app", "Canary"): Creates("NAME(-primary|-canary)?"),
    ("objectbucket.io", "ObjectBucketClaim"): Creates(secrets="NAME", config_maps="NAME"),
}


def is_described(resource: ObjectId) -> bool:
    """Whether sim knows what the operator of its kind creates."""
    return (resource.group, resource.kind) in _CREATES


def creates(resource: ObjectId, body: Mapping[str, Plain], kind: str, name: str) -> bool:
    """Whether the operator of a resource is known to create an object of that kind and name for it."""
    if kind == "Secret" and name in _secrets_named_in(resource, body.get("spec")):
        return True
    known = _CREATES.get((resource.group, resource.kind))
    pattern = known.of_kind(kind) if known else ""
    return bool(pattern and re.fullmatch(pattern.replace("NAME", re.escape(resource.name)), name))


def _secrets_named_in(resource: ObjectId, spec: Plain) -> Iterator[str]:
    """Yields the Secrets whose names the operator takes from its spec."""
    if operator := operator_of(resource):
        yield from (account.secret for account in operator.accounts(resource.name, spec) if account.is_generated)
    if resource.kind == "MongoDBCommunity":
        for user in entries(at(spec, "users")):
            usual = f"{resource.name}-{at(user, 'db') or 'admin'}-{at(user, 'name')}"
            yield str(at(user, "connectionStringSecretName") or usual)
