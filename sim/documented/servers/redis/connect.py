"""The clients of one Redis server."""

from __future__ import annotations

from sim.documented.servers.connector import Connector
from sim.documented.servers.live import Live
from sim.documented.servers.log_agent.configuration import STREAM
from sim.documented.servers.log_agent.plan import KIND as LOG_AGENT
from sim.documented.servers.redis.access import RedisAccess
from sim.documented.servers.redis.data import CachePart
from sim.documented.servers.redis.rotation import RedisRotator
from sim.documented.servers.redis.settings import RedisSettings
from sim.servers.discovered.usage import IdSearch, SearchResult
from sim.servers.redis.client import RedisServer
from sim.servers.redis.discovered.search import search_keys
from sim.topology.plan.model import ServerSpec


def client(stack: Connector, server: ServerSpec) -> RedisServer:
    return RedisServer(
        server.name,
        stack.port(server, "redis"),
        password=stack.secret(server, "password_secret"),
        kept_prefix=STREAM if stack.plan.of_kind(LOG_AGENT) else "",
    )


def access(stack: Connector, server: ServerSpec) -> RedisAccess:
    return RedisAccess(server.name, stack.port(server, "redis"), password=stack.secret(server, "password_secret"))


def settings(stack: Connector, server: ServerSpec) -> RedisSettings:
    return RedisSettings(access(stack, server).administer)


def search(stack: Connector, server: ServerSpec, ids: IdSearch) -> SearchResult:
    return search_keys(stack.login(server, "redis", None, stack.secret(server, "password_secret")), ids)


LIVE = Live(client=client, access=access, settings=settings, data=CachePart, search=search, rotator=RedisRotator)
