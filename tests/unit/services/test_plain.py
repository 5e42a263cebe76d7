"""Services that the document does not describe: their routes at the gateway, and the generic stand-in."""

from __future__ import annotations

from typing import Any, cast

import pytest

from sim.services.__main__ import deployed_keys, service_of
from sim.services.contract.events import EVENT_BY_NAME
from sim.services.contract.problem import Problem
from sim.services.framework.ping import with_ping
from sim.services.framework.router import Router as ServiceRouter
from sim.services.framework.run import _mistakes
from sim.services.framework.service import Call
from sim.services.gateway.published import published_routes
from sim.services.gateway.routing import Match, Router
from sim.services.plain.service import service
from tests.unit.services.framework.environment import COMPLETE

_USES = ("DB_", "REDIS_", "AWS_")


def test_gateway_forwards_all_paths_and_methods_of_an_undocumented_service() -> None:
    """Only ``/ping``, which every service has, is a route of its own."""
    gateway = Router(published_routes(["loyalty"]))
    for method, path in (
        ("GET", "/api/loyalty"),
        ("POST", "/api/loyalty/points/of/somebody"),
        ("DELETE", "/api/loyalty/1"),
    ):
        found = gateway.match(method, path)
        assert isinstance(found, Match)
        assert (found.route.name, found.path) == (f"loyalty.{method.lower()}", path.removeprefix("/api/loyalty"))
    ping = gateway.match("GET", "/api/loyalty/ping")
    assert isinstance(ping, Match)
    assert ping.route.name == "loyalty.ping"
    assert not isinstance(gateway.match("GET", "/api/loyaltypoints"), Match)


def test_generic_stand_in_describes_itself_and_answers_501_to_unknown_calls() -> None:
    configured = with_ping(service("loyalty", {}), "pod")
    router = ServiceRouter(configured.routes)
    context = type("Context", (), {"service": "loyalty-service", "settings": {}})()

    def ask(method: str, path: str) -> Any:
        route, parameters = router.find(method, path)
        call = Call(route, parameters, None, router.body(route, b""), None, "", cast("Any", context))
        return configured.handlers[route.name](call)

    description = ask("GET", "")
    assert (description.service, description.stand_in, description.database) == ("loyalty-service", True, None)
    assert ask("GET", "/ping").pod == "pod"
    for method, path in (("GET", "/points"), ("POST", ""), ("PATCH", "/points/1")):
        with pytest.raises(Problem) as refused:
            ask(method, path)
        assert refused.value.status == 501


def test_generic_stand_in_uses_only_servers_named_in_its_environment() -> None:
    bare = {name: value for name, value in COMPLETE.items() if not name.startswith(_USES)}
    whole, without = service("loyalty", COMPLETE), service("loyalty", bare)
    assert (bool(whole.migrations), whole.uses_cache, whole.uses_bucket) == (True, True, True)
    assert (bool(without.migrations), without.uses_cache, without.uses_bucket) == (False, False, False)
    assert _mistakes(whole) == _mistakes(without) == []


def test_services_variable_maps_renamed_deployments_to_service_keys() -> None:
    """Without the variable, the documented deployment names apply."""
    named = deployed_keys({"SERVICES": "orders=purchases,loyalty=loyalty-service"})
    assert named == {"purchases": "orders", "loyalty-service": "loyalty"}
    assert service_of(named["purchases"], COMPLETE).routes == service_of("orders", COMPLETE).routes
    assert deployed_keys({})["orders-service"] == "orders"


def test_event_has_a_subscriber_only_if_that_service_is_deployed() -> None:
    """``session.revoked`` is a broadcast and always has one."""
    deployed = {"auth", "orders", "products"}
    assert not EVENT_BY_NAME["user.registered"].has_subscriber(deployed)
    assert EVENT_BY_NAME["order.placed"].has_subscriber(deployed)
    assert EVENT_BY_NAME["session.revoked"].has_subscriber(set())
