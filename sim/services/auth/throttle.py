"""Limits password guessing: a few failed logins per minute and account, counted in Redis.

Each failure sets one of a fixed number of keys with SET NX, and each key expires by itself: the window slides, and
counting needs no transaction. Attempts in progress are not counted, so the limit can be exceeded by at most the number
of busy handlers. Without Redis there is no limit, because logins matter more.
"""

from __future__ import annotations

import hashlib
import math
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass
from typing import Final

from sim.services.contract.problem import Problem
from sim.services.framework.service import Cache, CacheGone

FAILURES: Final = 5
WINDOW_S: Final = 60


def wait_s(expiries_s: Sequence[float], now_s: float) -> int | None:
    """Whole seconds to wait, given the expiry time of each recorded failure; None while more attempts are allowed."""
    standing = [expiry for expiry in expiries_s if expiry > now_s]
    if len(standing) < FAILURES:
        return None
    return max(1, math.ceil(min(standing) - now_s))


@dataclass(frozen=True, slots=True)
class Throttle:
    """The failed logins of one account. Unknown accounts are counted in the same way."""

    cache: Cache
    email: str

    @property
    def keys(self) -> tuple[str, ...]:
        digest = hashlib.sha256(self.email.encode()).hexdigest()
        return tuple(f"login-failure:{digest}:{number}" for number in range(FAILURES))

    def check(self, now_s: float) -> None:
        """Raises Problem 429 after too many failures."""
        expiries_s: list[float] = []
        with suppress(CacheGone):
            for key in self.keys:
                value = self.cache.get(key)
                if value is None:
                    return
                expiries_s.append(float(value))
        wait = wait_s(expiries_s, now_s)
        if wait is not None:
            raise Problem(429, "Too many failed attempts to sign in. Wait, then try again.", retry_after_s=wait)

    def failed(self, now_s: float) -> None:
        with suppress(CacheGone):
            for key in self.keys:
                if self.cache.add(key, str(now_s + WINDOW_S), WINDOW_S):
                    return

    def forget(self) -> None:
        with suppress(CacheGone):
            self.cache.delete(*self.keys)
