"""Section 8: Redis, its password, its persistence, and the features that services use."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import AbstractContextManager
from functools import partial
from typing import Any

from sim.checks import operations as ops
from sim.documented.checks import tables
from sim.documented.checks.facts import (
    Fact,
    accepted,
    ask,
    equals,
    every,
    observe_state,
    refused,
    running,
    setting,
    until,
)
from sim.scenario import Scenario, ScenarioContext
from sim.servers.protocol import CacheServer
from sim.topology.names import cache_of

_SECTION = "8"
_TTL_S = 1
_LONG_TTL_S = 600
_EXPIRY_DEADLINE_S = 5.0


def _scenario(name: str, claim: str, run: Callable[[ScenarioContext], None], judge: Callable[..., Any]) -> Scenario:
    return Scenario(f"conformance/cache-{name}", claim, _SECTION, ("redis",), run, judge)


def _key(context: ScenarioContext) -> str:
    return f"sim:probe:{context.rng.getrandbits(48):012x}"


def _deleting(context: ScenarioContext, key: str) -> AbstractContextManager[None]:
    return context.undoing(f"the Redis key {key} is deleted", partial(context.servers.cache().delete, key))


def _password(context: ScenarioContext) -> str:
    return context.servers.secret(context.plan.of_kind("redis")[0].facts["password_secret"])


def _own_login(context: ScenarioContext, cache: CacheServer) -> None:
    ask(context, ops.LOGIN, cache.name, lambda: cache.authenticate(_password(context)))


_LOGIN_ACCEPTED = Fact(ops.LOGIN, _SECTION, lambda e: tables.on_cache(e, None), accepted, "the password is accepted")


def _answer(context: ScenarioContext) -> None:
    cache = context.servers.cache()
    observe_state(context, cache.name)
    _own_login(context, cache)


def _no_password(context: ScenarioContext) -> None:
    cache = context.servers.cache()
    _own_login(context, cache)
    ask(context, ops.LOGIN_WITHOUT, cache.name, lambda: cache.authenticate(None))


def _wrong_password(context: ScenarioContext) -> None:
    cache = context.servers.cache()
    _own_login(context, cache)
    guess = f"wrong-{context.rng.getrandbits(64):016x}"
    ask(context, ops.LOGIN_WRONG, cache.name, lambda: cache.authenticate(guess))


def _version(context: ScenarioContext) -> None:
    cache = context.servers.cache()
    ask(context, ops.VERSION, cache.name, cache.version)


def _config(*names: str) -> Callable[[ScenarioContext], None]:
    def run(context: ScenarioContext) -> None:
        cache = context.servers.cache()
        ask(context, ops.CONFIG, cache.name, lambda: cache.config(*names))

    return run


def _persistence_problem(observed: Any, _documented: Any) -> str:
    kept = observed.get("appendonly") == "yes" or observed.get("save", "").strip()
    return "" if kept else "neither an append-only file nor snapshots: the documented data volume would stay empty"


def _expiry(context: ScenarioContext) -> None:
    cache = context.servers.cache()
    key = _key(context)

    def expired() -> dict[str, Any]:
        with _deleting(context, key):
            # Read back under a long limit: on a busy machine the short one can be over before the first read.
            cache.set(key, "session", expires_s=_LONG_TTL_S)
            first, left_s = cache.get(key), cache.time_to_live_s(key)
            cache.set(key, "session", expires_s=_TTL_S)
            last = until(context, lambda: cache.get(key), lambda value: value is None, _EXPIRY_DEADLINE_S)
            return {"stored": first == "session", "had_limit": left_s >= 0, "gone": last is None}

    ask(context, ops.EXPIRE, cache.name, expired)


def _all_true(observed: Any, _documented: Any) -> str:
    return "; ".join(f"{name.replace('_', ' ')}: no, documented yes" for name, value in observed.items() if not value)


def _state(context: ScenarioContext) -> None:
    cache = context.servers.cache()
    key = _key(context)

    def kept() -> dict[str, Any]:
        with _deleting(context, key):
            cache.set(key, "first")
            cache.set(key, "second")
            last, no_limit = cache.get(key), cache.time_to_live_s(key) == -1
            cache.delete(key)
            return {
                "last_write_read": last == "second",
                "kept_until_deleted": no_limit,
                "deleted": cache.get(key) is None,
            }

    ask(context, ops.STATE, cache.name, kept)


def _stream(context: ScenarioContext) -> None:
    cache = context.servers.cache()
    entry = {"service": "orders", "level": "info"}
    ask(context, ops.STREAM, cache.name, lambda: cache.stream_round_trip(_key(context), entry) == entry)


SCENARIOS = (
    _scenario(
        "answer",
        "Redis runs and answers PING from a client that has its password.",
        _answer,
        every(running(_SECTION, lambda e: tables.on_cache(e, "running")), _LOGIN_ACCEPTED),
    ),
    _scenario(
        "password-required",
        "Redis refuses commands from a client without a password.",
        _no_password,
        every(
            _LOGIN_ACCEPTED,
            Fact(
                ops.LOGIN_WITHOUT,
                _SECTION,
                lambda e: tables.on_cache(e, ("NOAUTH",)),
                refused,
                "a client without a password is refused (NOAUTH)",
            ),
        ),
    ),
    _scenario(
        "wrong-password",
        "Redis refuses a wrong password and accepts the right one.",
        _wrong_password,
        every(
            _LOGIN_ACCEPTED,
            Fact(
                ops.LOGIN_WRONG,
                _SECTION,
                lambda e: tables.on_cache(e, ("WRONGPASS",)),
                refused,
                "a wrong password is refused (WRONGPASS)",
            ),
        ),
    ),
    _scenario(
        "version",
        "The cache runs Redis of the documented version.",
        _version,
        Fact(
            ops.VERSION,
            _SECTION,
            lambda e: tables.on_cache(e, e.images["redis"]) if "redis" in e.images else {},
            tables.release_line,
            "the documented version runs",
            excused=lambda e, _observed, _documented: tables.not_the_documented_image(e, "redis"),
        ),
    ),
    _scenario(
        "persistence",
        "Redis persists its data to disk (append-only file or snapshots), so that its data volume is used.",
        _config("appendonly", "save"),
        Fact(ops.CONFIG, _SECTION, lambda e: tables.on_cache(e, None), _persistence_problem, "writes are kept on disk"),
    ),
    _scenario(
        "data-directory",
        "Redis keeps its files under the mount path of the documented volume.",
        _config("dir"),
        Fact(
            ops.CONFIG,
            _SECTION,
            lambda e: tables.on_cache(e, cache_of(e.topology).data_path),
            setting("dir"),
            "the documented path",
        ),
    ),
    _scenario(
        "port",
        "Redis listens on the documented port.",
        _config("port"),
        Fact(
            ops.CONFIG,
            _SECTION,
            lambda e: tables.on_cache(e, cache_of(e.topology).port),
            setting("port"),
            "the documented port",
        ),
    ),
    _scenario(
        "expiry",
        "A key expires at the end of its time to live, as sessions require.",
        _expiry,
        Fact(ops.EXPIRE, _SECTION, lambda e: tables.on_cache(e, None), _all_true, "a key expired on time"),
    ),
    _scenario(
        "state",
        "Basket and order state is read back as last written, until it is deleted.",
        _state,
        Fact(ops.STATE, _SECTION, lambda e: tables.on_cache(e, None), _all_true, "state was read back as last written"),
    ),
    _scenario(
        "log-stream",
        "A log line appended to a stream is read back from it, as log aggregation does.",
        _stream,
        Fact(
            ops.STREAM,
            _SECTION,
            lambda e: tables.on_cache(e, True),  # noqa: FBT003 - the documented value is a truth
            equals("a stream's entry read back"),
            "a stream's entry was read back",
        ),
    ),
)
