"""Caches basket contents in Redis, under keys that identify exactly these contents.

The key contains the basket's version and the time of its last change, both read from the database on each request. A
cached copy is therefore never outdated: a change leads to a new key, and a late write to the old key is never read.
Redis saves reading and encoding the lines, but cannot replace a database that is down. Nothing has to be deleted when
Redis is down, or when it returns with old data.
"""

from __future__ import annotations

from contextlib import suppress
from datetime import datetime
from typing import Final

import msgspec

from sim.services.baskets.contents import State
from sim.services.contract.shop import Basket
from sim.services.framework.service import Cache, CacheGone

_LIFE_S: Final = 3600


def find(cache: Cache, basket_id: str, version: int, changed_at: datetime) -> bytes | None:
    """The basket as JSON; None when Redis has no copy or is down."""
    with suppress(CacheGone):
        return cache.get(_name(basket_id, version, changed_at))
    return None


def keep(cache: Cache, state: State) -> bytes:
    """The basket as JSON, also stored in Redis. Call it after the commit."""
    basket: Basket = state.basket
    body = msgspec.json.encode(basket)
    if state.changed_at is not None:
        with suppress(CacheGone):
            cache.set(_name(basket.basket_id, basket.version, state.changed_at), body, _LIFE_S)
    return body


def _name(basket_id: str, version: int, changed_at: datetime) -> str:
    return f"basket:{basket_id}:{version}:{changed_at:%Y%m%dT%H%M%S.%f}"
