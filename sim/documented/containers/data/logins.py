"""Logs in to a documented server as to one of a user's manifests, so that the clients in ``sim.servers`` serve both."""

from __future__ import annotations

from typing import NamedTuple
from urllib.parse import urlsplit

from sim.documented.containers.stack import DocumentedStack
from sim.documented.servers.planning.connections import server_variables
from sim.servers.discovered.container import Value
from sim.servers.discovered.login import Credentials, Login
from sim.servers.endpoint import Endpoint
from sim.topology.plan.model import LOOPBACK, ServerSpec


class _Variables(NamedTuple):
    """Which of those that ``sim env`` prints for a server hold its login."""

    url: str
    user: str
    password: str
    database: str = ""


STORE_KINDS = {
    "mysql": _Variables("DATABASE_URL", "DB_USERNAME", "DB_PASSWORD", "DB_DATABASE"),
    "rabbitmq": _Variables("RABBITMQ_URL", "RABBITMQ_USER", "RABBITMQ_PASSWORD", "RABBITMQ_VHOST"),
    "redis": _Variables("REDIS_URL", "REDIS_USERNAME", "REDIS_PASSWORD"),
    "object-store": _Variables("AWS_ENDPOINT_URL", "AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"),
}
"""The kinds that are keys of ``STORES`` too."""


def login_to(stack: DocumentedStack, server: ServerSpec) -> Login:
    """RabbitMQ's leads through the stack's load balancer, and so to a node that is ready."""
    names = STORE_KINDS[server.kind]
    values = server_variables(server, lambda name, port: stack.engine.endpoints(name)[port].port, stack.secrets)
    endpoint = Endpoint(LOOPBACK, urlsplit(values[names.url]).port or 0)
    database = Value(values[names.database]) if names.database else None
    account = Credentials(Value(values[names.user]), Value(values[names.password]), database)
    return Login(server.name, lambda: endpoint, account, stack.clock)
