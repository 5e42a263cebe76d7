"""The annotation, then the Service's port, say which container of a pod is meant."""

from __future__ import annotations

import pytest

from sim.manifests.discover.connections.dependencies import main_container
from sim.manifests.discover.default_container import ANNOTATION
from sim.verify.saved.inventory import Places, reduced
from tests.unit.samples.verifications.verify_live_sample import deployment, inventory_of, service


def _container(name, port=0, image="shop/app:1"):
    return {"name": name, "image": image, "ports": [{"containerPort": port}] if port else []}


@pytest.mark.parametrize(
    ("containers", "annotated", "meant"),
    [
        ([_container("first", 8080), _container("second")], "second", "second"),
        ([_container("first"), _container("second")], "misspelt", "first"),
        ([_container("first"), _container("second")], "prepare", "first"),
        ([_container("first"), _container("second", 8080)], "", "second"),
        ([_container("first"), _container("second", 9090)], "", "first"),
        ([_container("sql-proxy", 5432), _container("second", 8080)], "", "second"),
        ([_container("first", 9000), _container("second", 8080)], "", "first"),
        ([_container("php"), _container("front", 8080, "nginx:1")], "", "php"),
        ([_container("worker"), _container("exporter", 8080)], "", "worker"),
        ([_container("db", image="postgres:17"), _container("pool", 8080)], "", "db"),
    ],
)
def test_the_main_container_also_of_a_stored_report(containers, annotated, meant):
    web = deployment("web", pod={"containers": containers, "initContainers": [_container("prepare")]})
    web["spec"]["template"]["metadata"]["annotations"] = {ANNOTATION: annotated}
    inventory = inventory_of(web, service("web", 80, 8080))
    assert main_container(inventory.workloads[0]).name == meant
    assert main_container(reduced(inventory, Places()).workloads[0]).name == meant
