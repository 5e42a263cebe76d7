"""Fills a shop: creates what is missing and leaves existing data unchanged.

So a second run changes nothing, and an interrupted run is completed by the next one.
"""

from __future__ import annotations

import base64
import hashlib
import hmac
from collections import Counter
from collections.abc import Callable, Iterator
from dataclasses import asdict, dataclass, field
from functools import partial
from typing import Final

import requests

from sim.documented.seeding.client import ShopClient
from sim.documented.seeding.shop import Category, Customer, FaqEntry, PostalAddress, Product, Shop, Template, Website
from sim.documented.servers.gateway.shop_answers import ADDRESSES, ILLUSTRATED, SLUGS, STOCKED, Expected, Item, Page
from sim.errors import BadInput

_NOT_FOUND: Final = requests.codes.not_found
_CONFLICT: Final = requests.codes.conflict
_NO_BUCKET: Final = requests.codes.not_implemented
_IMAGE: Final = "front.png"
_OPENING: Final = "opening stock"
_PAGE: Final = 100

Progress = Callable[[str, int, int], None]
"""Called with the kind of item being created, how many steps are done, and how many there are."""


@dataclass(slots=True)
class SeedingCounts:
    """Counts by kind: ``made`` now, or already ``there``. ``changed_passwords``: customers who changed theirs."""

    made: Counter[str] = field(default_factory=Counter)
    there: Counter[str] = field(default_factory=Counter)
    customers: list[dict[str, str]] = field(default_factory=list)
    changed_passwords: list[str] = field(default_factory=list)

    @property
    def changed(self) -> bool:
        return self.made.total() > 0

    def count(self, what: str, *, made: bool) -> None:
        (self.made if made else self.there)[what] += 1


def fill(gateway: ShopClient, email: str, password: str, shop: Shop, progress: Progress) -> SeedingCounts:
    """Fill the shop as this administrator. Raises BadInput when the login fails."""
    administrator = gateway.signed_in(email, password)
    if administrator is None:
        raise BadInput(
            f"{email} cannot sign in at {gateway.url} with this password.",
            next_step="--email and SIM_ADMIN_PASSWORD of an administrator",
        )
    outcome = SeedingCounts()
    steps = list(_steps(gateway, administrator, password, shop, outcome))
    for done, (what, step) in enumerate(steps):
        progress(what, done, len(steps))
        step()
    progress("done", len(steps), len(steps))
    return outcome


def password_of(administrator_password: str, email: str) -> str:
    """A customer's password, derived from the administrator's: it cannot be computed without that one."""
    digest = hmac.new(administrator_password.encode(), f"seeded customer {email}".encode(), hashlib.sha256).digest()
    return base64.b32encode(digest[:10]).decode().lower()


def _steps(
    gateway: ShopClient, administrator: ShopClient, password: str, shop: Shop, outcome: SeedingCounts
) -> Iterator[tuple[str, Callable[[], None]]]:
    """The steps, ordered so that each finds what it depends on."""
    yield from (("categories", partial(_category, administrator, category, outcome)) for category in shop.categories)
    yield from (("products", partial(_product, administrator, product, outcome)) for product in shop.products)
    questions = _Questions(administrator)
    yield from (("questions", partial(questions.add, question, outcome)) for question in shop.questions)
    yield from (("templates", partial(_template, administrator, template, outcome)) for template in shop.templates)
    yield from (("sites", partial(_site, administrator, site, outcome)) for site in shop.sites)
    yield from (("customers", partial(_customer, gateway, password, customer, outcome)) for customer in shop.customers)


def _category(administrator: ShopClient, category: Category, outcome: SeedingCounts) -> None:
    answer = administrator.call(
        "POST",
        "/api/products/categories",
        body={"slug": category.slug, "name": category.name},
        allowed=(_CONFLICT,),
    )
    outcome.count("categories", made=answer.status != _CONFLICT)


