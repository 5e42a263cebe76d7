"""``sim status``: shows each server of a stack, for people and as JSON."""

from __future__ import annotations

import json
from typing import TYPE_CHECKING, Any

import click

from sim.cli import options
from sim.cli.spinner import spinner
from sim.cli.welcome import welcome
from sim.errors import EXIT_PASS, EXIT_UNKNOWN
from sim.record import ServerRow, plain
from sim.support.wrapping import wrapped

if TYPE_CHECKING:
    from sim.backends.containers.state import StackState

_FIDELITY_MARKS = {"documented": " ", "same-software": "◐", "stand-in": "○"}


def status_document(stack: StackState, rows: tuple[ServerRow, ...]) -> dict[str, Any]:
    """The documented JSON of ``status --json`` for one stack with the given server states."""
    ready = all(row.state == "ready" for row in rows)
    return {
        "stack": stack.id,
        "state": "ready" if ready else "degraded",
        "environment": stack.plan.environment,
        "namespace": stack.plan.namespace,
        "created_at": stack.created_at,
        "servers": plain(rows),
        "next": welcome(stack.id, stack.plan, rows).document(),
        "departures": [
            {"server": d.server, "what": d.what, "reason": d.reason, "section": d.section}
            for d in stack.plan.departures
        ],
    }


def server_lines(stack: StackState, rows: tuple[ServerRow, ...], *, addresses: bool = False) -> list[str]:
    """A line for each server, and what the marks mean. ``addresses``: the ports are those of the pod's address."""
    width, lines = max(len(row.name) for row in rows), []
    for row in rows:
        ports = " ".join(f"{name}={port}" for name, port in row.ports.items())
        mark = {"ready": "✓", "starting": "…"}.get(row.state, "✗")
        state = "" if row.state == "ready" else f"{row.state} "
        place = f"{row.address} {ports}" if addresses else ports
        line = f"{mark} {_FIDELITY_MARKS[row.fidelity]} {row.name:<{width}}  {state}{place}"
        lines.append(wrapped(line, "", " " * (width + 6)))
    count = len(stack.plan.departures)
    ways = "1 way" if count == 1 else f"{count} ways"
    return [
        *lines,
        "◐ same software in another version or build · ○ a stand-in, other software",
        f"Differs from the document in {ways}: sim status --stack {stack.id} --json",
    ]


def print_status(stack: StackState, rows: tuple[ServerRow, ...], *, hints: list[str]) -> None:
    """Prints the status for people, within 80 columns. ``hints`` come before the last lines."""
    document = status_document(stack, rows)
    click.echo(f"stack {document['stack']}: {document['state']} ({document['environment']}, {document['namespace']})")
    click.echo("\n".join(server_lines(stack, rows)))
    for hint in hints:
        click.echo(hint)
    named = f" --stack {stack.id}"
    click.echo("Ports        on 127.0.0.1 alone")
    click.echo(f"Credentials  sim status{named} --secrets")
    click.echo(f"Remove it    sim down{named}")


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
        f"sim dev stopped {', '.join(fault.targets)} for your program. Ctrl-C there ends that; if it was killed: {heal}"
        if fault.fault == active_faults.DEV
        else f"Active fault: {fault.fault} of {', '.join(fault.targets)}. Heal it: {heal}"
        for fault in active_faults.load(stack_id)
    ]
    if is_half_reset(stack_id):
        lines.append(f"Reset was interrupted. Run: sim reset --stack {stack_id}")
    return lines
