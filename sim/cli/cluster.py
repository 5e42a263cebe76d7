"""``sim cluster``: a real Kubernetes cluster whose nodes are containers of the local engine."""

from __future__ import annotations

import json
import os
import re
import shlex
from dataclasses import asdict
from pathlib import Path
from typing import TYPE_CHECKING

import click

from sim.cli import options
from sim.cli.stack.stacks import remove_stack
from sim.cli.terminal.consent import require_consent, yes_option
from sim.cli.terminal.spinner import say, spinner
from sim.documented.kubernetes.backend import Kubernetes
from sim.errors import EXIT_PASS, EXIT_PLATFORM_FAILED, EXIT_UNKNOWN, BadInput

if TYPE_CHECKING:
    from sim.cluster.inspection.status import ClusterStatus

_MOST_NODES = 20
_ZONE = re.compile(r"[A-Za-z0-9]([A-Za-z0-9._-]{0,61}[A-Za-z0-9])?")  # a label's value


def _cluster_option(command: options.Command) -> options.Command:
    text = "Which cluster, when several are up. Default: the only one."
    return click.option("--stack", metavar="NAME", help=text)(command)


@click.group()
def cluster() -> None:
    """Run a real Kubernetes cluster on loopback, whose nodes are local containers."""


@cluster.command()
@click.option("--nodes", type=click.IntRange(1, _MOST_NODES), metavar="N", help="How many nodes.  [default: 3]")
@click.option("--zones", metavar="NAME,…", help="The zones that the nodes are spread over.  [default: a,b,c]")
@click.option(
    "--with",
    "controllers",
    default="",
    metavar="NAME,…",
    # Not from their table, which would load the drivers for every subcommand.
    help="Also install these real operators: traefik, gatekeeper, external-secrets, cert-manager, prometheus-operator,"
    " cloudnative-pg. Building one takes minutes, once.",
)
@options.topology_option
@options.server_versions_option
@click.option("--stack", "name", default="", metavar="NAME", help="Name the cluster.  [default: cluster]")
@options.json_option
def up(
    *, nodes: int | None, zones: str | None, controllers: str, topology_path: Path | None, name: str, as_json: bool
) -> int:
    """Start a cluster and leave it running. If it is already up, restart any stopped component."""
    with spinner("loading"):
        from sim.cli.cluster_operators import install_all, operators_named  # noqa: PLC0415
        from sim.cluster.cluster import DEFAULT_ID  # noqa: PLC0415 - drivers are imported only when needed
        from sim.cluster.inspection.status import cluster_status  # noqa: PLC0415
        from sim.cluster.lifecycle import ClusterSpec, open_cluster, resume_cluster, start_cluster  # noqa: PLC0415
        from sim.cluster.operators.real.preparing import preparing  # noqa: PLC0415
        from sim.engine.connection import connect  # noqa: PLC0415
        from sim.stacks.saved import cluster_state  # noqa: PLC0415
        from sim.topology.load import read_topology_file, same_platform  # noqa: PLC0415

    options.check_stack_name(name)
    wanted = operators_named(options.split_names(controllers))
    default = ClusterSpec(name or DEFAULT_ID, read_topology_file(topology_path, say).text)
    count = nodes or default.nodes
    spec = ClusterSpec(default.name, default.topology, count, default.zones if zones is None else _zones(zones, count))
    client = connect()
    with preparing(wanted, say) as under_way, spinner(f"starting cluster {spec.name}") as starting:
        if cluster_state.is_kept(spec.name):
            running = open_cluster(spec.name)
            other_nodes = (nodes or zones) and spec.node_zones != running.cluster.nodes
            if other_nodes or (topology_path and not same_platform(spec.topology, running.cluster.topology)):
                raise BadInput(
                    f"Cluster {spec.name!r} is up with {'other nodes' if other_nodes else 'another topology'}.",
                    next_step=f"sim cluster down --stack {spec.name}, or another name",
                )
            say(f"already up: cluster {spec.name}")
            resume_cluster(client, running, say)
        else:
            with start_cluster(client, spec, say) as running:
                running.keep = True
        starting.stop()
        failed = install_all(running, under_way)
    code = _print_status(cluster_status(client, running), as_json=as_json)
    if failed:
        names = ",".join(failed)
        say(f"Not installed: {names}. Try again: sim cluster up --stack {spec.name} --with {names}")
    return EXIT_UNKNOWN if failed else code


@cluster.command()
@_cluster_option
def kubeconfig(*, stack: str | None) -> None:
    """Print the path of the cluster's own kubeconfig, for KUBECONFIG or --kubeconfig."""
    from sim.cluster.cluster import load_cluster, resolve_cluster_id  # noqa: PLC0415 - as above

    click.echo(load_cluster(resolve_cluster_id(stack)).kubeconfig)


@cluster.command(context_settings={"ignore_unknown_options": True, "allow_interspersed_args": False})
@_cluster_option
@click.option("--path", "print_path", is_flag=True, help="Only print where kubectl is, to put its folder in PATH.")
@click.argument("arguments", nargs=-1, type=click.UNPROCESSED)
def kubectl(*, stack: str | None, print_path: bool, arguments: tuple[str, ...]) -> None:
    """Run kubectl against the cluster. If it is not in PATH, it is downloaded from conda-forge once."""
    from sim.cluster.cluster import load_cluster, resolve_cluster_id  # noqa: PLC0415 - as above
    from sim.support.programs import program_path  # noqa: PLC0415

    program = program_path("kubectl")
    if print_path:
        click.echo(program)
        return
    environment = {**os.environ, "KUBECONFIG": str(load_cluster(resolve_cluster_id(stack)).kubeconfig)}
    os.execve(program, [str(program), *arguments], environment)  # noqa: S606 - the terminal and signals are kubectl's


