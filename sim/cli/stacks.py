"""``sim ls``, ``down`` and ``sweep``: list and remove stacks."""

from __future__ import annotations

import json
from datetime import UTC, datetime
from typing import TYPE_CHECKING, Any

import click

from sim.cli import options
from sim.cli.spinner import spinner

if TYPE_CHECKING:
    import docker


@click.command("ls")
@options.json_option
def list_stacks(*, as_json: bool) -> None:
    """List the stacks and clusters that are up on this machine."""
    from sim.backends.containers import cluster_state, state  # noqa: PLC0415
    from sim.backends.containers.engine import connect  # noqa: PLC0415
    from sim.backends.containers.inventory import server_states  # noqa: PLC0415

    client = connect()
    rows: list[dict[str, Any]] = []
    for stack_id in state.remembered():
        stack = state.load(stack_id)
        states = server_states(client, stack_id, stack.plan)
        rows.append(
            {
                "stack": stack_id,
                "environment": stack.plan.environment,
                "servers": len(states),
                "running": sum(state == "running" for state in states.values()),
                "kept": stack.kept,
                "created_at": stack.created_at,
            }
        )
    rows += [_cluster_row(client, cluster_id) for cluster_id in cluster_state.remembered()]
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


def _cluster_row(client: docker.DockerClient, cluster_id: str) -> dict[str, Any]:
    """Its servers are the control plane's programs and the agent."""
    from sim.backends.containers import cluster_state  # noqa: PLC0415
    from sim.backends.kubernetes.cluster import load_cluster  # noqa: PLC0415 - drivers are imported only when needed
    from sim.backends.kubernetes.status import program_states  # noqa: PLC0415

    states = program_states(client, load_cluster(cluster_id))
    created_at = datetime.fromtimestamp(cluster_state.saved_file(cluster_id).stat().st_mtime, UTC)
    return {
        "stack": cluster_id,
        "environment": "(cluster)",
        "servers": len(states),
        "running": sum(state == "running" for state in states.values()),
        "kept": cluster_state.is_kept(cluster_id),
        "created_at": created_at.isoformat(timespec="seconds"),
    }


@click.command()
@options.stack_option
@click.option("--all", "everything", is_flag=True, help="Every stack and cluster that was kept.")
def down(*, stack: str | None, everything: bool) -> None:
    """Remove a stack or a cluster: its containers, network, volumes and credentials."""
    with spinner("connecting to the engine"):
        from sim.backends.containers import cluster_state, state  # noqa: PLC0415
        from sim.backends.containers.engine import connect  # noqa: PLC0415
        from sim.backends.containers.inventory import meant_cluster, resolve_stack_id  # noqa: PLC0415

        client = connect()
    for stack_id in state.remembered() if everything else (meant_cluster(stack) or resolve_stack_id(stack),):
        if everything and not state.load(stack_id).kept:
            continue
        remove_stack(client, stack_id)
    for cluster_id in filter(cluster_state.is_kept, cluster_state.remembered() if everything else ()):
        remove_stack(client, cluster_id)


def remove_stack(client: docker.DockerClient, stack_id: str) -> None:
    """Removes a stack or a cluster, and prints how much that was."""
    from sim.backends.containers import cluster_state, state  # noqa: PLC0415
    from sim.backends.containers.sweeping import sweep as remove  # noqa: PLC0415

    what = f"{'cluster' if stack_id in cluster_state.remembered() else 'stack'} {stack_id}"
    with state.ownership(stack_id), spinner(f"removing {what}"):
        swept = remove(client, stack_id)
    click.echo(f"{what} is gone: {swept.containers} containers, {swept.networks} networks, {swept.volumes} volumes")


@click.command()
@click.option("--all", "everything", is_flag=True, help="Also stacks that were kept or are in use.")
def sweep(*, everything: bool) -> None:
    """Remove what killed sim processes left behind: whatever has the label sim.stack and no owner."""
    from sim.backends.containers import state  # noqa: PLC0415
    from sim.backends.containers.engine import connect  # noqa: PLC0415
    from sim.backends.containers.stack import heal_if_unowned  # noqa: PLC0415
    from sim.backends.containers.sweeping import Swept, forget_vanished, orphans, stacks_present, sweep_all  # noqa: PLC0415
    from sim.backends.images.leftovers import remove_finished_tasks  # noqa: PLC0415 - drivers are imported only when needed

    client = connect()
    with spinner("removing orphaned stacks"):
        swept = sweep_all(client, stacks_present(client) if everything else orphans(client))
        swept += Swept(containers=remove_finished_tasks(client))
    forget_vanished(client)
    for stack_id in state.remembered():
        for one in heal_if_unowned(client, stack_id):
            click.echo(f"healed on stack {stack_id}: {one.fault} of {', '.join(one.targets)}")
    if swept.nothing:
        click.echo("nothing to sweep")
    else:
        click.echo(f"swept {swept.containers} containers, {swept.networks} networks, {swept.volumes} volumes")
