"""Adding a server kind takes its folder (here ``static_web``), a row in ``KINDS`` and an entry in the topology."""

from __future__ import annotations

import random

import pytest
import yaml

from scenarios.failover.serving import serves
from sim.backends.memory.platform import FakePlatform
from sim.backends.preparing import StackOptions, fake_stack
from sim.clock import SystemClock
from sim.errors import BadInput, Unreachable
from sim.history import History
from sim.manifests.render.compose import render_compose
from sim.scenario import ScenarioContext
from sim.servers.kind import HttpReadiness, Kind, Part
from sim.servers.kinds import KINDS
from sim.topology.model import Topology
from tests.unit.static_web.plan import KIND, plan_static_web
from tests.unit.topology_variants import variant

_ROW = Kind(
    plan=plan_static_web,
    image=KIND,
    memory_bytes=8 * 2**20,
    readiness=HttpReadiness("http", "/"),
    client=Part("sim.servers.service.connect:client"),
    fake=Part("tests.unit.static_web.fake:FakeStaticWeb"),
)


def _topology() -> Topology:
    entry = {"name": "shop-front", "image": "nginx:1.27", "port": 80, "resources": {"limits": {"memory": "64Mi"}}}
    return variant(lambda data: data.update(servers={KIND: entry}))


@pytest.fixture
def platform(monkeypatch: pytest.MonkeyPatch) -> FakePlatform:
    monkeypatch.setitem(KINDS, KIND, _ROW)  # type: ignore[arg-type]
    return fake_stack(_topology(), StackOptions(), SystemClock(), 1)


def test_new_server_kind_is_planned_with_its_image_and_limit_and_rendered(platform: FakePlatform) -> None:
    service = yaml.safe_load(render_compose(platform.plan, _topology(), initialised=True))["services"]["shop-front"]
    assert platform.plan.of_kind(KIND)[0].image.documented == "nginx:1.27"
    assert platform.plan.of_kind(KIND)[0].limits.memory_bytes == 64 * 2**20
    assert service["image"]


def test_new_server_kind_runs_in_memory_and_is_unreachable_when_killed(platform: FakePlatform) -> None:
    assert {row.name: row.state for row in platform.rows()}["shop-front"] == "ready"
    assert platform.servers.client("shop-front").get("/index.html") == "<h1>Shop</h1>"
    platform.control.kill("shop-front")
    with pytest.raises(Unreachable):
        platform.servers.client("shop-front").get("/index.html")


def test_drills_can_tell_whether_a_new_server_kind_serves(platform: FakePlatform) -> None:
    rng = random.Random(1)  # noqa: S311 - repeatable, not secret
    context = ScenarioContext(
        "drill", _topology(), platform.plan, platform.servers, platform.control, SystemClock(), rng, History(), 0.0
    )
    assert serves(context, "shop-front")
    platform.control.kill("shop-front")
    assert not serves(context, "shop-front")


def test_server_kind_that_is_missing_in_kinds_is_refused() -> None:
    """A misspelt kind would otherwise be silently left out."""
    with pytest.raises(BadInput, match=r"servers\.static-web"):
        fake_stack(_topology(), StackOptions(), SystemClock(), 1)
