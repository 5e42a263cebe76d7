"""An operator excuses what it is known to create. A name that only resembles its resource's excuses nothing."""

from __future__ import annotations

from pathlib import Path

import pytest
import yaml

from tests.unit.samples.repositories import app, deployment, made, service, verified
from tests.unit.verify.supplied.samples import supplied, titles, web

_POSTGRESQL = made("postgresql.cnpg.io/v1", "Cluster", "orders", spec={"instances": 3})
_PROXY = made("gateway.envoyproxy.io/v1alpha1", "EnvoyProxy", "orders", spec={})
_COLUMNS = made("columns.example.com/v1", "ColumnCluster", "events", spec={})


def _selecting(labels):
    return made("v1", "Service", "metrics", spec={"selector": labels, "ports": [{"port": 9363}]})


def _severities(found, rule):
    return [each["severity"] for each in found.of("FAIL", "error", "warning", "note") if each["rule"] == rule]


@pytest.mark.parametrize(
    ("resource", "secret", "is_supplied"),
    [
        (_PROXY, "orders-secrets", True),
        (_POSTGRESQL, "orders-secrets", True),
        (_POSTGRESQL, "orders-rw", True),
        (_POSTGRESQL, "orders-app", False),
        (made("kafka.strimzi.io/v1beta2", "KafkaUser", "orders"), "orders", False),
        (made("kafka.strimzi.io/v1beta2", "KafkaTopic", "orders"), "orders", True),
    ],
)
def test_a_secret_is_supplied_unless_an_operator_is_known_to_create_it(resource, secret, is_supplied):
    client = web(SIGNING_SECRET=f"<{secret}/signing")
    operand = yaml.safe_load(resource)
    operand["metadata"]["namespace"] = client["metadata"]["namespace"]
    assert any(secret in title for title in titles(supplied(Path.cwd(), client, operand))) is is_supplied


@pytest.mark.parametrize(
    ("resource", "labels", "severities"),
    [
        (_COLUMNS, {"columns.example.com/role": "server"}, []),
        (_COLUMNS, {"other.example.org/role": "server"}, ["error"]),
        (_COLUMNS, {"app": "events-server"}, ["note"]),
        (_POSTGRESQL, {"cnpg.io/cluster": "orders", "cnpg.io/instanceRole": "primary"}, []),
        (_POSTGRESQL, {"cnpg.io/cluster": "order", "cnpg.io/instanceRole": "primary"}, ["error"]),
        (_POSTGRESQL, {"app": "orders-api"}, ["error"]),
        (_PROXY + deployment("orders-shop"), {"app": "orders-shpo"}, ["error"]),
    ],
)
def test_a_service_may_select_the_pods_of_an_operator(resource, labels, severities):
    found = verified({"all.yaml": app("web") + resource + _selecting(labels)})
    assert _severities(found, "service-without-pods") == severities


def test_a_resource_that_is_named_after_a_workload_hides_no_wrong_selector():
    found = verified({"all.yaml": deployment("orders") + service("orders", app="orders-v2") + _PROXY})
    assert _severities(found, "service-without-pods") == ["error"]


@pytest.mark.parametrize(
    ("resource", "host", "severities"),
    [
        (_POSTGRESQL, "orders-rw", []),
        (_POSTGRESQL, "orders-wr", ["warning"]),
        (_COLUMNS, "events-headless", ["note"]),
        (_PROXY + app("orders"), "orders-db", ["warning"]),
    ],
)
def test_a_host_may_be_an_operators_service(resource, host, severities):
    found = verified({"all.yaml": resource + deployment("web", env=[{"name": "DB_HOST", "value": host}])})
    assert _severities(found, "host-without-service") == severities
