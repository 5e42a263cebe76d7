"""sim says where it has not seen the setting that a client's writes depend on."""

from __future__ import annotations

import pytest

from sim.verify.checks.predicted.client_defaults import assumed_defaults
from tests.unit.samples.audit_mistakes import service, workload
from tests.unit.verify.advice.following import inventory_in
from tests.unit.verify.advice.workloads import env


def _server(container, port, replicas=3):
    return workload("db", container, spec=f"replicas: {replicas}", kind="StatefulSet") + service("db", f"port: {port}")


_KAFKA = _server("image: 'apache/kafka:4.1.0'", 9092)
_MONGODB = _server("image: 'mongo:8', args: [--replSet, rs0]", 27017)


@pytest.mark.parametrize(
    ("server", "variables", "is_noted"),
    [
        (_KAFKA, {"KAFKA_BROKERS": "db:9092"}, True),
        (_KAFKA, {"KAFKA_BROKERS": "db:9092", "KAFKA_ACKS": "all"}, False),
        (_KAFKA, {"KAFKA_BROKERS": "db:9092", "KAFKA_ENABLE_IDEMPOTENCE": "true"}, False),
        (_KAFKA, {"KAFKA_BROKERS": "db:9092", "KAFKA_ACKS": "1"}, False),
        (_KAFKA, {}, False),
        (_KAFKA.replace("replicas: 3", "replicas: 1"), {"KAFKA_BROKERS": "db:9092"}, False),
        (_MONGODB, {"MONGO_URL": "mongodb://db/shop"}, True),
        (_MONGODB, {"MONGO_URL": "mongodb://db/shop?replicaSet=rs0"}, False),
        (_MONGODB, {"MONGO_URL": "mongodb://db/shop", "PHP_MEMORY_LIMIT": "1G"}, False),
    ],
)
def test_a_default_that_is_assumed_is_a_note(tmp_path, server, variables, is_noted):
    inventory = inventory_in(tmp_path, server + workload("web", env(**variables)))
    assert [result.severity for result in assumed_defaults(inventory)] == ["note"] * is_noted
