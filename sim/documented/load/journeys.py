"""Shopper journeys as data: requests with think times, and the share of each journey.

``{name}`` in a path or body stands for a value that the shopper knows: products of the catalogue, their account, or a
value saved from an earlier response (``keeps``). Shares and think times are our own, because the document gives none.
They follow what shops report: most visits only browse, one in fifteen buys, and a page is viewed for a second or two.
"""

from __future__ import annotations

from collections.abc import Container, Mapping
from dataclasses import dataclass, replace

import msgspec

from sim.errors import BadInput
from sim.load.request import JourneyRequest


@dataclass(frozen=True, slots=True)
class Journey:
    """``signed_in`` journeys need a customer account; an account has one visit at a time."""

    name: str
    asks: tuple[JourneyRequest, ...]
    signed_in: bool = False

    @property
    def writes(self) -> bool:
        return self.signed_in or any(request.method != "GET" for request in self.asks)


_LOOK = JourneyRequest("product", "GET", "/api/products/{sku}", think_s=1.5)
_FILL = JourneyRequest(
    "fill the basket",
    "PUT",
    "/api/baskets/current/items/{sku}",
    think_s=1.5,
    good=(200, 409),  # 409: sold out, which is no error
    body={"quantity": 1},
)
_CHECK_OUT = JourneyRequest(
    "check out",
    "POST",
    "/api/orders/checkout",
    think_s=1.0,
    good=(201, 409),
    body={"address_id": "{address_id}"},
    headers={"Idempotency-Key": "{mark}"},
)
_PHOTOGRAPH = b"\x89PNG\r\n\x1a\n" + bytes(range(256)) * 64

JOURNEYS: Mapping[str, Journey] = {
    journey.name: journey
    for journey in (
        Journey(
            "browse",
            (
                JourneyRequest("site", "GET", "/api/websites?limit=5"),
                JourneyRequest("categories", "GET", "/api/products/categories", think_s=0.5),
                JourneyRequest("category", "GET", "/api/products?category={category}&limit=20", think_s=1.0),
                _LOOK,
                JourneyRequest("another product", "GET", "/api/products/{other_sku}", think_s=1.5),
            ),
        ),
        Journey(
            "search",
            (
                JourneyRequest("search", "GET", "/api/products?q={word}&limit=20"),
                _LOOK,
                JourneyRequest("questions", "GET", "/api/questions?limit=10", think_s=1.0),
            ),
        ),
        Journey(
            "basket",
            (
                JourneyRequest("product", "GET", "/api/products/{sku}"),
                _FILL,
                JourneyRequest("basket", "GET", "/api/baskets/current", think_s=1.0),
            ),
            signed_in=True,
        ),
        Journey(
            "checkout",
            (
                JourneyRequest(
                    "fill the basket", "PUT", "/api/baskets/current/items/{sku}", good=(200, 409), body={"quantity": 1}
                ),
                JourneyRequest("addresses", "GET", "/api/addresses", think_s=1.0),
                _CHECK_OUT,
                JourneyRequest("orders", "GET", "/api/orders?limit=5", think_s=1.0),
            ),
            signed_in=True,
        ),
        # Its pause is short, so that a stage of two seconds has as many checkouts as baskets.
        Journey("purchase", (replace(_FILL, think_s=0.0), replace(_CHECK_OUT, think_s=0.1)), signed_in=True),
        Journey(
            "ticket",
            (
                JourneyRequest(
                    "open a ticket",
                    "POST",
                    "/api/sav",
                    good=(201,),
                    body={"subject": "Order {mark}", "message": "It came without its lid."},
                    keeps={"ticket_id": "ticket_id"},
                ),
                JourneyRequest(
                    "announce a file",
                    "POST",
                    "/api/sav/{ticket_id}/attachments",
                    think_s=1.0,
                    good=(201,),
                    body={"file_name": "lid.png", "content_type": "image/png", "size_bytes": len(_PHOTOGRAPH)},
                    keeps={"attachment_id": "attachment.attachment_id", "upload_url": "url"},
                ),
                JourneyRequest("upload the file", "PUT", "{upload_url}", uploads=_PHOTOGRAPH),
                JourneyRequest(
                    "complete the file", "POST", "/api/sav/{ticket_id}/attachments/{attachment_id}/complete"
                ),
                JourneyRequest("ticket", "GET", "/api/sav/{ticket_id}", think_s=1.0),
            ),
            signed_in=True,
        ),
        Journey(
            "newsletter",
            (
                JourneyRequest(
                    "subscribe", "POST", "/api/newsletters/subscribers", body={"email": "{mark}@example.com"}
                ),
            ),
        ),
        Journey(
            "sign-in",
            (
                JourneyRequest(
                    "sign in", "POST", "/api/auth/login", body={"email": "{email}", "password": "{password}"}
                ),
                JourneyRequest("account", "GET", "/api/auth/me", think_s=0.5),
            ),
            signed_in=True,
        ),
    )
}

