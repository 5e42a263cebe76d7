"""The options with which ``sim verify`` and ``sim run`` work on a cluster of the user's."""

from __future__ import annotations

from collections.abc import Collection, Iterable
from typing import TYPE_CHECKING

import click
import yaml

from sim.cli.options import Command
from sim.cluster.shared.limits import RunLimits
from sim.errors import BadInput

if TYPE_CHECKING:
    from sim.cluster.drilled import Work

_NEED_A_CONTEXT = ("dry_run", "time_limit", "error_limit", "probe_image", "probe_user", "disposable")


def context_options(command: Command) -> Command:
    default = RunLimits()
    for option in (
        click.option(
            "--probe-user",
            type=click.IntRange(min=1),
            metavar="UID",
            help="With --context: runAsUser for sim's pods, if admission rejects 65534.",
        ),
        click.option(
            "--probe-image",
            default=default.probe_image,
            show_default=True,
            metavar="REF",
            help="With --context: an image with Python 3.11 or later that the nodes can pull, for sim's pods.",
        ),
        click.option(
            "--time-limit",
            type=click.FloatRange(min=0, min_open=True),
            default=default.minutes,
            show_default=True,
            metavar="MINUTES",
            help="With --context: stop and undo after this long.",
        ),
        click.option(
            "--disposable",
            multiple=True,
            metavar="NAMESPACE",
            help="With --context: allow changing or destroying data, accounts and settings there; repeatable. "
            "For a journey, also a host that its writes may reach.",
        ),
        click.option("--print-role", is_flag=True, help="Only print the minimal RBAC Role that --context needs."),
        click.option("--dry-run", is_flag=True, help="With --context: only print every pod, write and undo."),
        click.option(
            "--context",
            "context_name",
            metavar="NAME",
            help="Test what is deployed in this kubeconfig context. See 'sim docs your-cluster'.",
        ),
    ):
        command = option(command)
    return command


def refuse_misuse(name: str | None, others: Iterable[str]) -> None:
    """Rejects options that do not go together.

    ``others``: the parameters that make no sense on a cluster of the user's.
    """
    context = click.get_current_context()
    if name is not None and not name.strip():
        raise BadInput(
            "--context is empty, and sim never uses the current one.", next_step="kubectl config get-contexts"
        )
    unusable = _NEED_A_CONTEXT if name is None else tuple(others)
    for option in context.command.params:
        if (
            option.name in unusable
            and context.get_parameter_source(option.name) is click.core.ParameterSource.COMMANDLINE
        ):
            flag = option.opts[0]
            if name is None:
                raise BadInput(f"{flag} requires --context.", next_step="add --context NAME")
            raise BadInput(f"{flag} does not work with --context: sim deploys nothing there.", next_step=f"omit {flag}")


def print_role(namespaces: Iterable[str], activities: Collection[Work]) -> None:
    from sim.cluster.shared.roles import smallest_roles  # noqa: PLC0415 - loads the client

    roles = smallest_roles(namespaces, activities)
    click.echo(yaml.safe_dump_all(roles, sort_keys=False, default_flow_style=None), nl=False)
