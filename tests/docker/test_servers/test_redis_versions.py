"""Denials are recognised on every minor version that ``redis:7-alpine`` has meant, and access still is."""

from __future__ import annotations

from collections.abc import Iterator

import docker
import pytest
from sim.scenarios.isolation.checks.access import RESP, Access
from sim.scenarios.isolation.checks.cache import commands_without_keys_problem

from sim.documented.servers.readiness import ready_probe
from sim.documented.servers.redis.access import RedisAccess
from sim.documented.topology.plan.access import cache_commands
from sim.engine.images.ensure import ensure_images
from sim.engine.images.lock import LOCK_FILE, parse_lock
from sim.servers.redis.permission_probes import ON_ALL, ON_KEYS, CacheAttempt
from sim.topology.resolved_image import ResolvedImage
from tests.docker.deadlines import DEADLINE_S
from tests.docker.test_servers.conftest import container, server_spec

_PASSWORD = "cache-pw"
_AS_7_2 = {
    "series: [7, 4]": "series: [7, 2]",
    "7.4.7-h35e630c_0": "7.2.11-h26f9b46_0",
    "c49d1f8c19a5f045bf7526825429fd94c520e2081c1246734301aeb2006aa6b6": (
        "b3c7deed195bd314ae452ba917863039351946188284667556ecdd102e2cf704"
    ),
}


def _image(engine: docker.DockerClient, series: str) -> ResolvedImage:
    text = LOCK_FILE.read_text()
    for locked, other in _AS_7_2.items() if series == "7.2" else ():
        text = text.replace(locked, other)
    lock, named = parse_lock(text, "test lock"), {"redis": f"redis:{series}"}
    image = ensure_images(["redis"], say=print, client=engine, lock=lock, named=named, offline=True)["redis"]
    assert image.version.startswith(f"{series}.")
    return image


@pytest.fixture(scope="module", params=["7.0", "7.2", "7.4"])
def access(engine: docker.DockerClient, request: pytest.FixtureRequest) -> Iterator[RedisAccess]:
    """``cart`` has a service's permissions, ``open`` has all."""
    image = _image(engine, request.param)
    command = ("redis-server", "--requirepass", _PASSWORD, "--rename-command", "LOLWUT", "")
    with container(engine, "redis", command, image=image) as running:
        spec = server_spec("redis", password_secret="P")
        running.wait_ready(ready_probe(spec, lambda _port: running.endpoint(6379), {"P": _PASSWORD}), DEADLINE_S)
        found = RedisAccess("redis", lambda: running.endpoint(6379), password=_PASSWORD)
        found.set_user("cart", "on", f">{_PASSWORD}", "~cart:*", "resetchannels", *cache_commands(image.version_tuple))
        found.set_user("open", "on", f">{_PASSWORD}", "~*", "allchannels", "+@all")
        yield found


def _tried(access: RedisAccess, user: str, key: str, *attempts: CacheAttempt) -> dict[str, Access]:
    answers = access.attempts(user, _PASSWORD, [attempt.on(key) for attempt in attempts])
    return {attempt.name: RESP.access(answer.code) for attempt, answer in zip(attempts, answers, strict=True)}


def test_a_service_is_refused_all_but_its_own_keys(access: RedisAccess) -> None:
    assert set(_tried(access, "cart", "cart:1", *ON_KEYS).values()) == {Access.LET_IN}
    assert set(_tried(access, "cart", "other:1", *ON_KEYS, *ON_ALL).values()) == {Access.REFUSED}
    assert commands_without_keys_problem({"cart": access.commands_without_keys("cart")}, ["cart"]) == ""


def test_a_user_with_every_permission_is_seen_to_get_in(access: RedisAccess) -> None:
    """DEBUG is off for everybody unless the server enables it."""
    tried = _tried(access, "open", "other:1", *ON_KEYS, *ON_ALL)
    assert {name: found for name, found in tried.items() if found is not Access.LET_IN} == {"debug": Access.REFUSED}


def test_an_unknown_error_of_a_script_proves_nothing(access: RedisAccess) -> None:
    failing = CacheAttempt("fail", ("EVAL", "return redis.error_reply('ERR worded anew')", "0"))
    assert _tried(access, "cart", "", failing) == {"fail": Access.UNCLEAR}


def test_a_command_that_was_renamed_away_is_not_access(access: RedisAccess) -> None:
    assert _tried(access, "open", "", CacheAttempt("draw", ("LOLWUT",))) == {"draw": Access.REFUSED}
