"""Adding a server kind takes its folder (here ``static_web``), a line in ``KINDS`` and an entry in the topology."""

from __future__ import annotations

import random
import threading
from functools import partial
from http.server import HTTPServer, SimpleHTTPRequestHandler
from pathlib import Path

import pytest
import yaml
from sim.scenarios.failover.serving import serves

from sim.clock import SystemClock
from sim.documented.backends.preparing import StackOptions
from sim.documented.render.compose import render_compose
from sim.documented.servers.clients import LiveServers
from sim.documented.servers.kinds import KINDS
from sim.documented.servers.readiness import ready_probe
from sim.errors import BadInput, Unreachable
from sim.history import History
from sim.scenario import ScenarioContext
from sim.servers.endpoint import Endpoint
from sim.support.waiting import wait_until
from sim.topology.model import Topology
from tests.memory.backend import fake_stack
from tests.memory.platform import FakePlatform
from tests.unit.samples.static_web.kind import STATIC_WEB
from tests.unit.samples.topologies.topology_variants import variant

KIND = STATIC_WEB.name


def _topology() -> Topology:
    entry = {"name": "shop-front", "image": "nginx:1.27", "port": 80, "resources": {"limits": {"memory": "64Mi"}}}
    return variant(lambda data: data.update(servers={KIND: entry}))


@pytest.fixture
def platform(monkeypatch: pytest.MonkeyPatch) -> FakePlatform:
    monkeypatch.setitem(KINDS, KIND, STATIC_WEB)  # type: ignore[arg-type]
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


def test_new_server_kind_has_a_client_and_a_probe_on_a_real_server(platform: FakePlatform, tmp_path: Path) -> None:
    """Python's own web server takes the container's place, on loopback."""
    (tmp_path / "index.html").write_text("<h1>Shop</h1>")
    with HTTPServer(("127.0.0.1", 0), partial(SimpleHTTPRequestHandler, directory=tmp_path)) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        endpoint = Endpoint("127.0.0.1", server.server_port)
        servers = LiveServers(platform.plan, lambda *_: endpoint, {}, lambda *_: (0, ""), lambda *_: iter(()))
        probe = ready_probe(platform.plan.server("shop-front"), lambda _: endpoint, {})
        try:
            wait_until(probe, "the web server is ready", SystemClock(), deadline_s=30.0)
            assert servers.client("shop-front").get("/index.html") == "<h1>Shop</h1>"
        finally:
            server.shutdown()


def test_server_kind_that_is_missing_in_kinds_is_refused() -> None:
    """A misspelt kind would otherwise be silently left out."""
    with pytest.raises(BadInput, match=r"servers\.static-web"):
        fake_stack(_topology(), StackOptions(), SystemClock(), 1)
