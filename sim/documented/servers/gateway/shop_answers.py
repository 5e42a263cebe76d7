"""The parts of the gateway's answers that seeding and load generation rely on.

A URL given by a user may belong to any server. An answer in another format raises an error that names the request, the
answer and the expected format.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any, Generic, TypeVar

import msgspec

from sim.errors import Refused
from sim.servers.protocols.http_protocol import HttpReply

Answer = TypeVar("Answer")
Item = TypeVar("Item")


class Page(msgspec.Struct, Generic[Item]):
    """One page of a list; ``next`` is the cursor of the following page."""

    items: list[Item]
    next: str | int | None = None


class Product(msgspec.Struct):
    """An item of the catalogue's list."""

    sku: str
    name: str
    available: int = 0


class Slug(msgspec.Struct):
    """A category, or a question of the FAQ."""

    slug: str


class Street(msgspec.Struct):
    """The street line of an address."""

    line1: str


class CustomerAddress(msgspec.Struct):
    """An item of a customer's list of addresses."""

    address: Street


class Illustrated(msgspec.Struct):
    """The images in a single product's answer."""

    images: list[Any]


class Stocked(msgspec.Struct):
    """The stock movements of a product."""

    movements: list[Any]


class SignedIn(msgspec.Struct):
    """The access token returned by a login."""

    access_token: str


class KeptAddress(msgspec.Struct):
    """The id of a saved delivery address."""

    address_id: str


@dataclass(frozen=True, slots=True)
class Expected(Generic[Answer]):
    """``words`` describe the format in error messages."""

    form: type[Answer]
    words: str


PRODUCTS = Expected(Page[Product], '{"items": [{"sku": …, "name": …}, …]}')
SLUGS = Expected(Page[Slug], '{"items": [{"slug": …}, …]}')
ADDRESSES = Expected(Page[CustomerAddress], '{"items": [{"address": {"line1": …}}, …]}')
ILLUSTRATED = Expected(Illustrated, '{"images": […], …}')
STOCKED = Expected(Stocked, '{"movements": […], …}')
SIGNED_IN = Expected(SignedIn, '{"access_token": …}')
KEPT_ADDRESS = Expected(KeptAddress, '{"address_id": …}')


def read_answer(url: str, asked: str, reply: HttpReply, expected: Expected[Answer]) -> Answer:
    """Parse a reply. Raises Refused for an unexpected format; ``asked`` is the request (``GET /api/products``)."""
    if not reply.accepted:
        raise _stranger(url, asked, _came(reply), expected)
    try:
        document: Any = msgspec.json.decode(reply.body)
    except (msgspec.DecodeError, UnicodeDecodeError):
        raise _stranger(url, asked, f"{_came(reply)} that is not JSON", expected) from None
    return understood(url, asked, document, expected)


def understood(url: str, asked: str, document: Any, expected: Expected[Answer]) -> Answer:
    """Convert an answer's parsed JSON. Raises Refused for an unexpected format."""
    try:
        return msgspec.convert(document, expected.form)
    except msgspec.ValidationError as error:
        raise _stranger(url, asked, f"other JSON ({error})", expected) from None


def _came(reply: HttpReply) -> str:
    where = reply.headers.get("location", "")
    if where:
        return f"{reply.status}, a redirect to {where[:200]}"
    return f"{reply.status} {reply.content_type or 'without a content type'}"


def _stranger(url: str, asked: str, came: str, expected: Expected[Any]) -> Refused:
    return Refused(
        f"{url} answers, but not as this shop's gateway: {asked} gave {came}, expected {expected.words}",
        "not this shop",
        next_step="--url with the gateway's own address; sim status shows that of a stack",
    )
