"""``sim dev``: runs a service from its source on this machine, in its stand-in's place."""

from __future__ import annotations

import socket
from contextlib import ExitStack
from pathlib import Path

import click

from sim.cli import options
from sim.cli.terminal.spinner import say
from sim.errors import BadInput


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
    help="The port it listens on. Default: a free port, passed as HTTP_PORT and PORT.",
)
@options.stack_option
@click.pass_context
def dev(
    context: click.Context, *, service: str, command: str, watch: Path | None, port: int | None, stack: str | None
) -> None:
    """Run SERVICE from your own source on this machine, instead of its stand-in, until Ctrl-C.

    It gets the variables that sim env prints. Requests of the gateway come through the service's queue, as
    compose/CONTRACT.md says; HTTP requests to the service's name and port reach it, too. Its output is also in sim
    logs and on the dashboard.

    \b
    sim dev orders --command 'uvicorn orders:app --port $PORT' --watch src
    """  # noqa: D301 - the control character makes click keep the line breaks below it
    from sim.backends.containers.development.local_output import copied_to, output_file  # noqa: PLC0415
    from sim.backends.containers.development.local_program import LocalProgram, source_watcher  # noqa: PLC0415
    from sim.backends.containers.development.local_service import in_place_of  # noqa: PLC0415
    from sim.backends.containers.engine import connect  # noqa: PLC0415
    from sim.backends.containers.inventory import resolve_stack_id  # noqa: PLC0415
    from sim.backends.containers.stack import open_stack  # noqa: PLC0415
    from sim.servers.planning.connections import service_variables  # noqa: PLC0415 - drivers only when needed
    from sim.topology.plan.resolver import pods_called, server_called  # noqa: PLC0415

    found = open_stack(connect(), resolve_stack_id(stack))
    pods = pods_called([service], found.plan)
    if server_called(service, found.plan).kind != "service":
        raise BadInput(f"{pods[0].name} is not a service.", next_step="sim dev orders --command …")
    if "http" not in {port.name for port in pods[0].ports}:
        raise BadInput(
            f"{pods[0].app} has no HTTP port to take over.", next_step=f"sim env {service}, for its variables"
        )

    def published(server: str, number: int) -> int:
        return found.engine.endpoints(server)[number].port

    listens = port or _free_port()
    ports = {"HTTP_PORT": str(listens), "PORT": str(listens), "METRICS_PORT": str(_free_port())}
    variables = service_variables(found.plan, pods[0], published, found.secrets, ports)
    log = output_file(found.id, pods[0].name)
    with (
        copied_to(log, 1) as stdout,
        copied_to(log, 2) as stderr,
        LocalProgram(command, variables, listens, (stdout, stderr)) as program,
        ExitStack() as replaced,
    ):
        program.wait_listening()
        watcher = replaced.enter_context(source_watcher(watch)) if watch else None  # what follows takes seconds
        for pod in pods:
            replaced.enter_context(in_place_of(found, pod, listens))
        say(f"{pods[0].app} is your application on 127.0.0.1:{listens}; Ctrl-C restores the stand-in")
        replaced.callback(say, f"restarting the stand-in of {pods[0].app}")
        context.exit(program.supervise(watcher, say))


def _free_port() -> int:
    with socket.create_server(("127.0.0.1", 0)) as one:
        return int(one.getsockname()[1])
