"""Starting a service: its routes, handlers and events must match."""

from __future__ import annotations

import msgspec
import pytest

from sim.services.catalogue import SERVICE_MODULES
from sim.services.contract.route import PUBLIC, Route
from sim.services.framework.ping import with_ping
from sim.services.framework.run import INVALID, _mistakes, run
from sim.services.framework.service import Service
from tests.unit.services.framework.environment import COMPLETE

ROUTE = Route("payments.show", "GET", "/{payment_id}", "show", PUBLIC)


@pytest.mark.parametrize(
    ("service", "message"),
    [
        (Service("payments", (ROUTE,), {}), "payments.show"),
        (Service("payments", (), {"payments.show": lambda _call: None}), "payments.show"),
        (Service("baskets", (), {}), "order.placed"),
        (Service("payments", (), {}, events={"order.placed": lambda _event, _tx: None}), "order.placed"),
    ],
)
def test_service_with_mismatched_handlers_or_events_exits_before_connecting(
    service: Service, message: str, capsys: pytest.CaptureFixture[str]
) -> None:
    assert run("payments-service", service, COMPLETE) == INVALID
    assert message in capsys.readouterr().err


@pytest.mark.parametrize("key", sorted(SERVICE_MODULES))
def test_routes_handlers_and_events_of_every_service_match(key: str) -> None:
    module = __import__(f"{SERVICE_MODULES[key]}.service", fromlist=["SERVICE"])
    assert module.SERVICE.key == key
    assert _mistakes(module.SERVICE) == []


def test_ping_adds_a_public_route_that_names_service_and_pod() -> None:
    service = with_ping(Service("payments", (), {}), "payments-1")
    (route,) = service.routes
    assert (route.name, route.path, route.light, route.access) == ("payments.ping", "/ping", True, PUBLIC)
    call = type("Call", (), {"context": type("Context", (), {"service": "payments-service"})})
    answer = service.handlers["payments.ping"](call)  # type: ignore[arg-type] # only the name is read
    assert msgspec.json.encode(answer) == b'{"service":"payments-service","pod":"payments-1"}'
