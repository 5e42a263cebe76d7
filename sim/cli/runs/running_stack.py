"""``--stack`` of the commands that start a stack of their own without it: ``sim run`` and ``sim drill``."""

from __future__ import annotations

import click

from sim.cli import options
from sim.errors import BadInput


def running_stack_option(command: options.Command) -> options.Command:
    return click.option(
        "--stack",
        metavar="NAME",
        callback=_note_name,
        help="Use that running stack (sim ls) instead of starting one.",
    )(command)


def _note_name(context: click.Context, option: click.Parameter, stack: str | None) -> str | None:
    """An empty name, as from an unset variable, must not select whichever stack is up."""
    if stack is not None and not stack.strip():
        raise BadInput("--stack is empty.", next_step="a name that sim ls lists, or omit --stack")
    return options.note_stack(context, option, stack)


def is_on_kubernetes(stack: str) -> bool:
    """Whether the name is that of a cluster for the documented platform (``sim up --on kubernetes``)."""
    from sim.stacks.inventory import meant_cluster, meant_manifests  # noqa: PLC0415 - slow to load

    return bool(meant_cluster(stack)) and not meant_manifests(stack)


def default_running_stack(on: str) -> str:
    """The name of the project's stack, or of the only one. Raises BadInput when there is none, or several."""
    if on == "kubernetes":
        from sim.cluster.cluster import resolve_cluster_id  # noqa: PLC0415 - slow to load

        return resolve_cluster_id(None)
    from sim.stacks.inventory import resolve_stack_id  # noqa: PLC0415 - slow to load

    return resolve_stack_id(None)
