"""The readiness of a RabbitMQ node."""

from __future__ import annotations

from collections.abc import Mapping

from sim.documented.servers.readiness import HTTP_HELLO, greeting, is_http, staged
from sim.servers.endpoint import PortLookup, Probe
from sim.servers.rabbitmq.messaging.amqp import AmqpLogin, dial
from sim.topology.plan.model import ServerSpec

_TIMEOUT_S = 2.0


def login_probe(server: ServerSpec, endpoint: PortLookup, secrets: Mapping[str, str]) -> Probe:
    """Logs in to the application's vhost, which exists only after the definitions were imported.

    The management port opens a moment earlier, and is asked first: a node warns of each AMQP greeting without a login.
    """
    facts = server.facts
    login = AmqpLogin(facts["user"], secrets[facts["password_secret"]], facts["vhost"])
    return staged(
        lambda: greeting(endpoint("management"), HTTP_HELLO, is_http),
        lambda: dial(server.name, endpoint("amqp"), login, _TIMEOUT_S).close(),
    )


PROBE = login_probe
