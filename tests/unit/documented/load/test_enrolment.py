"""Registering the customers of a load test before it starts: retries and clear errors."""

from __future__ import annotations

import random
from collections.abc import Callable

import pytest

from sim.clock import SteppedClock
from sim.documented.load.enrolment import enrol
from sim.documented.servers.gateway.client import UrlGateway
from sim.errors import Refused, SimError, Unreachable
from tests.unit.samples.reserved_ports import reserved_port
from tests.unit.samples.tiny_gateway import TinyGateway, tiny_gateway


def _enrol(tiny: TinyGateway, customers: int = 2) -> object:
    rng = random.Random(1)  # noqa: S311 - repeatable, not secret
    return enrol(UrlGateway(tiny.url), SteppedClock(), rng, customers)


def test_customers_are_registered_signed_in_and_given_an_address() -> None:
    """Each registers from its own client address, because the gateway limits the rate per address."""
    with tiny_gateway() as tiny:
        rng = random.Random(1)  # noqa: S311 - repeatable, not secret
        people = enrol(UrlGateway(tiny.url), SteppedClock(), rng, 3)
    assert len({customer.email for customer in people.customers}) == 3
    assert {(c.token, c.address_id) for c in people.customers} == {("fresh", "a-1")}
    assert people.goods.skus == ("A-1",)
    assert people.goods.words == ("lamp",)
    registered = [headers for method, path, headers in tiny.seen if path == "/api/auth/register"]
    assert len({headers["x-forwarded-for"] for headers in registered}) == 3


def test_enrolment_retries_while_the_gateway_answers_429() -> None:
    with tiny_gateway() as tiny:
        tiny.status = lambda _method, _path: 429 if len(tiny.seen) < 4 else None
        _enrol(tiny, 0)
        assert len(tiny.seen) >= 5


@pytest.mark.parametrize(
    ("status", "error", "message"),
    [
        (lambda _method, path: 403 if "register" in path else None, Refused, "403 to POST /api/auth/register"),
        (lambda _method, _path: 503, Refused, "503 to GET /api/products"),
    ],
)
def test_enrolment_error_names_the_refused_request_and_its_status(
    status: Callable[[str, str], int | None], error: type[SimError], message: str
) -> None:
    with tiny_gateway() as tiny:
        tiny.status = status
        with pytest.raises(error, match=message):
            _enrol(tiny)


def test_enrolment_without_a_gateway_is_unreachable() -> None:
    with reserved_port() as port, pytest.raises(Unreachable, match="got no answer"):
        _enrol(TinyGateway(url=f"http://127.0.0.1:{port}"))
