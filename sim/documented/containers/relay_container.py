"""Replaces the containers of a service with relays to a program on this machine."""

from __future__ import annotations

import secrets
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager
from functools import partial

from docker.errors import DockerException
from requests.exceptions import RequestException

from sim.documented.containers.pod.pod_containers import PodContainers
from sim.documented.containers.stack import pod_settings
from sim.engine import labels
from sim.engine.connection import engine_message
from sim.errors import RigError
from sim.stacks.development.local_service import relay_command, replaced
from sim.stacks.development.tunnels import open_tunnels
from sim.stacks.live_stack import LiveStack
from sim.stacks.undo import UndoStep
from sim.topology.plan.model import ServerSpec


@contextmanager
def in_place_of(stack: LiveStack, servers: Sequence[ServerSpec], port: int) -> Iterator[None]:
    """In the block, clients of these documented services reach ``port`` of this machine."""
    token = secrets.token_hex(16)
    with ExitStack() as undo:
        for server in servers:
            inside = server.port("http").number
            steps = (
                UndoStep("network", server.name, relay_command("end", token, inside)),
                UndoStep("start", server.name),
            )
            undo.enter_context(replaced(stack, [server.name], steps, partial(stack.engine.stop, server.name)))
            _start_relay(stack, server, relay_command("serve", token, inside))
            undo.enter_context(open_tunnels(partial(stack.engine.endpoint, server.name, "http"), token, {inside: port}))
        yield


def _start_relay(stack: LiveStack, server: ServerSpec, command: tuple[str, ...]) -> None:
    """Start the relay in a container of the tools image that shares the pod's network; removed when the relay ends."""
    api, image = stack.engine.client.api, stack.plan.tools_image
    if image is None:
        raise RigError("This stack has no tools image: an earlier sim started it.", next_step="sim down, then sim up")
    options = api.create_host_config(
        network_mode=f"container:{labels.pause_name(stack.id, server.name)}", cap_drop=["ALL"], auto_remove=True
    )
    stack_labels = PodContainers(stack.engine.client, pod_settings(stack.saved)).stack_labels(server)
    try:
        api.start(api.create_container(image.reference, list(command), host_config=options, labels=stack_labels)["Id"])
    except (DockerException, RequestException) as error:
        raise RigError(
            f"The relay that replaces {server.name} could not be started.", evidence=engine_message(error)
        ) from error
