"""The clients of the RabbitMQ cluster that a node belongs to."""

from __future__ import annotations

from sim.documented.servers.connector import Connector
from sim.documented.servers.live import Live
from sim.documented.servers.rabbitmq.access import RabbitAccess
from sim.documented.servers.rabbitmq.client import RabbitCluster
from sim.documented.servers.rabbitmq.data import BrokerPart
from sim.documented.servers.rabbitmq.forming import wait_for_cluster
from sim.documented.servers.rabbitmq.settings import RabbitSettings
from sim.servers.rabbitmq.administration.rotation import RabbitRotator
from sim.servers.rabbitmq.messaging.amqp import AmqpLogin
from sim.topology.plan.model import ServerSpec


def client(stack: Connector, server: ServerSpec) -> RabbitCluster:
    facts = server.facts
    return RabbitCluster(
        _nodes(stack),
        stack.endpoint,
        application=AmqpLogin(facts["user"], stack.secret(server, "password_secret"), facts["vhost"]),
        administrator=_administrator(stack, server),
        execute=stack.execute,
        clock=stack.clock,
    )


def access(stack: Connector, server: ServerSpec) -> RabbitAccess:
    return RabbitAccess(_nodes(stack), stack.endpoint, _administrator(stack, server))


def settings(stack: Connector, server: ServerSpec) -> RabbitSettings:
    return RabbitSettings(_nodes(stack), stack.execute, client(stack, server).set_net_tick)


def _nodes(stack: Connector) -> tuple[str, ...]:
    return tuple(node.name for node in stack.plan.of_kind("rabbitmq"))


def _administrator(stack: Connector, server: ServerSpec) -> tuple[str, str]:
    return server.facts["admin_user"], stack.secret(server, "admin_password_secret")


LIVE = Live(
    client=client,
    keeps_client=True,
    access=access,
    settings=settings,
    wait_for_cluster=wait_for_cluster,
    data=BrokerPart,
    rotator=RabbitRotator,
)
