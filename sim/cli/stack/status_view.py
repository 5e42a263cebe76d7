"""A stack's servers and their states, for people and as JSON."""

from __future__ import annotations

import json
from collections.abc import Mapping
from dataclasses import asdict
from typing import TYPE_CHECKING, Any

import click

from sim.cli.stack.welcome import welcome
from sim.documented.servers.rabbitmq.balanced import balancer_ports
from sim.stacks.saved import active_faults, exercise, state
from sim.stacks.server_rows import ServerRow
from sim.support.gated_output import unredacted
from sim.support.wrapping import wrapped

if TYPE_CHECKING:
    from sim.stacks.saved.state import StackState

FIDELITY_MARKS = {"documented": " ", "same-software": "◐", "stand-in": "○"}


def status_document(stack: StackState, rows: tuple[ServerRow, ...], *, stopped: bool = False) -> dict[str, Any]:
    """The documented JSON of ``status --json`` for one stack with the given server states.

    ``stopped``: it has to be resumed, if only for its load balancer.
    """
    ready = not stopped and all(row.state == "ready" for row in rows)
    return {
        "stack": stack.id,
        "state": "ready" if ready else "degraded",
        "environment": stack.plan.environment,
        "namespace": stack.plan.namespace,
        "created_at": stack.created_at,
        "servers": [asdict(row) for row in rows],
        "rabbitmq_ports": balancer_ports(stack.plan),
        "next": welcome(stack.id, stack.plan, rows).document(),
        "departures": [asdict(departure) for departure in stack.plan.departures],
    }


def server_lines(stack: StackState, rows: tuple[ServerRow, ...], *, addresses: bool = False) -> list[str]:
    """A line for each server, and what the marks mean. ``addresses``: the ports are those of the pod's address."""
    width = max(len(row.name) for row in rows)
    lines = []
    for row in rows:
        ports = " ".join(f"{name}={port}" for name, port in row.ports.items())
        mark = {"ready": "✓", "starting": "…"}.get(row.state, "✗")
        trouble = "" if row.state == "ready" else f"{row.state} "
        place = f"{row.address} {ports}" if addresses else ports
        line = f"{mark} {FIDELITY_MARKS[row.fidelity]} {row.name:<{width}}  {trouble}{place}"
        lines.append(wrapped(line, "", " " * (width + 6)))
    count = len(stack.plan.departures)
    ways = "1 way" if count == 1 else f"{count} ways"
    return [
        *lines,
        "◐ same software in another version or build · ○ a stand-in, other software",
        f"Differs from the document in {ways}: sim status --stack {stack.id} --json",
    ]


def print_status(stack: StackState, rows: tuple[ServerRow, ...], *, hints: list[str], stopped: bool = False) -> None:
    """Prints the status for people, within 80 columns. ``hints`` come before the last lines."""
    document = status_document(stack, rows, stopped=stopped)
    click.echo(f"stack {document['stack']}: {document['state']} ({document['environment']}, {document['namespace']})")
    click.echo("\n".join(server_lines(stack, rows)))
    if ports := balancer_ports(stack.plan):
        click.echo(f"Broker       amqp={ports['amqp']} management={ports['management']}, to any ready RabbitMQ node")
    with unredacted():  # those of sim up have logins to copy, which sim has generated for this stack
        for hint in hints:
            click.echo(hint)
    named = f" --stack {stack.id}"
    click.echo("Ports        on 127.0.0.1 only")
    click.echo(f"Credentials  sim status{named} --secrets")
    click.echo(f"Remove it    sim down{named}")


def fault_warnings(stack_id: str) -> list[str]:
    """Active faults and an interrupted reset, each with the command that ends it."""
    heal = f"sim fault heal --all --stack {stack_id}"
    lines = [
        f"A local process stands in for {', '.join(fault.targets)} (sim dev). End it with Ctrl-C, or: {heal}"
        if fault.fault == active_faults.DEV
        else f"Active fault: {fault.fault} of {', '.join(fault.targets)}. Heal it: {heal}"
        for fault in exercise.visible_faults(stack_id)
    ]
    if exercise.is_under_way(stack_id):
        lines.append("An exercise is under way. The stack gets its data back afterwards.")
    if state.reset_marker(stack_id).exists():
        lines.append(f"Reset was interrupted. Run: sim reset --stack {stack_id}")
    return lines


def print_secrets(secrets: Mapping[str, str], *, as_json: bool) -> None:
    lines = (f"{name}={value}" for name, value in secrets.items())
    with unredacted():
        click.echo(json.dumps(dict(secrets), indent=2) if as_json else "\n".join(lines))
