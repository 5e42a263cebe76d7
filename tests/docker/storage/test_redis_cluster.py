"""The Redis cluster on real servers: a node is replaced, and the services' cache client outlasts a master."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import closing
from random import Random

import pytest

from sim.documented.backends.preparing import StackOptions, prepare
from sim.documented.containers.lifecycle import start_stack
from sim.documented.containers.stack import DocumentedStack
from sim.documented.servers.planning.connections import server_variables
from sim.documented.servers.redis_cluster.plan import KIND
from sim.documented.topology.plan.access import cache_users
from sim.engine.connection import connect
from sim.scenarios import SCENARIOS
from sim.services.framework import settings
from sim.services.framework.cache import RedisCache
from sim.services.framework.service import CacheGone
from sim.support.waiting import poll
from sim.topology.load import load_topology, read_topology_file
from sim.verdict import Status
from tests.docker.deadlines import DEADLINE_S
from tests.docker.platform.order_controls_helpers import played
from tests.docker.services.framework_stores_helpers import quiet, watched
from tests.docker.stacks.restarts_helpers import Silent

_KEYS = tuple(f"key-{number}" for number in range(30))


@pytest.fixture(scope="module")
def stack(tmp_path_factory: pytest.TempPathFactory) -> Iterator[DocumentedStack]:
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("XDG_STATE_HOME", str(tmp_path_factory.mktemp("state")))
        client, options = connect(), StackOptions(only=(KIND,))
        with start_stack(client, prepare(client, read_topology_file(None), options, print), Silent()) as started:
            yield started


def test_replica_takes_over_and_an_empty_node_gets_the_shard_back(stack: DocumentedStack) -> None:
    result = played(stack, SCENARIOS["recovery/redis-node-replaced"], seed=1)
    assert result.verdict is Status.PASS, (result.reason, result.evidence)


def _service_s_cache(stack: DocumentedStack) -> RedisCache:
    """With a service's own user, and the nodes as ``sim env`` prints them."""
    user = cache_users(load_topology())[0]
    variables = server_variables(
        stack.plan.of_kind(KIND)[0], lambda node, port: stack.engine.endpoints(node)[port].port, stack.secrets
    )
    variables |= {"REDIS_HOST": "unused", "REDIS_PORT": "6379", "REDIS_PREFIX": user.prefix}
    variables |= {"REDIS_USERNAME": user.name, "REDIS_PASSWORD": stack.secrets[user.password_secret]}
    found = settings._cache(settings.Reader(variables))
    return RedisCache(found, connections=4, log=quiet, random=Random(1))  # noqa: S311 - repeatable


def test_services_cache_uses_every_shard_before_and_after_a_master_is_killed(
    stack: DocumentedStack, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("sim.services.framework.cache._TIMEOUT_S", DEADLINE_S)
    cluster = stack.servers.client(stack.plan.of_kind(KIND)[0].name)

    def every_command_works() -> bool:
        for key in _KEYS:
            cache.set(key, key, 600)
        assert [cache.get(key) for key in _KEYS] == [key.encode() for key in _KEYS]
        assert not cache.add(_KEYS[0], "again", 600)
        cache.delete(*_KEYS)
        return not any(map(cache.get, _KEYS))

    with closing(_service_s_cache(stack)) as cache, watched(cache.dependency):
        assert poll(every_command_works, stack.clock, deadline_s=DEADLINE_S, retry=CacheGone)
        master = cluster.shards()[0].master
        stack.control.kill(master)
        try:
            assert poll(every_command_works, stack.clock, deadline_s=DEADLINE_S, retry=CacheGone)
        finally:
            stack.control.start(master)
