"""Starts the load balancer that gives this machine one address for all RabbitMQ nodes, as their Service would.

It is a container on the pod network, but no pod: no fault reaches it, and NetworkPolicies take it for the node.
"""

from __future__ import annotations

from collections.abc import Mapping
from functools import partial
from pathlib import Path

import docker
from docker.errors import DockerException

from sim.clock import Clock
from sim.documented.containers.stack_network import balancer_address
from sim.documented.servers.planning.fixed_ports import fixed_ports
from sim.documented.servers.rabbitmq.balanced import BALANCED_PORTS, balancer_ports, with_balancer
from sim.documented.servers.readiness import HTTP_HELLO, greeting, is_http
from sim.engine import labels
from sim.engine.connection import engine_message
from sim.engine.container.local_container import DockerContainer, container_of
from sim.engine.container.ulimits import ulimits
from sim.engine.network.host_ports import HostPorts
from sim.errors import RigError
from sim.servers.endpoint import Endpoint
from sim.stacks.saved.state import owner_labels
from sim.support.waiting import wait_until
from sim.topology.plan.model import LOOPBACK, FileSpec, Plan

_PACKAGE = Path(__file__).parents[2]
_PROGRAM = "documented/containers/balancer_program.py"
_SOURCES = (_PROGRAM, "stacks/development/pod_relay.py")
_SOURCE_FOLDER = "/srv/sim"
_READY_S = 60.0


def start_balancer(client: docker.DockerClient, stack_id: str, plan: Plan) -> Plan:
    """Start it if the plan has several nodes; returns the plan with its ports. It takes the first node's fixed ones."""
    nodes = plan.of_kind("rabbitmq")
    if len(nodes) <= 1 or plan.tools_image is None:
        return plan
    ports = [nodes[0].port(name) for name in BALANCED_PORTS]
    define = partial(_container, client, stack_id, plan, plan.tools_image.reference)
    wanted = {port.number: port.host_port for port in ports}
    try:
        published = HostPorts(client, fixed_ports(plan).values()).publish(define, wanted)
    except DockerException as error:
        raise RigError(
            "RabbitMQ's load balancer could not be started.", evidence=engine_message(error), next_step="sim doctor"
        ) from error
    return with_balancer(plan, {port.name: published[port.number] for port in ports})


def wait_for_balancer(stack_id: str, plan: Plan, clock: Clock) -> None:
    """Wait until a node answers through the load balancer, if the stack has one."""
    if ports := balancer_ports(plan):
        wait_until(
            partial(greeting, Endpoint(LOOPBACK, ports["management"]), HTTP_HELLO, is_http),
            "RabbitMQ answers through its load balancer",
            clock,
            deadline_s=_READY_S,
            next_step=f"docker logs {labels.balancer_name(stack_id)}",
        )


def _container(
    client: docker.DockerClient, stack_id: str, plan: Plan, image: str, port_labels: Mapping[str, str]
) -> DockerContainer:
    nodes = plan.of_kind("rabbitmq")
    files = [FileSpec(f"{_SOURCE_FOLDER}/{name}", (_PACKAGE / name).read_text()) for name in _SOURCES]
    ports = [str(nodes[0].port(name).number) for name in BALANCED_PORTS]
    addresses = [node.address for node in nodes]
    network = labels.network_name(stack_id)
    own_labels = owner_labels(stack_id) | {labels.ROLE: labels.ROLE_BALANCER}
    container = container_of(client, image, files, name=labels.balancer_name(stack_id))
    container.with_command(["python3", f"{_SOURCE_FOLDER}/{_PROGRAM}", plan.subnet, *ports, *addresses])
    return container.with_kwargs(
        labels={**own_labels, **port_labels, labels.FIRST_NODE: nodes[0].name},
        network=network,
        networking_config={network: client.api.create_endpoint_config(ipv4_address=balancer_address(plan))},
        dns=[LOOPBACK],
        user="65534:65534",
        cap_drop=["ALL"],
        security_opt=["no-new-privileges"],
        ulimits=ulimits(client),
    )
