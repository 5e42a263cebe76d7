"""The limit on failed logins per account."""

from __future__ import annotations

import pytest

from sim.services.auth.throttle import FAILURES, WINDOW_S, Throttle, wait_s
from sim.services.contract.problem import Problem
from sim.services.framework.service import CacheGone


class FakeRedis:
    """The Redis commands that the throttle uses, in memory, with a settable clock."""

    def __init__(self) -> None:
        self.now_s = 1000.0
        self.entries: dict[str, tuple[bytes, float]] = {}

    def get(self, key: str) -> bytes | None:
        value, expiry = self.entries.get(key, (b"", 0.0))
        return value if expiry > self.now_s else None

    def set(self, key: str, value: bytes | str, expires_s: int) -> None:
        self.entries[key] = (value.encode() if isinstance(value, str) else value, self.now_s + expires_s)

    def add(self, key: str, value: bytes | str, expires_s: int) -> bool:
        if self.get(key) is not None:
            return False
        self.set(key, value, expires_s)
        return True

    def delete(self, *keys: str) -> None:
        for key in keys:
            self.entries.pop(key, None)


class UnreachableRedis(FakeRedis):
    def get(self, key: str) -> bytes | None:
        raise CacheGone(key)

    def add(self, key: str, value: bytes | str, expires_s: int) -> bool:
        raise CacheGone(key, value, expires_s)

    def delete(self, *keys: str) -> None:
        raise CacheGone(*keys)


def throttle_after(redis: FakeRedis, email: str, times: int) -> Throttle:
    throttle = Throttle(redis, email)
    for _ in range(times):
        throttle.failed(redis.now_s)
    return throttle


def test_one_failure_less_than_the_limit_allows_login() -> None:
    redis = FakeRedis()
    throttle_after(redis, "ann@example.com", FAILURES - 1).check(redis.now_s)


def test_reaching_the_limit_refuses_login_with_429_and_retry_after() -> None:
    redis = FakeRedis()
    throttle = throttle_after(redis, "ann@example.com", FAILURES)
    with pytest.raises(Problem) as refusal:
        throttle.check(redis.now_s)
    assert refusal.value.status == 429
    assert refusal.value.retry_after_s == WINDOW_S


def test_failures_expire_one_by_one() -> None:
    """After the oldest has expired one more attempt is allowed, and if it fails the account is blocked again."""
    redis = FakeRedis()
    throttle = throttle_after(redis, "ann@example.com", 1)
    redis.now_s += 40
    throttle_after(redis, "ann@example.com", FAILURES - 1)
    with pytest.raises(Problem) as refusal:
        throttle.check(redis.now_s)
    assert refusal.value.retry_after_s == WINDOW_S - 40
    redis.now_s += WINDOW_S - 40
    throttle.check(redis.now_s)
    throttle.failed(redis.now_s)
    with pytest.raises(Problem):
        throttle.check(redis.now_s)


def test_failures_on_one_account_do_not_block_another() -> None:
    redis = FakeRedis()
    throttle_after(redis, "ann@example.com", FAILURES)
    Throttle(redis, "bob@example.com").check(redis.now_s)


def test_successful_login_resets_the_failure_count() -> None:
    redis = FakeRedis()
    throttle = throttle_after(redis, "ann@example.com", FAILURES - 1)
    throttle.forget()
    throttle_after(redis, "ann@example.com", FAILURES - 1).check(redis.now_s)


def test_login_is_not_limited_while_redis_is_unreachable() -> None:
    throttle = throttle_after(UnreachableRedis(), "ann@example.com", FAILURES + 1)
    throttle.check(1000.0)
    throttle.forget()


def test_redis_keys_do_not_contain_the_email_address() -> None:
    assert not any("ann" in key or "*" in key for key in Throttle(FakeRedis(), "ann*[x]@example.com").keys)


def test_expired_failures_are_ignored_even_if_redis_still_has_their_keys() -> None:
    assert wait_s([1000.0] * FAILURES, now_s=1000.0) is None
    assert wait_s([1000.2] * FAILURES, now_s=1000.0) == 1
