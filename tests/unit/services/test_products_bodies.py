"""Request validation of products and baskets, and their calculations that need no database."""

from __future__ import annotations

import base64
from typing import Any

import msgspec
import pytest

from sim.services.baskets.api import GuestBasket, ItemQuantity
from sim.services.baskets.contents import basket_id_of, empty, priced
from sim.services.baskets.service import SERVICE as BASKETS
from sim.services.contract.events import Line, PricedLine
from sim.services.products import api
from sim.services.products.images import is_of_type
from sim.services.products.service import SERVICE as PRODUCTS
from sim.services.products.stock import totals

DRAFT = {"sku": "A-1", "name": "A lamp", "category": "lighting", "unit_price_cents": 100}
PNG = b"\x89PNG\r\n\x1a\n rest"


def decoded(kind: Any, document: object) -> Any:
    return msgspec.json.decode(msgspec.json.encode(document), type=kind)


@pytest.mark.parametrize("service", [PRODUCTS, BASKETS], ids=lambda service: service.key)
def test_every_route_has_a_handler(service: Any) -> None:
    assert list(service.unhandled()) == []


@pytest.mark.parametrize(
    "change",
    [
        {"sku": "a-1"},
        {"sku": "A-1\n"},
        {"sku": "A" * 41},
        {"sku": ""},
        {"name": ""},
        {"name": " "},
        {"name": "x" * 121},
        {"name": "two\nlines"},
        {"name": "nul\x00"},
        {"category": "Not A Slug"},
        {"category": "lighting\n"},
        {"unit_price_cents": -1},
        {"unit_price_cents": 10**12},
        {"unit_price_cents": 1.5},
        {"currency": "USD"},
        {"description": "x" * 4001},
        {"surprise": 1},
    ],
    ids=str,
)
def test_invalid_product_is_rejected(change: dict[str, object]) -> None:
    decoded(api.ProductDraft, DRAFT)
    with pytest.raises(msgspec.ValidationError):
        decoded(api.ProductDraft, DRAFT | change)


def test_product_description_accepts_any_text() -> None:
    text = "Robert'); DROP TABLE products;-- \x00 🙂"
    assert decoded(api.ProductDraft, DRAFT | {"description": text}).description == text


@pytest.mark.parametrize("change", [0, 10**7, -(10**7), 1.5, "1"])
def test_stock_change_without_reason_or_with_invalid_quantity_is_rejected(change: object) -> None:
    with pytest.raises(msgspec.ValidationError):
        decoded(api.StockChange, {"change": change, "reason": "counted"})
    with pytest.raises(msgspec.ValidationError):
        decoded(api.StockChange, {"change": 1, "reason": ""})


def test_image_over_512_kib_or_of_unsupported_type_is_rejected() -> None:
    """The limit applies to the decoded image."""
    fits, too_big = (base64.b64encode(b"x" * size).decode() for size in (api.MAX_IMAGE_BYTES, api.MAX_IMAGE_BYTES + 1))
    assert len(decoded(api.ImageUpload, {"content_type": "image/png", "content": fits}).content) == api.MAX_IMAGE_BYTES
    with pytest.raises(msgspec.ValidationError):
        decoded(api.ImageUpload, {"content_type": "image/png", "content": too_big})
    with pytest.raises(msgspec.ValidationError):
        decoded(api.ImageUpload, {"content_type": "image/svg+xml", "content": fits})


@pytest.mark.parametrize(
    ("content", "content_type", "expected"),
    [
        (PNG, "image/png", True),
        (b"\xff\xd8\xff\xe0", "image/jpeg", True),
        (b"RIFF\x00\x00\x00\x00WEBPVP8 ", "image/webp", True),
        (PNG, "image/jpeg", False),
        (b"RIFF\x00\x00\x00\x00WAVE", "image/webp", False),
        (b"<script>", "image/png", False),
        (b"", "image/png", False),
        (PNG, "text/html", False),
    ],
)
def test_image_type_is_verified_by_its_first_bytes(content: bytes, content_type: str, expected: bool) -> None:
    assert is_of_type(content, content_type) is expected


def test_order_lines_are_summed_per_product_and_sorted_by_sku() -> None:
    """Rows are locked in this order, which prevents deadlocks."""
    assert list(totals([Line("B", 1), Line("A", 2), Line("B", 3)]).items()) == [("A", 2), ("B", 4)]


@pytest.mark.parametrize("quantity", [0, -1, 1000, 1.5, "1", True])
def test_basket_quantity_must_be_an_integer_from_1_to_999(quantity: object) -> None:
    for kind, document in (
        (ItemQuantity, {"quantity": quantity}),
        (GuestBasket, {"lines": [{"sku": "A", "quantity": quantity}]}),
    ):
        with pytest.raises(msgspec.ValidationError):
            decoded(kind, document)


def test_guest_basket_has_at_most_100_lines() -> None:
    lines = [{"sku": f"A-{number}", "quantity": 1} for number in range(101)]
    decoded(GuestBasket, {"lines": lines[:100]})
    with pytest.raises(msgspec.ValidationError):
        decoded(GuestBasket, {"lines": lines})


def test_basket_id_is_derived_from_the_user_and_a_new_basket_is_empty() -> None:
    assert basket_id_of("u1") == basket_id_of("u1") != basket_id_of("u2")
    assert (empty("b").version, empty("b").lines, empty("b").total_cents) == (0, (), 0)


def test_basket_total_is_the_sum_of_quantities_times_prices() -> None:
    assert priced("b", 1, (PricedLine("A", "a", 3, 199), PricedLine("B", "b", 1, 5))).total_cents == 602
