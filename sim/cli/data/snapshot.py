"""``sim snapshot``: saves a running stack with its data in one file, and starts a new stack from it."""

from __future__ import annotations

import shlex
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING

import click

from sim.backends.preparing import check_budget
from sim.cli import options
from sim.cli.stack.up import print_started
from sim.cli.terminal.progress import startup_progress
from sim.cli.terminal.spinner import say, spinner
from sim.servers.planning.fixed_ports import fixed_ports, requested_ports, with_fixed_ports
from sim.topology.load import parse_topology

if TYPE_CHECKING:
    import docker

    from sim.topology.model import Topology
    from sim.topology.plan.model import Plan

_MIB = 2**20


@click.group()
def snapshot() -> None:
    """Save a stack with all its data in one file, and start new stacks from it."""


@snapshot.command()
@click.argument("file", type=click.Path(path_type=Path))
@options.stack_option
def save(*, file: Path, stack: str | None) -> None:
    """Save a running stack to FILE. It includes databases, queues, messages, cache, objects and passwords.

    The stack is paused while it is copied, and resumes afterwards.
    """
    from sim.backends.containers.data.snapshot import save as save_stack  # noqa: PLC0415
    from sim.backends.containers.engine import connect  # noqa: PLC0415
    from sim.backends.containers.inventory import resolve_stack_id  # noqa: PLC0415
    from sim.backends.containers.saved import state  # noqa: PLC0415 - drivers are imported only when needed
    from sim.backends.containers.stack import open_stack  # noqa: PLC0415
    from sim.backends.containers.watchdog import start_watchdog  # noqa: PLC0415

    found = open_stack(connect(), resolve_stack_id(stack))
    # The watchdog resumes the stack if this process is killed.
    with state.ownership(found.id), start_watchdog(found.id) as watchdog, spinner(f"saving stack {found.id}"):
        paused_s = save_stack(found, file)
        watchdog.release()
    click.echo(f"{file}: stack {found.id}, {file.stat().st_size / _MIB:.0f} MiB; it was paused for {paused_s:.1f} s")
    click.echo("The file holds the stack's passwords: only you can read it (mode 0600).")
    for vault in found.plan.of_kind("vault"):
        click.echo(f"Not in it    what you wrote to {vault.name}: a new stack has only the entries that sim creates")
    click.echo(f"Restore it   sim snapshot restore {shlex.quote(str(file))}")


@snapshot.command()
@click.argument("file", type=click.Path(path_type=Path))
@options.new_stack_option
@options.port_option
@options.json_option
@click.pass_context
def restore(context: click.Context, *, file: Path, name: str, ports: tuple[str, ...], as_json: bool) -> None:
    """Start a new stack from the snapshot in FILE. The original stack may still be running."""
    from sim.backends.containers.data.snapshot import stack_spec  # noqa: PLC0415
    from sim.backends.containers.data.snapshot_file import opened  # noqa: PLC0415
    from sim.backends.containers.engine import connect  # noqa: PLC0415 - drivers are imported only when needed
    from sim.backends.containers.lifecycle import start_stack  # noqa: PLC0415
    from sim.backends.containers.network.taken_ports import require_free  # noqa: PLC0415

    options.check_stack_name(name)
    requested = requested_ports(ports)
    with opened(file) as saved:
        held = saved.state.stack
        plan = with_fixed_ports(held.plan, requested)
        client = connect()
        require_free(client, fixed_ports(plan))
        plan = _with_local_images(client, plan, parse_topology(held.topology, str(file)))
        check_budget(client, plan)
        order = stack_spec(saved, name, plan)
        say(f"{file}: stack {held.id}, saved at {saved.state.saved_at}")
        with (
            startup_progress(tuple(server.name for server in plan.servers)) as progress,
            start_stack(client, order, progress) as stack,
        ):
            stack.keep = True
    context.exit(print_started(stack, as_json=as_json))


def _with_local_images(client: docker.DockerClient, plan: Plan, topology: Topology) -> Plan:
    """The plan with the saved images where the engine has them, else with the same versions as this machine gets them.

    Raises RigError when one of them is other software or another version: it could not read the saved data.
    """
    from sim.backends.images.saved import image_as_saved  # noqa: PLC0415 - drivers are imported only when needed

    saved = dict.fromkeys([*(server.image for server in plan.servers), plan.pause_image, plan.tools_image])
    here = {image: image_as_saved(client, image, topology, say) for image in saved if image}
    return replace(
        plan,
        servers=tuple(replace(server, image=here[server.image]) for server in plan.servers),
        pause_image=here[plan.pause_image],
        tools_image=plan.tools_image and here[plan.tools_image],
    )
