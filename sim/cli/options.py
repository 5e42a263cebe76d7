"""Options that several commands share."""

from __future__ import annotations

import os
import re
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import Any, TypeVar

import click

from sim.engine.images import server_versions
from sim.errors import BadInput
from sim.support.hints import for_stack
from sim.support.settings.project import STACK_VARIABLE, default_stack, find_project

Command = TypeVar("Command", bound=Callable[..., Any])
BACKEND_NAMES = ("containers", "kubernetes")
_NAMED_STACK = "sim.stack"
_WARN_THEMSELVES = frozenset({"reset", "status"})
_STACK_NAME = re.compile(r"[a-z0-9][a-z0-9-]{0,30}")


class RenamedOption(click.Option):
    """An option whose help shows only its first name. The others are those of earlier releases."""

    def get_help_record(self, ctx: click.Context) -> tuple[str, str] | None:
        record = super().get_help_record(ctx)
        return record and (f"{self.opts[0]} {self.metavar}", record[1])


def topology_option(command: Command) -> Command:
    return click.option(
        "--topology",
        "topology_path",
        type=click.Path(path_type=Path),
        default=lambda: find_project().topology,
        metavar="FILE",
        help="The topology file. Default: the project's (sim.toml), or the documented one.",
    )(command)


def names_topology() -> bool:
    """Whether ``--topology`` is on the command line. The project's topology contradicts no other option."""
    source = click.get_current_context().get_parameter_source("topology_path")
    return source is click.core.ParameterSource.COMMANDLINE


def environment_option(command: Command) -> Command:
    return click.option(
        "--env",
        "environment",
        default="",
        metavar="NAME",
        show_default="development, or the topology's first",
        help="The environment in the topology; it sets namespace, replicas, limits and storage.",
    )(command)


def limits_option(command: Command) -> Command:
    return click.option(
        "--limits",
        type=click.Choice(("component", "environment", "none")),
        default="component",
        show_default=True,
        help="Which resource limits to apply. component: each component's documented limits (services get the "
        "environment's memory limit). environment: the environment's limits on every pod.",
    )(command)


def server_versions_option(command: Command) -> Command:
    def choose(_context: click.Context, _option: click.Parameter, value: str | None) -> None:
        if value:
            os.environ[server_versions.VARIABLE] = value

    return click.option(
        "--server-versions",
        type=click.Choice(server_versions.CHOICES),
        expose_value=False,
        callback=choose,
        help="MySQL 8.0 and RabbitMQ 3.12 as documented, or the newer MySQL 9 and RabbitMQ 4, to test an upgrade."
        f"  [default: ${server_versions.VARIABLE}, else documented]",
    )(command)


def image_option(command: Command) -> Command:
    return click.option(
        "--image",
        "images",
        multiple=True,
        metavar="NAME=REF",
        help="Run a service's real image (auth-service=registry/auth:1.2) in place of its stand-in; repeatable.",
    )(command)


def policies_option(command: Command) -> Command:
    given = click.option(
        "--policies",
        type=click.Path(path_type=Path),
        metavar="DIR",
        help="Enforce the NetworkPolicy manifests in DIR instead of the documented policies; kustomizations are built.",
    )
    off = click.option("--no-policies", is_flag=True, help="Enforce no NetworkPolicy: every pod reaches every other.")
    return given(off(command))


class _BackendChoice(click.Choice):  # type: ignore[type-arg]  # generic only since click 8.2
    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> Any:
        if value not in self.choices and _STACK_NAME.fullmatch(value):
            raise BadInput(
                f"--on takes {' or '.join(self.choices)}, not {value!r}.",
                next_step=f"--stack {value}, if that is a stack's name",
            )
        return super().convert(value, param, ctx)


def on_option(command: Command) -> Command:
    return click.option(
        "--on",
        type=_BackendChoice(BACKEND_NAMES),
        default="containers",
        show_default=True,
        help="Plain containers, or the rendered overlay on a Kubernetes cluster that sim starts (sim cluster).",
    )(command)


