"""A seeded shop as data: the same seed gives byte-identical data."""

from __future__ import annotations

from collections.abc import Container, Mapping
from dataclasses import dataclass, replace
from typing import Any, Final

_ADDRESSES: Final = "addresses"
_KEPT_BY: Final[Mapping[str, str]] = {
    "categories": "products",
    "products": "products",
    "questions": "questions",
    "templates": "newsletters",
    "sites": "websites",
    "customers": "auth",
    _ADDRESSES: "addresses",
}
"""Each part of a shop, and the service that stores it."""
SERVICES: Final = frozenset(_KEPT_BY.values())


@dataclass(frozen=True, slots=True)
class Category:
    slug: str
    name: str


@dataclass(frozen=True, slots=True)
class Product:
    """``stock`` is the opening stock, which may be 0; ``image`` is a PNG."""

    sku: str
    name: str
    description: str
    category: str
    unit_price_cents: int
    stock: int
    image: bytes


@dataclass(frozen=True, slots=True)
class FaqEntry:
    slug: str
    category: str
    question: str
    answer: str
    position: int


@dataclass(frozen=True, slots=True)
class Template:
    name: str
    subject: str
    html: str
    text: str


@dataclass(frozen=True, slots=True)
class Website:
    code: str
    name: str
    locale: str
    host: str
    settings: Mapping[str, str | int | bool]


@dataclass(frozen=True, slots=True)
class PostalAddress:
    line1: str
    postal_code: str
    city: str
    country: str


@dataclass(frozen=True, slots=True)
class Customer:
    name: str
    email: str
    addresses: tuple[PostalAddress, ...]


@dataclass(frozen=True, slots=True)
class Shop:
    seed: int
    categories: tuple[Category, ...]
    products: tuple[Product, ...]
    questions: tuple[FaqEntry, ...]
    templates: tuple[Template, ...]
    sites: tuple[Website, ...]
    customers: tuple[Customer, ...]


def part_for(shop: Shop, services: Container[str]) -> tuple[Shop, tuple[str, ...]]:
    """The part of the shop that a platform with these services can store, and the names of the parts left out."""
    left_out = tuple(what for what, key in _KEPT_BY.items() if key not in services)
    emptied: dict[str, Any] = {what: () for what in left_out if what != _ADDRESSES}
    part = replace(shop, **emptied)
    if _ADDRESSES in left_out:
        part = replace(part, customers=tuple(replace(customer, addresses=()) for customer in part.customers))
    return part, left_out
