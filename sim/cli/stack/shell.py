"""``sim shell``: opens a server's client or a shell in its pod, logged in with the right account."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING

import click

from sim.cli import options
from sim.errors import BadInput

if TYPE_CHECKING:
    from sim.topology.plan.model import ServerSpec


def client_command(
    server: ServerSpec, secrets: Mapping[str, str], *, administrator: bool
) -> tuple[tuple[str, ...], dict[str, str]]:
    """The command line and environment of the client for this kind of server."""
    from sim.documented.servers.kinds import KINDS  # noqa: PLC0415

    terminal = KINDS[server.kind].terminal
    if terminal:
        return terminal(server, secrets, administrator)
    if administrator:
        raise BadInput(f"{server.name} has no separate administrator account.", next_step="omit --administrator")
    return ("sh",), {}


def split_container(words: tuple[str, ...]) -> tuple[str, tuple[str, ...]]:
    """Returns the value of a leading ``--container``, which kubectl takes after the name, and the other words."""
    option, has_value, value = "".join(words[:1]).partition("=")
    if option != "--container":
        return "", words
    if has_value:
        return value, words[1:]
    if not words[1:]:
        raise BadInput("--container needs a name.", next_step="sim shell NAME --container CONTAINER")
    return words[1], words[2:]


def split_command(words: tuple[str, ...]) -> tuple[tuple[str, ...], tuple[str, ...]]:
    """Returns the program that follows ``--``, if any, and the arguments. An option is still the client's."""
    if words[:1] == ("--",) and words[1:] and not words[1].startswith("-"):
        return words[1:2], words[2:]
    return (), words


@click.command(context_settings={"ignore_unknown_options": True, "allow_interspersed_args": False})
@options.stack_option
@options.container_option
@click.option("--administrator", is_flag=True, help="Log in to a database as its superuser.")
@click.argument("name", metavar="NAME")
@click.argument("arguments", nargs=-1, metavar="[ARGUMENT]…", type=click.UNPROCESSED)
@click.pass_context
def shell(
    context: click.Context,
    *,
    stack: str | None,
    container: str,
    administrator: bool,
    name: str,
    arguments: tuple[str, ...],
) -> None:
    """Open mysql, psql, mongosh, redis-cli or a shell in a pod, logged in; ARGUMENTs go to that program.

    \b
    sim shell orders-service-mysql -e 'SHOW TABLES'
    sim shell redis INFO server
    sim shell orders                        a shell in the service's pod
    sim shell orders -- python -V           a command in that pod
    sim shell orders-service-mysql < dump.sql

    The exit code is the program's own.
    """  # noqa: D301 - the control character makes click keep the line breaks below it
    from sim.develop.opening import runs_manifests  # noqa: PLC0415 - drivers are imported only when needed
    from sim.engine.connection import connect  # noqa: PLC0415
    from sim.engine.container.terminal import attach_terminal  # noqa: PLC0415
    from sim.engine.labels import container_name  # noqa: PLC0415
    from sim.stacks.saved import exercise  # noqa: PLC0415
    from sim.testing.any_stack import open_meant  # noqa: PLC0415 - drivers are imported only when needed
    from sim.topology.plan.resolver import server_called  # noqa: PLC0415 - drivers are imported only when needed

    named_later, arguments = split_container(arguments)
    container = named_later or container
    program, arguments = split_command(arguments)
    client = connect()
    found = open_meant(stack)
    exercise.note_command(found.id, f"sim shell {name}", (*program, *arguments))
    if runs_manifests(found):
        from sim.develop.shell import run_shell  # noqa: PLC0415

        context.exit(run_shell(found, name, program, arguments, container=container, administrator=administrator))
    server = server_called(name, found.plan)
    found.engine_for(server.name, container)  # it rejects any
    command, environment = client_command(server, found.secrets, administrator=administrator)
    words = (*(program or command), *arguments)
    context.exit(attach_terminal(client, container_name(found.id, server.name), words, environment))