def named_images(given: Sequence[str]) -> Mapping[str, str]:
    """Parses ``("auth-service=registry/auth:1.2",)`` → images by name.

    Raises BadInput for anything else, or a name twice.
    """
    found: dict[str, str] = {}
    for pair in given:
        name, _, reference = pair.partition("=")
        if not name.strip() or not reference.strip():
            raise BadInput(f"{pair!r} gives no service an image.", next_step="--image auth-service=registry/auth:1.2")
        if name in found:
            raise BadInput(f"{name} is given two images.", next_step="omit one of them")
        found[name] = reference
    return found


def stack_option(command: Command) -> Command:
    return click.option(
        "--stack",
        metavar="NAME",
        callback=note_stack,
        help=f"Which stack. Default: {STACK_VARIABLE}, the project's (sim.toml), or the only one.",
    )(command)


def container_option(command: Command) -> Command:
    return click.option(
        "-c",
        "--container",
        default="",
        metavar="NAME",
        help="Which container of your own pod. Default: that of kubectl's annotation, or else the application's.",
    )(command)


def note_stack(context: click.Context, _option: click.Parameter, stack: str | None) -> str | None:
    """Keeps the named stack for :func:`hint`."""
    context.meta[_NAMED_STACK] = stack
    if not context.resilient_parsing:
        mind_borrowed_stacks(stack, warns=context.command.name not in _WARN_THEMSELVES)
    return stack


def mind_borrowed_stacks(stack: str | None, *, warns: bool) -> None:
    from sim.stacks.saved import cluster_state, state  # noqa: PLC0415 - slow to load

    if state.borrowed() or any(map(cluster_state.has_manifests, cluster_state.remembered())):
        from sim.cli.stack import borrowed  # noqa: PLC0415

        borrowed.await_test_run(stack)
        if warns:
            borrowed.warn_of_unreturned_data()


def hint(text: str) -> str:
    """Returns ``text`` with the ``--stack`` of this command in each command that it suggests."""
    context = click.get_current_context(silent=True)
    return for_stack(text, context.meta.get(_NAMED_STACK) if context else None)


def new_stack_option(command: Command) -> Command:
    return click.option(
        "--stack",
        "name",
        default=default_stack,
        metavar="NAME",
        help=f"Name the stack; several can be up at once. Default: {STACK_VARIABLE}, or the project's (sim.toml).",
    )(command)


def check_stack_name(name: str) -> None:
    """Rejects a name that containers and folders cannot have; an empty one stands for a random id. Raises BadInput."""
    if name and not _STACK_NAME.fullmatch(name):
        raise BadInput(
            f"{name!r} is not a valid stack name.", next_step="lower-case letters, digits and dashes, at most 31"
        )


def port_option(command: Command) -> Command:
    return click.option(
        "--port",
        "ports",
        multiple=True,
        metavar="NAME[:PORTNAME]=N",
        help="Publish a server on port N of 127.0.0.1 (gateway=8080), instead of a random one; repeatable.",
    )(command)


def duration_s(_context: click.Context, parameter: click.Parameter, value: str | None) -> float | None:
    from sim.support.quantities import parse_duration_s  # noqa: PLC0415 - not for --help

    return quantity(parameter, value, parse_duration_s)


def quantity(parameter: click.Parameter, value: str | None, parse: Callable[[object], float | int]) -> float | None:
    if value is None:
        return None
    try:
        return float(parse(value))
    except ValueError as error:
        command = click.get_current_context().command_path.partition(" ")[2]
        raise BadInput(f"{parameter.opts[0]} {value}: {error}.", next_step=f"sim {command} --help") from error


def json_option(command: Command) -> Command:
    return click.option("--json", "as_json", is_flag=True, help="Print one JSON document.")(command)


def split_names(*given: str) -> tuple[str, ...]:
    """Splits ``auth,orders`` → ``("auth", "orders")``; the values of a repeated option add up.

    Raises BadInput for commas alone, which would select everything.
    """
    text = ",".join(filter(None, given))
    names = tuple(name.strip() for name in text.split(",") if name.strip())
    if text.strip() and not names:
        raise BadInput(f"{text!r} names nothing.", next_step="comma-separated names, such as auth,orders")
    return names
