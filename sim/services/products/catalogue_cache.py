"""The Redis cache of the catalogue, designed never to return data older than the last commit.

Just before its commit, a change marks what will become outdated: the product's key, and the generation that is part of
every list's key. The mark is an empty value that lives longer than a commit takes. A reader that finds it uses the
database and does not write to the cache. A reader that queried the database before the mark was set cannot overwrite
it, because copies are only added where there is no value. So no copy outlives the commit that contradicts it. If a
change cannot reach Redis, outdated copies remain until they expire soon after.
"""

from __future__ import annotations

import hashlib
from collections.abc import Callable, Iterable
from contextlib import suppress
from typing import Final
from uuid import uuid4

from sim.services.framework.service import Cache, CacheGone

COPY_LIFE_S: Final = 60
"""The longest an outdated copy can be returned when Redis could not be marked."""
_MARK_LIFE_S: Final = 10
_GENERATION_LIFE_S: Final = 3600
_GENERATION: Final = "generation"
_MARK: Final = b""


def product(cache: Cache, sku: str, load: Callable[[], bytes]) -> bytes:
    """The product as JSON, from Redis or from ``load``."""
    key = f"product:{sku}"
    try:
        found = cache.get(key)
    except CacheGone:
        return load()
    if found:
        return found
    body = load()
    if found is None:
        with suppress(CacheGone):
            cache.add(key, body, COPY_LIFE_S)
    return body


def listing(cache: Cache, question: bytes, load: Callable[[], bytes]) -> bytes:
    """A list query's answer as JSON, from Redis or from ``load``."""
    try:
        generation = cache.get(_GENERATION)
        if generation is None:
            cache.add(_GENERATION, uuid4().hex, _GENERATION_LIFE_S)
            generation = cache.get(_GENERATION)
        if not generation:
            return load()
        key = f"list:{generation.decode()}:{hashlib.sha256(question).hexdigest()}"
        found = cache.get(key)
    except CacheGone:
        return load()
    if found:
        return found
    body = load()
    with suppress(CacheGone):
        cache.set(key, body, COPY_LIFE_S)
    return body


def outdate(cache: Cache, skus: Iterable[str], *, lists: bool) -> None:
    """Mark these products as about to change; with ``lists``, all lists too. Call it just before the commit."""
    with suppress(CacheGone):
        for sku in skus:
            cache.set(f"product:{sku}", _MARK, _MARK_LIFE_S)
        if lists:
            cache.set(_GENERATION, _MARK, _MARK_LIFE_S)