def _product(administrator: ShopClient, product: Product, outcome: SeedingCounts) -> None:
    """Create the product, then its image, then its stock, so that a product on sale is complete."""
    path = f"/api/products/{product.sku}"
    found = administrator.call("GET", path, allowed=(_NOT_FOUND,))
    missing = found.status == _NOT_FOUND
    if missing:
        found = administrator.call(
            "POST",
            "/api/products",
            body={
                "sku": product.sku,
                "name": product.name,
                "description": product.description,
                "category": product.category,
                "unit_price_cents": product.unit_price_cents,
            },
        )
    outcome.count("products", made=missing)
    without_image = not administrator.read(f"GET {path}", found, ILLUSTRATED).images
    if without_image:
        content = base64.b64encode(product.image).decode()
        body = {"content_type": "image/png", "content": content}
        kept = administrator.call("PUT", f"{path}/images/{_IMAGE}", body=body, allowed=(_NO_BUCKET,))
        if kept.status != _NO_BUCKET:
            outcome.count("images", made=True)
    else:
        outcome.count("images", made=False)
    if product.stock:
        stock = administrator.call("GET", f"{path}/stock", query={"limit": 1})
        received = not administrator.read(f"GET {path}/stock", stock, STOCKED).movements
        if received:
            administrator.call("POST", f"{path}/stock", body={"change": product.stock, "reason": _OPENING})
        outcome.count("stock receipts", made=received)


class _Questions:
    """The slugs of the existing FAQ entries, fetched once, on first use."""

    def __init__(self, administrator: ShopClient) -> None:
        self._administrator = administrator
        self._slugs: set[str] | None = None

    def add(self, question: FaqEntry, outcome: SeedingCounts) -> None:
        if self._slugs is None:
            self._slugs = {item.slug for item in _items(self._administrator, "/api/questions", SLUGS)}
        missing = question.slug not in self._slugs
        if missing:
            self._administrator.call("POST", "/api/questions", body=asdict(question))
        outcome.count("questions", made=missing)


def _template(administrator: ShopClient, template: Template, outcome: SeedingCounts) -> None:
    path = f"/api/newsletters/templates/{template.name}"
    missing = administrator.call("GET", path, allowed=(_NOT_FOUND,)).status == _NOT_FOUND
    if missing:
        administrator.call(
            "PUT", path, body={"subject": template.subject, "html": template.html, "text": template.text}
        )
    outcome.count("templates", made=missing)


def _site(administrator: ShopClient, site: Website, outcome: SeedingCounts) -> None:
    path = f"/api/websites/{site.code}"
    missing = administrator.call("GET", path, allowed=(_NOT_FOUND,)).status == _NOT_FOUND
    if missing:
        administrator.call(
            "PUT",
            path,
            body={
                "name": site.name,
                "locale": site.locale,
                "currency": "EUR",
                "hosts": [site.host],
                "settings": dict(site.settings),
            },
        )
    outcome.count("sites", made=missing)


def _customer(gateway: ShopClient, administrator_password: str, customer: Customer, outcome: SeedingCounts) -> None:
    """Register the customer through the public API and add their addresses.

    Skip customers who changed their password.
    """
    password = password_of(administrator_password, customer.email)
    registered = gateway.call(
        "POST",
        "/api/auth/register",
        body={"email": customer.email, "password": password, "name": customer.name},
        allowed=(_CONFLICT,),
    )
    outcome.count("customers", made=registered.status != _CONFLICT)
    signed_in = gateway.signed_in(customer.email, password)
    if signed_in is None:
        outcome.changed_passwords.append(customer.email)
        return
    outcome.customers.append({"email": customer.email, "password": password})
    if not customer.addresses:
        return
    there = {item.address.line1 for item in _items(signed_in, "/api/addresses", ADDRESSES)}
    for address in customer.addresses:
        if address.line1 not in there:
            signed_in.call("POST", "/api/addresses", body=_postal(customer, address))
        outcome.count("addresses", made=address.line1 not in there)


def _postal(customer: Customer, address: PostalAddress) -> dict[str, str]:
    return {"recipient": customer.name, **asdict(address)}


def _items(shopkeeper: ShopClient, path: str, expected: Expected[Page[Item]]) -> Iterator[Item]:
    """Every item of a list, page by page."""
    query: dict[str, str | int] = {"limit": _PAGE}
    while True:
        page = shopkeeper.read(f"GET {path}", shopkeeper.call("GET", path, query=query), expected)
        yield from page.items
        if not page.next:
            return
        query["after"] = page.next