MIX: Mapping[str, float] = {
    "browse": 45,
    "search": 20,
    "basket": 15,
    "checkout": 7,
    "ticket": 3,
    "newsletter": 5,
    "sign-in": 5,
}
"""Shares per hundred visits."""

READ_ONLY: Mapping[str, float] = {"browse": 65, "search": 35}
"""Visits that need no account and change nothing, suitable for a platform that does not belong to sim."""


_EVERYBODY, _CUSTOMERS = ("products",), ("auth", "addresses")
"""Services that shoppers need before their first visit: products to view, and an account with an address."""


_SOURCES = {"products": ("{sku}", "{other_sku}", "{category}", "{word}"), "addresses": ("{address_id}",)}
"""Service → the values that a shopper knows from it."""


def sources_of(request: JourneyRequest) -> tuple[str, ...]:
    """The keys of the services whose data is in the request."""
    text = f"{request.path} {request.body}"
    return tuple(key for key, values in _SOURCES.items() if any(value in text for value in values))


def needs_of(journey: Journey, request: JourneyRequest) -> tuple[str, ...]:
    """The keys of the services without which a request cannot be sent, its own first."""
    keys = (request.service, *sources_of(request), "auth" if journey.signed_in else "")
    return tuple(dict.fromkeys(filter(None, keys)))


def supported(mix: Mapping[str, float], services: Container[str]) -> Mapping[str, float]:
    """The mix without the journeys that need a service which the shop does not have."""
    return {name: share for name, share in mix.items() if all(key in services for key in services_of(name))}


def services_of(journey: str) -> tuple[str, ...]:
    """The keys of all services that a journey needs."""
    chosen = JOURNEYS[journey]
    asked = (ask.service for ask in chosen.asks if ask.service)
    return tuple(dict.fromkeys((*_EVERYBODY, *(_CUSTOMERS if chosen.signed_in else ()), *asked)))


def journeys_document(journeys: Mapping[str, Journey]) -> object:
    """The journeys as JSON values, for the processes that send them."""
    return msgspec.to_builtins(dict(journeys))


def journeys_from(document: object) -> Mapping[str, Journey]:
    return msgspec.convert(document, dict[str, Journey])


def parse_mix(text: str, usual: Mapping[str, float] = MIX) -> Mapping[str, float]:
    """``browse=70,search=30`` → shares by name. Raises BadInput for an unknown journey or an invalid share."""
    found: dict[str, float] = {}
    for part in filter(None, (piece.strip() for piece in text.split(","))):
        name, equals, share = (piece.strip() for piece in part.partition("="))
        if name not in usual or name in found:
            problem = "given twice" if name in found else "no journey"
            raise BadInput(f"{name!r} is {problem}.", next_step=f"--mix with {', '.join(usual)}")
        found[name] = _share(part, share) if equals else usual[name]
    if not found or not sum(found.values()):
        raise BadInput(f"The mix {text!r} names no journey.", next_step="--mix browse=70,search=30")
    return found


def _share(part: str, text: str) -> float:
    try:
        value = float(text)
    except ValueError:
        value = -1.0
    if not 0 <= value <= 1_000_000:
        raise BadInput(f"{part!r} gives no share.", next_step="--mix browse=70,search=30")
    return value
