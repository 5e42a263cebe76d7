"""``sim status``: shows each server of a stack, for people and as JSON."""

from __future__ import annotations

import json
from typing import TYPE_CHECKING

import click

from sim.cli import options
from sim.cli.stack.status_view import fault_warnings, print_secrets, print_status, status_document
from sim.cli.stack.welcome import welcome
from sim.cli.terminal.spinner import spinner
from sim.errors import EXIT_PASS, EXIT_UNKNOWN

if TYPE_CHECKING:
    import docker

    from sim.stacks.saved.state import StackState
    from sim.stacks.server_rows import ServerRow


@click.command()
@options.stack_option
@options.json_option
@click.option("--secrets", is_flag=True, help="Print the stack's generated credentials, for your own clients.")
@click.pass_context
def status(context: click.Context, *, stack: str | None, as_json: bool, secrets: bool) -> None:
    """Show each server's state, address, ports and fidelity. Exit 3 when one is not ready.

    Shows every stack that is up; --json and --secrets need --stack when there are several.
    """
    from sim.stacks.inventory import meant_cluster, meant_manifests, resolve_stack_id  # noqa: PLC0415

    if own := meant_manifests(stack):
        context.exit(_status_of_manifests(own, as_json=as_json, secrets=secrets))
    if cluster := meant_cluster(stack):
        from sim.cli.stack.up_on_kubernetes import status_on_kubernetes  # noqa: PLC0415

        context.exit(status_on_kubernetes(cluster, as_json=as_json, secrets=secrets))
    with spinner("probing the servers"):
        from sim.documented.containers.probed_rows import probed_rows  # noqa: PLC0415
        from sim.engine.connection import connect  # noqa: PLC0415
        from sim.stacks.saved import active_faults, cluster_state, state  # noqa: PLC0415 - slow to load

        client = connect()
        every = () if stack or as_json or secrets else state.remembered()
        stacks = [state.load(name) for name in every or (resolve_stack_id(stack),)]
        for found in stacks:
            if active_faults.load(found.id):
                from sim.documented.containers.stack import heal_if_unowned  # noqa: PLC0415 - a long import, and rarely needed

                heal_if_unowned(client, found.id)
        probed = [] if secrets else [(found, probed_rows(client, found)) for found in stacks]
        stopped = {found.id for found, rows in probed if _needs_resume(client, found, rows)}
    if secrets:
        print_secrets(stacks[0].secrets, as_json=as_json)
    for number, (found, rows) in enumerate(probed):
        if as_json:
            click.echo(json.dumps(status_document(found, rows, stopped=found.id in stopped), indent=2))
            continue
        if number:
            click.echo()
        advice = [f"Resume it    sim up --stack {found.id}"] if found.id in stopped else fault_warnings(found.id)
        hints = [*welcome(found.id, found.plan, rows).brief(), *advice]
        print_status(found, rows, hints=hints, stopped=found.id in stopped)
    for developed in filter(cluster_state.developed_in, cluster_state.remembered() if every else ()):
        click.echo(f"\nYour manifests: sim status --stack {developed}")
    ready = all(row.state == "ready" for _, rows in probed for row in rows)
    context.exit(EXIT_PASS if ready and not stopped else EXIT_UNKNOWN)


def _status_of_manifests(stack_id: str, *, as_json: bool, secrets: bool) -> int:
    from sim.cli.manifests.status import print_workloads  # noqa: PLC0415 - slow to load
    from sim.develop.opening import open_manifests  # noqa: PLC0415

    stack = open_manifests(stack_id)
    if not secrets:
        return print_workloads(stack, as_json=as_json)
    print_secrets(stack.variables().of_all(), as_json=as_json)
    return EXIT_PASS


def _needs_resume(client: docker.DockerClient, stack: StackState, rows: tuple[ServerRow, ...]) -> bool:
    from sim.documented.containers.outage import find_outage  # noqa: PLC0415
    from sim.stacks.inventory import has_stopped_balancer  # noqa: PLC0415
    from sim.stacks.saved import state  # noqa: PLC0415 - drivers are imported only when needed

    if not (stack.kept and stack.ready) or state.owner_alive(stack.id):
        return False
    if all(row.state == "ready" for row in rows):  # the usual case, without inspecting every container
        return state.resume_marker(stack.id).exists() or has_stopped_balancer(client, stack.id)
    outage = find_outage(client, stack)
    return bool(outage) and not outage.removed
