"""Data of simulated shoppers: accounts, products, and client addresses."""

from __future__ import annotations

import random
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any
from urllib.parse import quote

from sim.documented.load.arrivals import Visit


@dataclass(frozen=True, slots=True)
class Customer:
    """A logged-in account. ``address_id`` is its delivery address."""

    email: str
    password: str = field(repr=False)
    token: str = field(repr=False)
    address_id: str = ""


@dataclass(frozen=True, slots=True)
class Catalogue:
    """The catalogue's contents: SKUs, category slugs, and search words with results."""

    skus: tuple[str, ...]
    categories: tuple[str, ...]
    words: tuple[str, ...]


@dataclass(frozen=True, slots=True)
class People:
    """``storage`` maps hosts of signed URLs (``host:port``) to addresses that are reachable from here."""

    goods: Catalogue
    customers: tuple[Customer, ...]
    storage: Mapping[str, str] = field(default_factory=dict)

    def memory(self, visit: Visit, rng: random.Random, mark: str) -> dict[str, Any]:
        """The values that a shopper knows at the start of a visit."""
        goods = self.goods
        known: dict[str, Any] = {
            "mark": f"load-{mark}-{visit.number}",
            "sku": popular(goods.skus, rng),
            "other_sku": popular(goods.skus, rng),
            "category": rng.choice(goods.categories or ("none",)),
            "word": quote(rng.choice(goods.words or ("none",)), safe=""),
        }
        if visit.customer >= 0:
            customer = self.customers[visit.customer % len(self.customers)]
            known |= {"email": customer.email, "password": customer.password, "address_id": customer.address_id}
        return known

    @classmethod
    def nobody(cls) -> People:
        return cls(Catalogue((), (), ()), ())

    def share(self, number: int, of: int) -> People:
        """One worker's part, so that no two workers use the same account."""
        return People(self.goods, self.customers[number::of], self.storage)

    def document(self) -> dict[str, Any]:
        return {
            "goods": {"skus": self.goods.skus, "categories": self.goods.categories, "words": self.goods.words},
            "customers": [[c.email, c.password, c.token, c.address_id] for c in self.customers],
            "storage": dict(self.storage),
        }

    @classmethod
    def of(cls, document: Mapping[str, Any]) -> People:
        goods = document["goods"]
        return cls(
            Catalogue(tuple(goods["skus"]), tuple(goods["categories"]), tuple(goods["words"])),
            tuple(Customer(*entry) for entry in document["customers"]),
            dict(document["storage"]),
        )


def popular(choices: Sequence[str], rng: random.Random) -> str:
    """A random choice by Zipf's law: the second best seller sells about half as much as the best."""
    if not choices:
        return "none"
    rank = int((len(choices) + 1) ** rng.random())
    return choices[min(rank, len(choices)) - 1]


def client_address(visit: int, offset: int) -> str:
    """A client address for a shopper, from the range for benchmarks (RFC 2544), which no real host uses."""
    host = (visit * 7919 + offset * 104_729) % (2**17 - 2) + 1
    return f"198.{18 + (host >> 16)}.{host >> 8 & 255}.{host & 255}"
