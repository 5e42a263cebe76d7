"""The client of the logs that were collected."""

from __future__ import annotations

from sim.documented.servers.connector import Connector
from sim.documented.servers.live import Live
from sim.documented.servers.log_agent.client import CollectedLogs
from sim.documented.servers.log_agent.configuration import STREAM
from sim.servers.redis.client import RedisServer
from sim.topology.plan.model import ServerSpec


def client(stack: Connector, server: ServerSpec) -> CollectedLogs:
    (cache,) = stack.plan.of_kind("redis")
    password = stack.secret(server, "password_secret")
    streams = RedisServer(cache.name, stack.port(cache, "redis"), password=password).streams(STREAM)
    apps = dict.fromkeys(one.app for one in stack.plan.servers if one.name != server.name)
    return CollectedLogs(server.name, streams, tuple(apps), int(server.facts["most_bytes"]), stack.stream)


LIVE = Live(client=client)
