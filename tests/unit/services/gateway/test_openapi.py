"""The published OpenAPI 3.1 document and the HTML page made from it."""

from __future__ import annotations

import html
import shlex
from typing import Any

import msgspec
import pytest
from openapi_spec_validator import OpenAPIV31SpecValidator

from sim.documented.seeding.generate import generate
from sim.services.catalogue import SERVICE_MODULES
from sim.services.contract.route import INTERNAL, PUBLIC, SIGNED_IN, Route
from sim.services.contract.shop import Sku
from sim.services.gateway.examples import example
from sim.services.gateway.exchange import begin
from sim.services.gateway.openapi import document
from sim.services.gateway.pages import docs, served_at
from sim.services.gateway.published import published_routes
from sim.services.products.api import Slug

_ROUTES = published_routes(SERVICE_MODULES)
_DOCUMENT = document(_ROUTES, "1.0.0")
_PUBLISHED = [r for table in _ROUTES.values() for r in table if r.access != INTERNAL]


def _operation(route: Route) -> dict[str, Any]:
    paths = _DOCUMENT["paths"]
    found = [o for methods in paths.values() for o in methods.values() if o["operationId"] == route.name]
    assert len(found) == 1
    return found[0]  # type: ignore[no-any-return]


def test_document_passes_the_openapi_validator() -> None:
    OpenAPIV31SpecValidator(_DOCUMENT).validate()


def test_document_has_one_operation_per_published_route_and_no_internal_ones() -> None:
    named = {o["operationId"] for methods in _DOCUMENT["paths"].values() for o in methods.values()}
    assert named == {route.name for route in _PUBLISHED}
    assert {tag["name"] for tag in _DOCUMENT["tags"]} == set(SERVICE_MODULES)


@pytest.mark.parametrize("route", _PUBLISHED, ids=lambda route: route.name)
def test_operation_lists_permission_body_path_parameters_and_error_statuses(route: Route) -> None:
    operation = _operation(route)
    assert operation["security"] == ([] if route.access == PUBLIC else [{"bearer": []}])
    assert operation.get("x-permission") == (None if route.access in {PUBLIC, SIGNED_IN} else route.access)
    assert ("requestBody" in operation) == (route.takes is not None)
    in_path = [p["name"] for p in operation["parameters"] if p.get("in") == "path"]
    assert sorted(in_path) == sorted(route.parameters)
    statuses = set(operation["responses"])
    assert {str(s) for s in (route.status, *route.problems, 400, 401, 404, 405, 413, 422, 429, 503, 504)} <= statuses
    assert ("403" in statuses) or route.access in {PUBLIC, SIGNED_IN}


def test_docs_page_lists_every_path_and_loads_no_external_resources() -> None:
    page = docs(_DOCUMENT).body.decode()
    assert all(path in page for path in _DOCUMENT["paths"])
    assert "<script" not in page
    assert "https://" not in page


def _page_at(host: bytes, *more: tuple[bytes, bytes]) -> str:
    scope = {"type": "http", "scheme": "http", "method": "GET", "headers": [(b"host", host), *more]}
    return served_at(docs(_DOCUMENT), begin(scope, 0.0)).body.decode()


def test_docs_page_commands_use_the_address_from_the_host_header() -> None:
    """An invalid Host header is replaced by ``localhost``, because readers paste these commands into a shell."""
    assert "curl http://127.0.0.1:49153/api/products" in _page_at(b"127.0.0.1:49153")
    assert "curl http://[::1]:8100/api/products" in _page_at(b"[::1]:8100")
    assert "curl http://localhost/api/products" in _page_at(b"a;rm -rf ~")
    assert "curl https://shop.example.com/api/products" in _page_at(
        b"shop.example.com", (b"x-forwarded-proto", b"https")
    )


@pytest.mark.parametrize("route", [r for r in _PUBLISHED if r.takes is not None], ids=lambda route: route.name)
def test_example_body_in_docs_command_is_accepted_by_the_service(route: Route) -> None:
    body = shlex.split(html.unescape(_command(route)))[-1]
    assert msgspec.json.decode(body, type=route.takes) is not None


def _command(route: Route) -> str:
    """The command that the docs page shows for this route."""
    summary = f"</code>{html.escape(route.summary)}<span"
    return docs(_DOCUMENT).body.decode().partition(summary)[2].partition("<pre>")[2].partition("</pre>")[0]


def test_examples_use_a_sku_and_category_of_the_seeded_shop() -> None:
    """Pasted commands then work on a seeded stack."""
    product = generate(1, 1).products[0]
    assert example(msgspec.json.schema(Sku), {}) == product.sku
    assert example(msgspec.json.schema(Slug), {}) == product.category


def test_put_website_documents_the_same_body_for_200_and_201() -> None:
    responses = _DOCUMENT["paths"]["/api/websites/{site}"]["put"]["responses"]
    assert responses["200"] == responses["201"]
    assert "201" not in _DOCUMENT["paths"]["/api/websites/{site}"]["patch"]["responses"]
