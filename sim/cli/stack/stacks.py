"""``sim ls``, ``down`` and ``sweep``: list and remove stacks."""

from __future__ import annotations

import json
from contextlib import suppress
from dataclasses import asdict, replace
from typing import TYPE_CHECKING

import click

from sim.cli import options
from sim.cli.terminal.consent import yes_option
from sim.cli.terminal.spinner import spinner
from sim.errors import SimError

if TYPE_CHECKING:
    from sim.documented.backends.interface import Backend, StackSummary


@click.command("ls")
@options.json_option
def list_stacks(*, as_json: bool) -> None:
    """List the stacks and clusters that are up on this machine."""
    from sim.documented.backends.table import BACKENDS  # noqa: PLC0415
    from sim.engine.connection import connect  # noqa: PLC0415

    connect()
    options.mind_borrowed_stacks(None, warns=True)
    rows = [
        asdict(_with_workloads(backend.summary(name))) for backend in BACKENDS.values() for name in backend.stacks()
    ]
    if as_json:
        click.echo(json.dumps(rows, indent=2))
        return
    if not rows:
        click.echo("No stack is up. Start one: sim up")
        return
    width = max(len("stack"), *(len(row["stack"]) for row in rows))
    click.echo(f"{'stack':<{width}}  {'running':<8} {'environment':<12} since")
    for row in rows:
        running = f"{row['running']}/{row['servers']}"
        click.echo(f"{row['stack']:<{width}}  {running:<8} {row['environment']:<12} {row['created_at']}")


def _with_workloads(summary: StackSummary) -> StackSummary:
    """A stack of ``sim up PATH`` that runs counts its pods, not its cluster's programs."""
    from sim.stacks.saved.cluster_state import developed_in  # noqa: PLC0415

    if developed_in(summary.stack) and summary.running == summary.servers:
        from sim.develop.stack import ManifestStack  # noqa: PLC0415

        with suppress(SimError):
            states = list(ManifestStack(summary.stack).engine.states().values())
            return replace(summary, servers=len(states), running=states.count("running"))
    return summary


@click.command()
@options.stack_option
@click.option("--all", "everything", is_flag=True, help="Every stack and cluster that was kept.")
@click.option("--keep-data", is_flag=True, help="Only stop a stack of sim up PATH; sim up resumes it with its data.")
@yes_option
def down(*, stack: str | None, everything: bool, keep_data: bool, yes: bool) -> None:
    """Remove a stack or a cluster: its containers, network, volumes and credentials."""
    with spinner("connecting to the engine"):
        from sim.cli.stack.other_project import require_only_candidate, require_own_stack  # noqa: PLC0415
        from sim.documented.backends.table import BACKENDS  # noqa: PLC0415
        from sim.engine.connection import connect  # noqa: PLC0415
        from sim.stacks.inventory import meant_cluster, resolve_stack_id  # noqa: PLC0415

        connect()
    owners = {name: backend for backend in BACKENDS.values() for name in backend.stacks()}
    if everything:
        names = [name for name, backend in owners.items() if backend.summary(name).kept]
    else:
        names = [stack if stack is not None and stack in owners else meant_cluster(stack) or resolve_stack_id(stack)]
        if not keep_data:
            require_only_candidate("sim down", names[0], is_named=bool(stack))
        require_own_stack("sim down", names[0], is_named=bool(stack), yes=yes)
    if keep_data:
        from sim.cli.manifests.stop import stop_stacks  # noqa: PLC0415

        stop_stacks(names, yes=yes)
        return
    for name in names:
        remove_stack(owners[name], name)


def remove_stack(backend: Backend, name: str) -> None:
    """Removes a stack or a cluster, and prints how much that was."""
    with spinner(f"removing {backend.noun} {name}"):
        removed = backend.remove(name)
    click.echo(f"{backend.noun} {name} removed: {removed}")


@click.command()
@click.option("--all", "everything", is_flag=True, help="Also stacks that were kept or are in use.")
def sweep(*, everything: bool) -> None:
    """Remove what killed sim processes left behind: everything with the label sim.stack and no running owner."""
    from sim.documented.containers.stack import heal_if_unowned  # noqa: PLC0415
    from sim.engine.connection import connect  # noqa: PLC0415
    from sim.engine.images.leftovers import remove_finished_tasks  # noqa: PLC0415 - drivers are imported only when needed
    from sim.stacks.saved import state  # noqa: PLC0415
    from sim.stacks.sweeping import Swept, forget_vanished, orphans, stacks_present, sweep_all  # noqa: PLC0415

    client = connect()
    with spinner("removing orphaned stacks"):
        swept = sweep_all(client, stacks_present(client) if everything else orphans(client))
        swept += Swept(containers=remove_finished_tasks(client))
    forget_vanished(client)
    for stack_id in state.remembered():
        for fault in heal_if_unowned(client, stack_id):
            click.echo(f"healed on stack {stack_id}: {fault.fault} of {', '.join(fault.targets)}")
    if swept.nothing:
        click.echo("nothing to sweep")
    else:
        click.echo(f"swept {swept}")
