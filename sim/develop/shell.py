"""Runs a server's client, or a shell, in a workload's pod with this terminal attached."""

from __future__ import annotations

import secrets
import shlex
import subprocess
import sys
from collections.abc import Sequence

from sim.cluster.resources import name_of, namespace_of
from sim.develop.stack import ManifestStack
from sim.errors import BadInput, Unreachable
from sim.servers.discovered.developing import as_administrator, developing_of
from sim.stacks.saved import restarts
from sim.stacks.saved.restarts import RestartPhase
from sim.topology.plan.resolver import server_called

# kubectl cannot pass variables, and arguments show in the process list. So they wait in the pod's memory.
_SAVE = 'umask 077 && printf %s "$SIM_EXPORTS" > "$0"'
_LOAD = '. "$0" && rm -f "$0" && exec "$@"'


def run_shell(
    stack: ManifestStack,
    name: str,
    program: Sequence[str],
    arguments: Sequence[str],
    *,
    container: str,
    administrator: bool,
) -> int:
    """Returns the exit code. A ``program`` runs in place of the client, with its variables."""
    spec = server_called(name, stack.plan)
    server = stack.workloads.main_server(stack.workload_called(name), container)
    target = stack.data.primary(server) if server and name != spec.name else spec.name
    engine = stack.engine_for(target, container)
    if (now := engine.state(target).state) != "running":
        raise Unreachable(f"{target} cannot run a command: its container is {now}.", next_step=f"sim logs {target}")
    command: Sequence[str] = program or ("sh",)
    if server and (developing := developing_of(server.store)) and developing.terminal:
        account = as_administrator(server.credentials) if administrator else server.credentials
        client, variables = developing.terminal(server.port, account)
        file = f"/dev/shm/sim-{secrets.token_hex(8)}"  # noqa: S108 - the pod's own
        exports = "".join(f"export {variable}={shlex.quote(text)}\n" for variable, text in variables.items())
        engine.execute(target, ("sh", "-c", _SAVE, file), {"SIM_EXPORTS": exports})
        command = ("sh", "-c", _LOAD, file, *(program or client))
    elif administrator:
        raise BadInput(f"{spec.name} has no separate administrator account.", next_step="omit --administrator")
    if (
        server
        and (restart := restarts.load(stack.id))
        and restart.phase not in {RestartPhase.FROZEN, RestartPhase.RELEASING}
    ):
        # No fence holds back a client inside the pod, and what it writes now could be undone.
        raise Unreachable(f"{restart.begun_by} is restarting {target}.", next_step="wait for it, or sim status")
    pod = stack.engine.pods.of(target)
    streams = "-it" if sys.stdin.isatty() and sys.stdout.isatty() else "-i"
    place = ("-n", namespace_of(pod), name_of(pod), "-c", container or spec.facts["container"])
    kubectl = stack.running.kubectl_command("exec", streams, *place, "--", *command, *arguments)
    # Over WebSockets kubectl sometimes gets output before it expects any, discards it, and prints an error.
    environment = stack.running.kubectl_environment() | {"KUBECTL_REMOTE_COMMAND_WEBSOCKETS": "false"}
    return subprocess.run(kubectl, env=environment, check=False).returncode
