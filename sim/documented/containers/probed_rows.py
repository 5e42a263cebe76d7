"""The state of every server of a saved stack, for ``sim status``.

The rows are those of :meth:`sim.documented.containers.stack.DocumentedStack.rows`, from the same probes. That class
also imports all that creates, resets and removes pods, which takes longer than probing them.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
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
from sim.servers.endpoint import Endpoint
from sim.stacks.inventory import published_ports, server_states
from sim.stacks.rows import PROBED_AT_ONCE, server_row
from sim.stacks.saved.state import StackState
from sim.stacks.server_rows import ServerRow
from sim.topology.plan.model import LOOPBACK, ServerSpec


def probed_rows(client: docker.DockerClient, saved: StackState) -> tuple[ServerRow, ...]:
    """In the plan's order. Raises RigError when the engine does not answer."""
    states = server_states(client, saved.id, saved.plan)
    try:
        ports = published_ports(client, saved.id)
    except OSError as error:
        raise no_answer(error) from error
    ready_s = {span.server: span.ready_s for span in saved.spans}

    def row(server: ServerSpec) -> ServerRow:
        endpoints = partial(_endpoints, server, ports)
        probe = ready_probe(
            server,
            lambda port: endpoints()[server.port(port).number],
            saved.secrets,
            partial(_execute, client, saved.id),
        )
        # A server whose pause container has exited runs on, without a network.
        state = "unreachable" if states[server.name] == "running" and server.pod not in ports else states[server.name]
        return server_row(server, state, endpoints, probe, ready_s.get(server.name))

    # A command in a container is the slowest probe. Started first, it runs while the other probes import their drivers.
    ordered = sorted(saved.plan.servers, key=lambda server: not isinstance(KINDS[server.kind].readiness, ExecReadiness))
    with ThreadPoolExecutor(PROBED_AT_ONCE) as pool:
        rows = {found.name: found for found in pool.map(row, ordered)}
    return tuple(rows[server.name] for server in saved.plan.servers)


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
