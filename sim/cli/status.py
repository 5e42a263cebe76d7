"""``sim status``: shows each server of a stack, for people and as JSON."""

from __future__ import annotations

import json

import click

from sim.cli import options
from sim.cli.spinner import spinner
from sim.cli.status_view import print_status, status_document
from sim.cli.welcome import welcome
from sim.errors import EXIT_PASS, EXIT_UNKNOWN


@click.command()
@options.stack_option
@options.json_option
@click.option("--secrets", is_flag=True, help="Print the stack's generated credentials, for your own clients.")
@click.pass_context
def status(context: click.Context, *, stack: str | None, as_json: bool, secrets: bool) -> None:
    """Show each server's state, address, ports and fidelity. Exit 3 when one is not ready.

    Shows every stack that is up; --json and --secrets need --stack when there are several.
    """
    from sim.backends.containers.inventory import meant_cluster, resolve_stack_id  # noqa: PLC0415 - only for this command

    if cluster := meant_cluster(stack):
        from sim.cli.up_on_kubernetes import status_on_kubernetes  # noqa: PLC0415

        context.exit(status_on_kubernetes(cluster, as_json=as_json, secrets=secrets))
    with spinner("probing the servers"):
        from sim.backends.containers import active_faults, state  # noqa: PLC0415
        from sim.backends.containers.engine import connect  # noqa: PLC0415
        from sim.backends.containers.probed_rows import probed_rows  # noqa: PLC0415

        client = connect()
        every = () if stack or as_json or secrets else state.remembered()
        stacks = [state.load(name) for name in every or (resolve_stack_id(stack),)]
        for found in stacks:
            if active_faults.load(found.id):
                from sim.backends.containers.stack import heal_if_unowned  # noqa: PLC0415 - a long import, and rarely needed

                heal_if_unowned(client, found.id)
        probed = [] if secrets else [(found, probed_rows(client, found)) for found in stacks]
    if secrets:
        values = dict(stacks[0].secrets)
        click.echo(json.dumps(values, indent=2) if as_json else "\n".join(f"{k}={v}" for k, v in values.items()))
    for number, (found, rows) in enumerate(probed):
        if as_json:
            click.echo(json.dumps(status_document(found, rows), indent=2))
            continue
        if number:
            click.echo()
        print_status(found, rows, hints=[*welcome(found.id, found.plan, rows).brief(), *_warnings(found.id)])
    context.exit(EXIT_PASS if all(row.state == "ready" for _, rows in probed for row in rows) else EXIT_UNKNOWN)


def _warnings(stack_id: str) -> list[str]:
    """Active faults and an interrupted reset, each with the command that ends it."""
    from sim.backends.containers import active_faults  # noqa: PLC0415 - drivers are imported only when needed
    from sim.backends.containers.freshness import is_half_reset  # noqa: PLC0415

    heal = f"sim fault heal --all --stack {stack_id}"
    lines = [
        f"sim dev stopped {', '.join(fault.targets)} for your application. End it with Ctrl-C; if it was killed: {heal}"
        if fault.fault == active_faults.DEV
        else f"Active fault: {fault.fault} of {', '.join(fault.targets)}. Heal it: {heal}"
        for fault in active_faults.load(stack_id)
    ]
    if is_half_reset(stack_id):
        lines.append(f"Reset was interrupted. Run: sim reset --stack {stack_id}")
    return lines
