"""Which workloads a program names."""

import pytest

from sim.manifests.discover.connections.dependencies import dependencies
from sim.manifests.discover.inventory import discover
from sim.support.object_id import ObjectId

_DB, _WEB = (ObjectId("shop", "Deployment", name, "apps") for name in ("db", "web"))


def _deployment(name, container, **pod):
    spec = {"containers": [{"name": name, **container}], **pod}
    return {"spec": {"template": {"metadata": {"labels": {"app": name}}, "spec": spec}}}


@pytest.mark.parametrize(
    ("key", "value", "named"),
    [("host", "db", {_DB}), ("DB_HOST", "db.shop.svc\n", {_DB}), ("database", "db", set()), ("host", "other", set())],
)
def test_a_mounted_key_names_a_server_only_if_it_is_a_host(key, value, named):
    web = {"image": "web", "volumeMounts": [{"name": "binding", "mountPath": "/bindings/db"}]}
    objects = {
        _DB: _deployment("db", {"image": "postgres:17"}),
        _WEB: _deployment("web", web, volumes=[{"name": "binding", "secret": {"secretName": "binding"}}]),
        ObjectId("shop", "Secret", "binding"): {"stringData": {key: value}},
        ObjectId("shop", "Service", "db"): {"spec": {"selector": {"app": "db"}, "ports": [{"port": 5432}]}},
    }

    assert dependencies(discover(objects))[_WEB] == named
