"""Generates a shop from a seed. Pure: asking for more products keeps the earlier ones and appends new ones."""

from __future__ import annotations

import unicodedata
from random import Random
from typing import Final

from sim.documented.seeding.pages import QUESTIONS, SITES, TEMPLATES
from sim.documented.seeding.pictures import picture
from sim.documented.seeding.shop import Category, Customer, Product, Shop
from sim.documented.seeding.words import CategoryWords, Words, vocabulary

MOST_PRODUCTS: Final = 2000
_CUSTOMERS: Final = 5
_TAG_ALPHABET: Final = "23456789BCDFGHJKMNPQRTVWXYZ"
_PRICE_ENDINGS_CENTS: Final = (0, 50, 90, 95)


def generate(seed: int, products: int) -> Shop:
    """Generate a shop with ``products`` products, taken from each category in turn so that even a few cover several."""
    tag = "".join(_random(seed, "tag").choices(_TAG_ALPHABET, k=4))
    words = vocabulary()
    shelves = words.shelves
    names: set[str] = set()
    return Shop(
        seed=seed,
        categories=tuple(Category(category_words.slug, category_words.name) for category_words in shelves),
        products=tuple(
            _product(
                _random(seed, f"product {index}"), words, shelves[index % len(shelves)], f"{tag}-{index:04d}", names
            )
            for index in range(products)
        ),
        questions=QUESTIONS,
        templates=TEMPLATES,
        sites=SITES,
        customers=_customers(_random(seed, "customers"), words),
    )


def _random(seed: int, purpose: str) -> Random:
    """A separate random generator per purpose, so that more items of one kind do not change the others."""
    return Random(f"{seed}: {purpose}")  # noqa: S311 - sample data, not a secret


def _product(random: Random, words: Words, category_words: CategoryWords, number: str, names: set[str]) -> Product:
    thing = random.choice(category_words.things)
    material = random.choice(thing.materials)
    name = f"{random.choice(words.styles)} {thing.noun}"
    if name in names:
        name = f"{name}, {material}"
    if name in names:
        name = f"{name} {number}"
    names.add(name)
    quality = random.choice(words.qualities)
    article = "an" if thing.noun[0] in "aeiou" else "a"
    least, most = thing.euros
    return Product(
        sku=f"{category_words.prefix}-{number}",
        name=name,
        description=f"{quality}: {article} {thing.noun} in {material}. {random.choice(category_words.uses)}",
        category=category_words.slug,
        unit_price_cents=random.randint(least, most) * 100 - 100 + random.choice(_PRICE_ENDINGS_CENTS),
        stock=_stock(random),
        image=picture(random, category_words.hue),
    )


def _stock(random: Random) -> int:
    """Most products have plenty of stock, some have little, and about 5 % are sold out."""
    kind = random.random()
    if kind < 0.05:
        return 0
    return random.randint(1, 5) if kind < 0.2 else random.randint(20, 250)


def _customers(random: Random, words: Words) -> tuple[Customer, ...]:
    firsts = random.sample(words.first_names, _CUSTOMERS)
    lasts = random.sample(words.last_names, _CUSTOMERS)
    return tuple(
        Customer(
            name=f"{first} {last}",
            email=f"{_ascii(first)}.{_ascii(last)}@example.com",
            addresses=tuple(random.sample(words.addresses, random.randint(1, 2))),
        )
        for first, last in zip(firsts, lasts, strict=True)
    )


def _ascii(name: str) -> str:
    """``Le Gall`` → ``le-gall``, ``Inès`` → ``ines``: a name in the form used in an email address."""
    plain = unicodedata.normalize("NFKD", name).encode("ascii", "ignore").decode()
    return plain.lower().replace(" ", "-")
