"""The state of every server of a saved stack, for ``sim status``.

The rows are those of :meth:`sim.stacks.live_stack.LiveStack.rows`, from the same probes. But opening a stack
also imports all that creates, resets and removes pods, which takes longer than probing them.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from functools import partial

import docker
from docker.errors import DockerException

from sim.documented.servers.kind import ExecReadiness
from sim.documented.servers.kinds import KINDS
from sim.documented.servers.readiness import ready_probe
from sim.engine import labels
from sim.engine.connection import engine_message, no_answer
from sim.errors import Unreachable
from sim.servers.endpoint import Endpoint, Exec, Probe
from sim.stacks.inventory import published_ports, server_states
from sim.stacks.rows import PROBED_AT_ONCE, server_row
from sim.stacks.saved.state import StackState
from sim.stacks.server_rows import ServerRow
from sim.topology.plan.model import LOOPBACK, ServerSpec


def probed_rows(client: docker.DockerClient, saved: StackState) -> tuple[ServerRow, ...]:
    """Probes all servers at once, and returns their rows in the plan's order.

    Raises RigError when the engine does not answer.
    """
    servers = saved.plan.servers
    states = server_states(client, saved.id, saved.plan)
    try:
        ports = published_ports(client, saved.id)
    except OSError as error:
        raise no_answer(error) from error
    ready_s = {span.server: span.ready_s for span in saved.spans}
    execute = partial(_execute, client, saved.id)

    with ThreadPoolExecutor(PROBED_AT_ONCE) as pool:
        rows = {}
        # A command in a container is the slowest probe. Started first, it runs while the others import their drivers.
        for server in sorted(servers, key=_is_probed_by_command, reverse=True):
            state = states[server.name]
            if state == "running" and server.pod not in ports:
                state = "unreachable"  # its pause container has exited, so it runs on without a network
            endpoints = partial(_endpoints, server, ports)
            probe = _probe(server, endpoints, saved.secrets, execute)
            rows[server.name] = pool.submit(server_row, server, state, endpoints, probe, ready_s.get(server.name))
    return tuple(rows[server.name].result() for server in servers)


def _is_probed_by_command(server: ServerSpec) -> bool:
    if server.program and server.program.readiness:
        return bool(server.program.readiness.command)
    return isinstance(KINDS[server.kind].readiness, ExecReadiness)


def _probe(
    server: ServerSpec,
    endpoints: Callable[[], Mapping[int, Endpoint]],
    secrets: Mapping[str, str],
    execute: Exec,
) -> Probe:
    return ready_probe(server, lambda port: endpoints()[server.port(port).number], secrets, execute)


def _endpoints(server: ServerSpec, ports: Mapping[str, Mapping[int, int]]) -> Mapping[int, Endpoint]:
    if server.pod not in ports:
        raise Unreachable(f"{server.name} has no published ports.", evidence="its pod does not run")
    return {number: Endpoint(LOOPBACK, port) for number, port in ports[server.pod].items()}


def _execute(
    client: docker.DockerClient, stack_id: str, server: str, argv: Sequence[str], environment: Mapping[str, str]
) -> tuple[int, str]:
    try:
        container = client.containers.get(labels.container_name(stack_id, server))
        result = container.exec_run(list(argv), environment=dict(environment))
    except (DockerException, OSError) as error:
        raise Unreachable(f"{server} cannot run a command now.", evidence=engine_message(error)) from error
    return int(result.exit_code), result.output.decode(errors="replace")