@cluster.command()
@_cluster_option
@options.json_option
def status(*, stack: str | None, as_json: bool) -> int:
    """Show the state of the control plane, the agent and the nodes. Exit 3 unless all are ready."""
    with spinner("loading"):
        from sim.cluster.cluster import resolve_cluster_id  # noqa: PLC0415 - as above
        from sim.cluster.inspection.status import cluster_status  # noqa: PLC0415
        from sim.cluster.lifecycle import open_cluster  # noqa: PLC0415
        from sim.engine.connection import connect  # noqa: PLC0415

    running = open_cluster(resolve_cluster_id(stack))
    return _print_status(cluster_status(connect(), running), as_json=as_json)


@cluster.command()
@_cluster_option
@yes_option
def down(*, stack: str | None, yes: bool) -> None:
    """Remove a cluster: its control plane, nodes, agent, network, volumes and credentials."""
    with spinner("connecting to the engine"):
        from sim.cluster.cluster import resolve_cluster_id  # noqa: PLC0415 - as above
        from sim.stacks.saved.cluster_state import developed_in  # noqa: PLC0415

        cluster_id = resolve_cluster_id(stack)
    if not stack and (project := developed_in(cluster_id)):
        risk = f"the only cluster, {cluster_id}, is the stack that sim up has started in {project}"
        require_consent("sim cluster down", [risk], yes=yes, consent=f"--stack {cluster_id}, or --yes")
    remove_stack(Kubernetes(), cluster_id)


@cluster.command()
@click.argument("application", metavar="APP")
@click.option("--prune", is_flag=True, help="Also delete the objects that Git no longer has.")
@_cluster_option
def sync(*, application: str, prune: bool, stack: str | None) -> int:
    """Sync an Application from Git, using the Argo CD stand-in. Exit 1 if the sync fails."""
    with spinner(f"syncing {application}"):
        from sim.clock import SystemClock  # noqa: PLC0415 - as above
        from sim.cluster.cluster import resolve_cluster_id  # noqa: PLC0415
        from sim.cluster.gitops import asking  # noqa: PLC0415
        from sim.cluster.lifecycle import open_cluster  # noqa: PLC0415

        found = asking.sync(open_cluster(resolve_cluster_id(stack)).api, SystemClock(), application, prune=prune)
    click.echo("\n".join(asking.result_lines(application, found)))
    return EXIT_PASS if asking.succeeded(found) else EXIT_PLATFORM_FAILED


@cluster.command()
@click.argument("names", metavar="[NODE]...", nargs=-1)
@click.argument("state", type=click.Choice(["off", "on"]))
@click.option("--zone", metavar="NAME", help="All nodes of this zone.")
@click.option("--stack", metavar="NAME", help="Which cluster, when several are up. Default: the only one.")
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


def _zones(text: str, nodes: int) -> tuple[str, ...]:
    zones = options.split_names(text)
    for zone in zones or (text,):
        if not _ZONE.fullmatch(zone):
            raise BadInput(f"{zone!r} is not a valid zone name.", next_step="letters, digits and dashes: --zones a,b,c")
    if len(set(zones)) != len(zones):
        raise BadInput(f"{text!r} names a zone twice.", next_step="--zones a,b,c")
    if len(zones) > nodes:
        raise BadInput(f"{len(zones)} zones need as many nodes, not {nodes}.", next_step=f"--nodes {len(zones)}")
    return zones


def _print_status(found: ClusterStatus, *, as_json: bool) -> int:
    """Returns the exit code."""
    click.echo(json.dumps(asdict(found), indent=2) if as_json else "\n".join(_status_lines(found)))
    return EXIT_PASS if found.state == "ready" else EXIT_UNKNOWN


def _status_lines(found: ClusterStatus) -> list[str]:
    answer = f"Kubernetes {found.version} at" if found.version else "no answer from"
    lines = [f"cluster {found.cluster} is {found.state}: {answer} {found.server}"]
    for program, state in found.programs.items():
        note = "  [registry, local ports, stand-in operators]" if program == "agent" else ""
        lines.append(f"{'✓' if state == 'running' else '✗'} {program:<24} {state}{note}")
    for node in found.nodes:
        state = "Ready" if node.ready else "NotReady"
        lines.append(f"{'✓' if node.ready else '✗'} {node.name:<24} {state}, zone {node.zone}, pods: {node.pods}")
    for operator, state in found.operators.items():
        lines.append(f"{'✓' if state == 'ready' else '✗'} {operator:<24} {state}  [real operator]")
    if set(found.programs.values()) != {"running"}:
        lines += ["", f"Start it again: sim cluster up --stack {found.cluster}", f"The agent's log: {found.agent_log}"]
    else:
        lines += ["", f"export KUBECONFIG={shlex.quote(found.kubeconfig)}"]
    return lines
