"""Finding the route of a request, checking access, and decoding the body and the query."""

from __future__ import annotations

from typing import Annotated, Any

import msgspec
import pytest
from msgspec import Meta

from sim.services.contract.access import Identity
from sim.services.contract.problem import Problem
from sim.services.contract.route import INTERNAL, PUBLIC, SIGNED_IN, Route
from sim.services.framework.router import Router, check_access


class Line(msgspec.Struct):
    sku: str
    quantity: Annotated[int, Meta(ge=1)]


class Takes(msgspec.Struct):
    lines: list[Line]


class Query(msgspec.Struct):
    limit: Annotated[int, Meta(ge=1, le=100)] = 20
    tag: tuple[str, ...] = ()
    on_sale: bool | None = None


ROUTES = (
    Route("shop.list", "GET", "", "list", PUBLIC, query=Query),
    Route("shop.create", "POST", "", "create", "products.write", takes=Takes),
    Route("shop.nested", "GET", "/{sku}/images/{image}", "two parameters", PUBLIC),
    Route("shop.show", "GET", "/{sku}", "one parameter", PUBLIC),
    Route("shop.search", "GET", "/search", "none", PUBLIC),
    Route("shop.mine", "GET", "/mine/orders", "signed in", SIGNED_IN),
    Route("shop.reserve", "POST", "/reservations", "between services", INTERNAL),
)
ROUTER = Router(ROUTES)
BY_NAME = {route.name: route for route in ROUTES}


def _problem(call: Any, *arguments: Any, **named: Any) -> Problem:
    with pytest.raises(Problem) as raised:
        call(*arguments, **named)
    return raised.value


@pytest.mark.parametrize(
    ("method", "path", "name", "parameters"),
    [
        ("GET", "", "shop.list", {}),
        ("POST", "", "shop.create", {}),
        ("GET", "/search", "shop.search", {}),
        ("GET", "/A%2FB%20C", "shop.show", {"sku": "A/B C"}),
        ("GET", "/a/images/1", "shop.nested", {"sku": "a", "image": "1"}),
        ("GET", "/mine/orders", "shop.mine", {}),
    ],
)
def test_literal_path_is_preferred_to_a_path_with_parameters(
    method: str, path: str, name: str, parameters: dict[str, str]
) -> None:
    """Parameters are decoded after matching, so %2F does not separate path segments."""
    route, found = ROUTER.find(method, path)
    assert (route.name, dict(found)) == (name, parameters)


@pytest.mark.parametrize(
    ("method", "path", "status", "allow"),
    [
        ("GET", "/a/b", 404, None),
        ("GET", "/", 404, None),
        ("GET", "//", 404, None),
        ("DELETE", "", 405, ["GET", "POST"]),
        ("POST", "/search", 405, ["GET"]),
        ("GET", "/%ff", 400, None),
    ],
)
def test_unknown_path_is_404_wrong_method_405_and_undecodable_path_400(
    method: str, path: str, status: int, allow: list[str] | None
) -> None:
    problem = _problem(ROUTER.find, method, path)
    assert (problem.status, problem.extra.get("allow")) == (status, allow)


@pytest.mark.parametrize("body", [b"", b"{", b"\xff", b'{"lines": [}', b"[" * 100_000, b'"\\ud800"'])
def test_body_that_is_not_json_is_400_or_422(body: bytes) -> None:
    assert _problem(ROUTER.body, BY_NAME["shop.create"], body).status in {400, 422}
    assert _problem(ROUTER.body, BY_NAME["shop.create"], b"{").status == 400


def test_body_that_violates_the_schema_is_422_with_the_path_of_the_field() -> None:
    problem = _problem(ROUTER.body, BY_NAME["shop.create"], b'{"lines": [{"sku": "A", "quantity": 0}]}')
    assert (problem.status, problem.extra["errors"][0]["field"]) == (422, "lines[0].quantity")


def test_query_is_converted_and_checked_and_unknown_names_are_ignored() -> None:
    route = BY_NAME["shop.list"]
    assert ROUTER.query(route, "limit=5&tag=a&tag=b&on_sale=true&x=y") == Query(5, ("a", "b"), on_sale=True)
    assert ROUTER.query(route, "") == Query()
    problem = _problem(ROUTER.query, route, "limit=101")
    assert (problem.status, problem.extra["errors"][0]["field"]) == (422, "limit")


EDITOR = Identity("u", "e@example.com", permissions=("products.write",))
CUSTOMER = Identity("u", "e@example.com")


@pytest.mark.parametrize(
    ("name", "identity", "outside", "status"),
    [
        ("shop.list", None, True, None),
        ("shop.mine", None, True, 401),
        ("shop.mine", CUSTOMER, True, None),
        ("shop.create", None, True, 401),
        ("shop.create", CUSTOMER, True, 403),
        ("shop.create", EDITOR, True, None),
        ("shop.reserve", EDITOR, True, 404),
        ("shop.reserve", None, False, None),
    ],
)
def test_access_is_checked_even_if_the_gateway_did_not(
    name: str, identity: Identity | None, outside: bool, status: int | None
) -> None:
    """Routes between services are 404 for requests from outside."""
    if status is None:
        check_access(BY_NAME[name], identity, from_gateway=outside)
    else:
        assert _problem(check_access, BY_NAME[name], identity, from_gateway=outside).status == status
