"""``sim env``: prints the variables that connect a program on this machine to a stack."""

from __future__ import annotations

import json
import shlex
from collections.abc import Callable, Mapping

import click

from sim.cli import options
from sim.errors import BadInput, RigError, Unreachable
from sim.support.gated_output import unredacted


def _dotenv(variables: Mapping[str, str]) -> str:
    """Single quotes keep a value unchanged in the .env parsers of Docker, Python's dotenv and PHP."""
    return "\n".join(f"{name}={_quote(value)}" for name, value in variables.items())


def _quote(value: str) -> str:
    if "'" in value:
        return json.dumps(value, ensure_ascii=False)
    plain = value.replace("_", "").replace("-", "").replace(".", "").replace(":", "").replace("/", "").isalnum()
    return value if plain or not value else f"'{value}'"


def _shell(variables: Mapping[str, str]) -> str:
    """A pod's variable may have a name that no shell takes."""
    return "\n".join(
        f"export {name}={shlex.quote(value)}" if name.isidentifier() else f"# no shell variable: {name!a}"
        for name, value in variables.items()
    )


def _json(variables: Mapping[str, str]) -> str:
    return json.dumps(variables, indent=2)


_FORMATS: Mapping[str, Callable[[Mapping[str, str]], str]] = {"dotenv": _dotenv, "shell": _shell, "json": _json}


@click.command()
@click.argument("name", metavar="[NAME]", required=False)
@options.stack_option
@options.container_option
@click.option(
    "--format",
    "output_format",
    type=click.Choice(tuple(_FORMATS)),
    default="dotenv",
    show_default=True,
    help="KEY=value lines for a .env file, export lines for eval, or one JSON document.",
)
def env(*, name: str | None, stack: str | None, container: str, output_format: str) -> None:
    """Print the environment variables that connect a local application to a stack.

    \b
    sim env orders                the variables and accounts of orders-service
    sim env orders-service-mysql  one server
    sim env                       all servers, with admin accounts
    eval "$(sim env orders --format shell)"
    """  # noqa: D301 - the control character makes click keep the line breaks below it
    from sim.stacks.inventory import meant_manifests  # noqa: PLC0415 - slow to load

    manifests_stack = meant_manifests(stack)
    if container and not (name and manifests_stack):
        raise BadInput(
            "--container is for a workload of your own manifests.", next_step="sim env NAME --container CONTAINER"
        )
    variables = _of_manifests(manifests_stack, name, container) if manifests_stack else _of_documented(stack, name)
    with unredacted():
        click.echo(_FORMATS[output_format](variables))


def _of_manifests(stack_id: str, name: str | None, container: str) -> Mapping[str, str]:
    from sim.develop.opening import open_manifests  # noqa: PLC0415

    stack = open_manifests(stack_id)
    local = stack.variables()
    variables = local.of_all() if name is None else local.of(stack.workload_called(name), container)
    if name is None:
        variables = {each.variable: each.url for each in stack.public_hosts()} | variables
    for warning in dict.fromkeys(local.warnings):
        click.echo(f"warning: {warning}", err=True)
    return variables


def _of_documented(stack: str | None, name: str | None) -> Mapping[str, str]:
    from sim.documented.servers.planning.connections import server_variables, service_variables, stack_variables  # noqa: PLC0415 - not for --help
    from sim.engine.connection import connect  # noqa: PLC0415
    from sim.stacks.inventory import published_ports, resolve_stack_id  # noqa: PLC0415
    from sim.stacks.saved import state  # noqa: PLC0415
    from sim.topology.plan.resolver import server_called  # noqa: PLC0415

    client = connect()
    saved = state.load(resolve_stack_id(stack))
    try:
        ports = published_ports(client, saved.id)
    except OSError as error:
        raise RigError("The engine does not answer.", evidence=str(error)[:500], next_step="sim doctor") from error

    def published(server: str, port: int) -> int:
        pod = saved.plan.server(server).pod
        if pod not in ports:
            raise Unreachable(
                f"{server} has no published ports.",
                evidence="its pod does not run",
                next_step=f"sim up --stack {saved.id}",
            )
        return ports[pod][port]

    if name is None:
        return stack_variables(saved.plan, published, saved.secrets)
    server = server_called(name, saved.plan)
    if server.kind == "service" or not server.keeps_contract:
        return service_variables(saved.plan, server, published, saved.secrets)
    return server_variables(server, published, saved.secrets)
