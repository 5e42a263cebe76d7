"""``sim status``: shows each server of a stack, for people and as JSON."""

from __future__ import annotations

import json
from typing import TYPE_CHECKING

import click

from sim.cli import options
from sim.cli.stack.status_view import fault_warnings, print_secrets, print_status, status_document
from sim.cli.stack.welcome import welcome
from sim.cli.terminal.spinner import spinner
from sim.documented.containers.probed_rows import probed_rows
from sim.engine.connection import connect
from sim.errors import EXIT_PASS, EXIT_UNKNOWN
from sim.stacks.inventory import has_stopped_balancer, meant_cluster, meant_manifests, resolve_stack_id
from sim.stacks.saved import active_faults, cluster_state, state
from sim.stacks.saved.state import StackState
from sim.stacks.server_rows import ServerRow

if TYPE_CHECKING:
    import docker


@click.command()
@options.stack_option
@options.json_option
@click.option("--secrets", is_flag=True, help="Print the stack's generated credentials, for your own clients.")
@click.pass_context
def status(context: click.Context, *, stack: str | None, as_json: bool, secrets: bool) -> None:
    """Show each server's state, address, ports and fidelity. Exit 3 when one is not ready.

    Shows every stack that is up; --json and --secrets need --stack when there are several.
    """
    if manifests_stack := meant_manifests(stack):
        context.exit(_status_of_manifests(manifests_stack, as_json=as_json, secrets=secrets))
    if cluster := meant_cluster(stack):
        from sim.cli.stack.up_on_kubernetes import status_on_kubernetes  # noqa: PLC0415 - slow to load

        context.exit(status_on_kubernetes(cluster, as_json=as_json, secrets=secrets))
    context.exit(_status_of_containers(stack, as_json=as_json, secrets=secrets))


def _status_of_containers(named: str | None, *, as_json: bool, secrets: bool) -> int:
    """Prints the named stack of the documented platform, or all of them. Returns the exit code."""
    with spinner("probing the servers"):
        client = connect()
        all_ids = () if named or as_json or secrets else state.remembered()
        stacks = [state.load(stack_id) for stack_id in all_ids or (resolve_stack_id(named),)]
        for stack in stacks:
            _heal_orphaned_faults(client, stack.id)
        probed = [] if secrets else [(stack, probed_rows(client, stack)) for stack in stacks]
        stopped_ids = {stack.id for stack, rows in probed if _needs_resume(client, stack, rows)}
    if secrets:
        print_secrets(stacks[0].secrets, as_json=as_json)
        return EXIT_PASS

    exit_code = EXIT_PASS
    for number, (stack, rows) in enumerate(probed):
        is_stopped = stack.id in stopped_ids
        if is_stopped or not _are_ready(rows):
            exit_code = EXIT_UNKNOWN
        if as_json:
            click.echo(json.dumps(status_document(stack, rows, stopped=is_stopped), indent=2))
            continue
        if number:
            click.echo()
        advice = [f"Resume it    sim up --stack {stack.id}"] if is_stopped else fault_warnings(stack.id)
        hints = [*welcome(stack.id, stack.plan, rows).brief(), *advice]
        print_status(stack, rows, hints=hints, stopped=is_stopped)
    if all_ids:
        for cluster_id in filter(cluster_state.developed_in, cluster_state.remembered()):
            click.echo(f"\nYour manifests: sim status --stack {cluster_id}")
    return exit_code


def _heal_orphaned_faults(client: docker.DockerClient, stack_id: str) -> None:
    if active_faults.load(stack_id):
        from sim.documented.containers.stack import heal_if_unowned  # noqa: PLC0415 - slow to load, and rarely needed

        heal_if_unowned(client, stack_id)


def _status_of_manifests(stack_id: str, *, as_json: bool, secrets: bool) -> int:
    from sim.cli.manifests.status import print_workloads  # noqa: PLC0415 - slow to load
    from sim.develop.opening import open_manifests  # noqa: PLC0415

    stack = open_manifests(stack_id)
    if not secrets:
        return print_workloads(stack, as_json=as_json)
    print_secrets(stack.variables().of_all(), as_json=as_json)
    return EXIT_PASS


def _needs_resume(client: docker.DockerClient, stack: StackState, rows: tuple[ServerRow, ...]) -> bool:
    """Whether the stack is kept, and has stopped in a way that ``sim up`` can resume."""
    if not (stack.kept and stack.ready) or state.owner_alive(stack.id):
        return False
    if _are_ready(rows):  # the usual case, without inspecting every container
        return state.resume_marker(stack.id).exists() or has_stopped_balancer(client, stack.id)
    from sim.documented.containers.outage import find_outage  # noqa: PLC0415 - slow to load

    outage = find_outage(client, stack)
    return bool(outage) and not outage.removed


def _are_ready(rows: tuple[ServerRow, ...]) -> bool:
    return all(row.state == "ready" for row in rows)
