"""``sim policy``: what network policies allow, from manifests or the document alone, and what they would deny."""

from __future__ import annotations

import json
from collections.abc import Sequence
from dataclasses import asdict
from pathlib import Path

import click

from sim.cli import options
from sim.documented.backends.preparing import StackOptions, planner
from sim.documented.render.documented import documented_images
from sim.errors import BadInput
from sim.manifests.policies.implied_pods import with_implied_pods
from sim.manifests.policies.loading import PolicyManifests
from sim.manifests.read.policies import load_manifests
from sim.policies.matrix import matrix_text
from sim.policies.name_resolution import notes_on_names
from sim.policies.table import expected_table, table_document
from sim.support.wrapping import wrapped
from sim.topology.load import read_topology_file
from sim.topology.model import EnvironmentName
from sim.topology.plan.cluster import cluster_of

_ANY_SUBNET = "10.0.0.0/24"


@click.group()
def policy() -> None:
    """Show what NetworkPolicies allow, and what they would deny in a running stack."""


@policy.command()
@click.argument("directory", metavar="[DIR]", type=click.Path(path_type=Path), required=False)
@options.topology_option
@options.environment_option
@click.option("--json", "as_json", is_flag=True, help="One JSON document: every edge, and the rule that decides it.")
def table(*, directory: Path | None, topology_path: Path | None, environment: EnvironmentName, as_json: bool) -> None:
    """Print which pod may reach which, on which port. Default: the documented platform.

    DIR is any folder (or file) of Kubernetes manifests: YAML of one or many documents, lists, JSON.
    Namespaces, pods, workloads and NetworkPolicies count; other kinds are ignored. Invalid ones are rejected.

    With a kustomization.yaml of its own, DIR is what 'kubectl apply -k DIR' deploys, and nothing else. Without one it
    is every manifest below it, as for 'kubectl apply -R -f DIR', and each kustomization there that no other refers to
    is built; a Component never is. A Helm chart is rendered with its own values. Nothing is fetched: remote
    bases are rejected.
    """
    if directory is not None and options.names_topology():
        raise BadInput("DIR and --topology name two platforms.", next_step="give one of them")
    manifests = _documented_manifests(topology_path, environment) if directory is None else load_manifests(directory)
    expected = expected_table(manifests.cluster)
    if as_json:
        document = table_document(expected) | {"ignored": dict(manifests.ignored), "notes": list(manifests.notes)}
        click.echo(json.dumps(document, indent=2, ensure_ascii=False))
        return
    click.echo(matrix_text(expected), nl=False)
    for line in _remarks(manifests):
        click.echo(line)


@policy.command()
@options.stack_option
@click.option("--json", "as_json", is_flag=True, help="One JSON document.")
def denied(*, stack: str | None, as_json: bool) -> None:
    """Print the connections that a stack's policies would have denied.

    It needs a stack from 'sim up --audit', where policies block nothing; add '--policies DIR' to test yours.
    It lists source, destination, port and count since each pod started, most frequent first.
    """
    from sim.documented.containers.stack import open_stack  # noqa: PLC0415
    from sim.engine.connection import connect  # noqa: PLC0415 - drivers are imported only when needed
    from sim.stacks.inventory import resolve_stack_id  # noqa: PLC0415

    found = open_stack(connect(), resolve_stack_id(stack))
    if not found.plan.audit_policies:
        raise BadInput(
            f"The policies of stack {found.id} are not in audit mode.",
            next_step="start one with sim up --audit",
        )
    answer = found.engine.networking.denied()
    if as_json:
        click.echo(
            json.dumps(
                {"schema": 1, "stack": found.id, "denied": [asdict(connection) for connection in answer]}, indent=2
            )
        )
        return
    if not answer:
        click.echo("Nothing so far: the policies allow every connection that was made.")
    for link in answer:
        ends = f"{_name(link.source)} → {_name(link.destination)}"
        click.echo(f"{link.times:>6} times  {ends}, {link.protocol} {link.port}")
        click.echo(wrapped(f"isolated by {', '.join(link.isolated_by)}", " " * 10, " " * 12))


def _name(place: str) -> str:
    """The server's name, which is unique in a stack."""
    return place.rpartition("/")[2]


def _documented_manifests(topology_path: Path | None, environment: EnvironmentName) -> PolicyManifests:
    document = read_topology_file(topology_path)
    images = documented_images(document.topology)
    plan = planner(document, StackOptions(topology_path, environment), images)(_ANY_SUBNET)
    cluster, implied = with_implied_pods(cluster_of(plan))
    notes = (f"selected by policies, not started here: {', '.join(implied)}",) if implied else ()
    return PolicyManifests(cluster, (), {}, (*notes, *notes_on_names(cluster)))


def _remarks(manifests: PolicyManifests) -> Sequence[str]:
    notes = [note for note in (*manifests.notes, manifests.passed_over) if note]
    return ["", "Notes", *(wrapped(note) for note in notes)] if notes else []
