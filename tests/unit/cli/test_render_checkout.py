"""``sim render kustomize`` gives its tree the checkout as a journey."""

from __future__ import annotations

from pathlib import Path

import msgspec
import pytest

from sim.load.journeys.templates import encode
from sim.services.addresses.api import NewAddress
from sim.services.auth.api import Login, Register
from sim.services.baskets.api import ItemQuantity
from sim.services.orders.api import Checkout
from sim.services.products.api import CategoryDraft, ProductDraft, StockChange
from sim.support.settings.project import find_project
from sim.verify.observers.journeys.path import path_of
from sim.verify.sources import Sources

_BODIES = (Login, CategoryDraft, ProductDraft, StockChange, Register, Login, NewAddress, ItemQuantity, Checkout)


@pytest.fixture(autouse=True)
def _with_settings(monkeypatch):
    monkeypatch.delenv("SIM_PROJECT", raising=False)


def test_its_requests_keep_the_contract_and_pass_the_services_of_a_checkout(sim):
    assert sim("render", "kustomize", "shop").returncode == 0
    (journey,) = find_project(Path("shop")).journeys
    for request, body in zip(journey.requests[:-1], _BODIES, strict=True):
        values = dict.fromkeys(request.placeholders, "0b0e7c1e-3a52-4c0e-9d58-1f1c1f6f2a10") | {"id": "simabcdef00001"}
        assert msgspec.json.decode(encode(request, values).body, type=body)
    (unit,) = Sources((Path("shop/k8s/overlays/production"),)).read()
    path = path_of(journey, unit.inventory)
    assert {"orders-service", "deliveries-service"} <= {worker.name for worker in path.workers}
    assert {"orders-service-mysql", "rabbitmq-cluster"} <= {workload.name for workload in path.workloads}


@pytest.mark.parametrize("settings", ["sim.toml", "shop/sim.toml"])
def test_settings_that_exist_stay_in_force(sim, settings):
    Path("shop").mkdir()
    Path(settings).write_text("# mine")
    assert sim("render", "kustomize", "shop").returncode == 0
    assert {file: file.read_text() for file in Path().rglob("sim.toml")} == {Path(settings): "# mine"}
