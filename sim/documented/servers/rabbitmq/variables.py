"""The address and administrator of a RabbitMQ node or of its load balancer, for a program on this machine."""

from __future__ import annotations

from collections.abc import Mapping

from sim.documented.servers.rabbitmq.balanced import balanced_ports
from sim.topology.plan.model import LOOPBACK, ServerSpec


def variables(server: ServerSpec, ports: Mapping[str, int], secrets: Mapping[str, str]) -> Mapping[str, str]:
    facts = server.facts
    ports = {**ports, **balanced_ports(server)}
    return {
        "RABBITMQ_HOSTS": LOOPBACK,
        "RABBITMQ_PORT": str(ports["amqp"]),
        "RABBITMQ_VHOST": facts["vhost"],
        "RABBITMQ_USER": facts["admin_user"],
        "RABBITMQ_PASSWORD": secrets[facts["admin_password_secret"]],
        "RABBITMQ_MANAGEMENT_URL": f"http://{LOOPBACK}:{ports['management']}",
    }
