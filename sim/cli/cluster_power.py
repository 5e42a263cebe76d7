"""``sim cluster power``: loses a node or a zone as a power cut does, and brings it back."""

from __future__ import annotations

import click

from sim.cli.terminal.spinner import say, spinner


@click.command()
@click.argument("names", metavar="[NODE]...", nargs=-1)
@click.argument("state", type=click.Choice(["off", "on"]))
@click.option("--zone", metavar="NAME", help="All nodes of this zone.")
@click.option("--stack", metavar="ID", help="Which cluster, when several are up. Default: the only one.")
def power(*, names: tuple[str, ...], state: str, zone: str | None, stack: str | None) -> None:
    """Power nodes off or on. A node is killed with its pods, and Kubernetes has to detect the failure."""
    with spinner("loading"):
        from sim.cluster.cluster import resolve_cluster_id  # noqa: PLC0415 - drivers are imported only when needed
        from sim.cluster.lifecycle import open_with_real_nodes  # noqa: PLC0415
        from sim.cluster.nodes.power import chosen_nodes, set_power  # noqa: PLC0415

    running = open_with_real_nodes(resolve_cluster_id(stack), say)
    nodes = chosen_nodes(running.cluster.nodes, names, zone)
    for node in nodes:
        set_power(running, node, on=state == "on")
    click.echo(f"power {state}: {', '.join(nodes)}")
    if state == "off":
        click.echo("The nodes become NotReady after the node monitor grace period: kubectl get nodes --watch")
