"""Labels and names of everything sim creates. Only what carries ``sim.stack`` is ever removed."""

import socket
from collections.abc import Mapping

STACK = "sim.stack"
SERVER = "sim.server"
ROLE = "sim.role"
KIND = "sim.kind"
# The folder with the owner's lock. Stacks of other users or other state folders are not treated as orphans.
STATE = "sim.state"
# The host name of the machine with that folder. Several may share an engine.
MACHINE = "sim.machine"
# The host ports of a container. The engine's list leaves them out while it is stopped.
PORTS = "sim.ports"
# The server whose fixed ports a load balancer publishes.
FIRST_NODE = "sim.first-node"

ROLE_PAUSE = "pause"
ROLE_SERVER = "server"
ROLE_MIGRATION = "migration"
ROLE_ON_DISK = "on-disk"
ROLE_BARE = "bare"
ROLE_BALANCER = "load-balancer"


def is_of_another_machine(found: Mapping[str, str]) -> bool:
    return found.get(MACHINE, socket.gethostname()) != socket.gethostname()


def container_name(stack_id: str, server: str) -> str:
    return f"sim-{stack_id}-{server}"


def pause_name(stack_id: str, server: str) -> str:
    """The container that owns the pod's network namespace, like Kubernetes' pause container."""
    return f"sim-{stack_id}-{server}-pause"


def balancer_name(stack_id: str) -> str:
    return f"sim-{stack_id}-rabbitmq.{ROLE_BALANCER}"


def volume_name(stack_id: str, server: str) -> str:
    return f"sim-{stack_id}-{server}-data"


def shared_volume_name(stack_id: str, pod: str) -> str:
    return f"sim-{stack_id}-{pod}-shared"


def network_name(stack_id: str) -> str:
    return f"sim-{stack_id}"


def bare_network_name(stack_id: str) -> str:
    return f"sim-{stack_id}-room"
