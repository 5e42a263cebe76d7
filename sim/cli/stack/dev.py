"""``sim dev``: runs a service from its source on this machine, in the place of its pods."""

from __future__ import annotations

from contextlib import ExitStack
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING

import click

from sim.cli import options
from sim.cli.terminal.consent import require_consent, yes_option
from sim.cli.terminal.spinner import say
from sim.errors import BadInput, RigError

# ruff: noqa: PLC0415 - drivers are imported only when needed
if TYPE_CHECKING:
    from collections.abc import Sequence

    from sim.stacks.development.local_service import LocalProgramSettings
    from sim.stacks.live_stack import LiveStack
    from sim.topology.plan.model import ServerSpec


@click.command()
@click.argument("service")
@click.option("--command", required=True, metavar="COMMAND", help="The shell command that starts your service.")
@click.option(
    "--watch",
    type=click.Path(exists=True, file_okay=False, path_type=Path),
    metavar="DIR",
    help="Restart it when a file in DIR changes.",
)
@click.option(
    "--port",
    type=click.IntRange(1, 65535),
    metavar="N",
    help="The port it listens on. Default: a free port, your pod's if possible, passed as HTTP_PORT and PORT.",
)
@options.stack_option
@yes_option
@click.pass_context
def dev(
    context: click.Context,
    *,
    service: str,
    command: str,
    watch: Path | None,
    port: int | None,
    stack: str | None,
    yes: bool,
) -> None:
    """Run SERVICE from your own source on this machine, instead of its pods, until Ctrl-C.

    It gets the service's variables, and requests to the service's name reach it. Its output is also in sim logs and
    on the dashboard. On your own manifests, copies of its mounted files are below $SIM_FILES. On the documented
    platform, requests of the gateway come through the service's queue, as compose/CONTRACT.md says.

    \b
    sim dev orders --command 'uvicorn orders:app --port $PORT' --watch src
    sim dev worker --command './worker -c $SIM_FILES/etc/app/config.yaml'
    """  # noqa: D301 - the control character makes click keep the line breaks below it
    from sim.stacks.development.local_output import copied_to, output_file
    from sim.stacks.development.local_program import LISTENS_WITHIN_S, LocalProgram, source_watcher
    from sim.stacks.development.local_service import reserved
    from sim.stacks.saved.active_faults import is_replaced
    from sim.testing.any_stack import open_meant

    found = open_meant(stack)
    pods = _replaceable_pods(found, service)
    name, log = pods[0].app, output_file(found.id, pods[0].name)
    with ExitStack() as undo:
        undo.enter_context(reserved(found, pods))
        output = undo.enter_context(copied_to(log, 1)), undo.enter_context(copied_to(log, 2))
        place = _prepare_place(found, pods, port, undo, yes=yes)
        program = undo.enter_context(LocalProgram(command, place.variables, place.port, output))
        watcher = undo.enter_context(source_watcher(watch)) if watch else None  # what follows takes seconds
        if not program.wait_listening():
            what = f"The command does not listen on 127.0.0.1:{place.port} after {LISTENS_WITHIN_S:g} s."
            step = "let it listen on $HTTP_PORT, or name its port: --port N"
            if found.is_documented:
                raise BadInput(what, next_step=step)
            say(f"warning: {what} Unless it is at a breakpoint, {step}")
        undo.enter_context(place.take_over())
        address = f" on 127.0.0.1:{place.port}" if place.port else ""
        say(f"{name} is your application{address}; Ctrl-C restores its pods")
        undo.callback(say, f"restoring the pods of {name}")
        exit_code = program.supervise(watcher, say, partial(is_replaced, found.id, pods[0].name))
    if exit_code is None:
        raise RigError(
            f"Another command, such as sim up or sim reset, has restored {name}, so your application was stopped.",
            next_step="the same sim dev again",
        )
    context.exit(exit_code)


def _replaceable_pods(stack: LiveStack, service: str) -> Sequence[ServerSpec]:
    """Raises BadInput."""
    from sim.develop.opening import runs_manifests
    from sim.topology.plan.resolver import pods_called, server_called

    server = server_called(service, stack.plan_with_jobs)
    if runs_manifests(stack):
        from sim.develop.local_process import require_replaceable

        require_replaceable(stack, server.app)
        return [pod for pod in stack.plan.servers if pod.app == server.app]
    if server.kind != "service":
        raise BadInput(f"{server.name} is not a service.", next_step="sim dev orders --command …")
    if "http" not in {port.name for port in server.ports}:
        raise BadInput(
            f"{server.app} has no HTTP port to take over.", next_step=f"sim env {service}, for its variables"
        )
    return pods_called([service], stack.plan)


def _prepare_place(
    stack: LiveStack, pods: Sequence[ServerSpec], port: int | None, undo: ExitStack, *, yes: bool
) -> LocalProgramSettings:
    from sim.develop.opening import data_at_risk, runs_manifests
    from sim.documented.containers.relay_container import in_place_of
    from sim.documented.servers.planning.connections import service_variables
    from sim.stacks.development.local_service import LocalProgramSettings, free_port

    if runs_manifests(stack):
        from sim.develop.local_process import place_of

        require_consent("Replacing the pods", data_at_risk(stack, "rollout", [pods[0].name]), yes=yes)
        return undo.enter_context(place_of(stack, pods, port, say))

    def published(server: str, number: int) -> int:
        return stack.engine.endpoints(server)[number].port

    listens = port or free_port()
    ports = {"HTTP_PORT": str(listens), "PORT": str(listens), "METRICS_PORT": str(free_port())}
    variables = service_variables(stack.plan, pods[0], published, stack.secrets, ports)
    return LocalProgramSettings(variables, listens, partial(in_place_of, stack, pods, listens))
