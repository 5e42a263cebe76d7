"""``sim snapshot``: saves a running stack with its data in one file, and restores it."""

from __future__ import annotations

import os
import shlex
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING

import click
from click.core import ParameterSource

from sim.cli import options
from sim.cli.terminal.consent import require_consent, yes_option
from sim.cli.terminal.progress import startup_progress
from sim.cli.terminal.spinner import say, spinner
from sim.documented.backends.preparing import check_budget
from sim.documented.servers.planning.fixed_ports import fixed_ports, requested_ports, with_fixed_ports
from sim.errors import BadInput
from sim.support.plain import mapping
from sim.support.wrapping import wrapped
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
@click.option("--yes", is_flag=True, help="Do not ask before a restart that loses memory, or replacing another FILE.")
def save(*, file: Path, stack: str | None, yes: bool) -> None:
    """Save a running stack to FILE. It includes databases, queues, messages, cache, objects and passwords.

    The stack is paused while it is copied.
    """
    from sim.documented.containers.data.snapshot import save as save_stack  # noqa: PLC0415
    from sim.documented.containers.stack import open_stack  # noqa: PLC0415
    from sim.engine.connection import connect  # noqa: PLC0415
    from sim.stacks.inventory import meant_manifests, resolve_stack_id  # noqa: PLC0415
    from sim.stacks.saved import state  # noqa: PLC0415 - drivers are imported only when needed
    from sim.stacks.watchdog import start_watchdog  # noqa: PLC0415

    if own := meant_manifests(stack):
        from sim.cli.manifests.snapshot import save_manifests  # noqa: PLC0415

        _ask_before_replacing(file, own, yes=yes)
        logins = save_manifests(own, file, yes=yes)
        click.echo(f"{file}: stack {own}, {file.stat().st_size / _MIB:.0f} MiB")
        click.echo("Only you can read it (mode 0600). It has your data, your manifests, and")
        click.echo("these values of Secrets, which your workloads read:" if logins else "no value of a Secret.")
        for login in logins:
            click.echo(wrapped(login, "  ", "    "))
        click.echo(f"Restore it   sim snapshot restore {shlex.quote(str(file))}")
        return
    found = open_stack(connect(), resolve_stack_id(stack))
    _ask_before_replacing(file, found.id, found.saved.created_at, yes=yes)
    # The watchdog resumes the stack if this process is killed.
    with state.ownership(found.id), start_watchdog(found.id) as watchdog, spinner(f"saving stack {found.id}"):
        paused_s = save_stack(found, file)
        watchdog.release()
    summary = f"stack {found.id}, {file.stat().st_size / _MIB:.0f} MiB; it was paused for {paused_s:.1f} s"
    _print_saved(file, summary)


def _ask_before_replacing(file: Path, stack_id: str, created_at: str = "", *, yes: bool) -> None:
    """Only an earlier snapshot of the same stack is replaced unasked. Raises BadInput.

    ``created_at`` tells the stack from a removed one of its name, where its snapshots record that.
    """
    from sim.stacks.saved.snapshot_file import opened  # noqa: PLC0415

    if not os.path.isfile(file) or not file.stat().st_size:  # noqa: PTH113 - never raises
        return
    try:
        with opened(file) as archive:
            held = mapping(archive.header.get("stack"))
    except BadInput:
        risk = f"{file} exists, and is no snapshot that this sim can read"
    else:
        if held.get("id") == stack_id and (not created_at or held.get("created_at") == created_at):
            return
        risk = f"{file} has the data of another stack: {held.get('id')}, saved at {archive.saved_at}"
    require_consent("Replacing that file", [risk], yes=yes, consent="--yes, or name another file")


def _print_saved(file: Path, summary: str) -> None:
    click.echo(f"{file}: {summary}")
    click.echo("The file holds the stack's passwords: only you can read it (mode 0600).")
    click.echo(f"Restore it   sim snapshot restore {shlex.quote(str(file))}")


@snapshot.command()
@click.argument("file", type=click.Path(path_type=Path))
@options.new_stack_option
@options.port_option
@yes_option
@options.json_option
@click.pass_context
def restore(context: click.Context, *, file: Path, name: str, ports: tuple[str, ...], yes: bool, as_json: bool) -> None:
    """Start a new stack from the snapshot in FILE. The original stack may still be running.

    A snapshot of your own manifests replaces the data of the stack that --stack names, if that is up. Without
    --stack it asks before it does that to this project's.
    """
    from sim.cli.stack.up_documented import print_started  # noqa: PLC0415
    from sim.documented.containers.data.snapshot import stack_spec  # noqa: PLC0415
    from sim.documented.containers.lifecycle import start_stack  # noqa: PLC0415
    from sim.engine.connection import connect  # noqa: PLC0415 - drivers are imported only when needed
    from sim.engine.network.taken_ports import require_free  # noqa: PLC0415
    from sim.stacks.saved import cluster_state  # noqa: PLC0415
    from sim.stacks.saved.snapshot_file import OF_MANIFESTS, Snapshot, opened  # noqa: PLC0415

    options.check_stack_name(name)
    requested = requested_ports(ports)
    with opened(file) as archive:
        if archive.schema == OF_MANIFESTS:
            from sim.cli.manifests.snapshot import restore_manifests  # noqa: PLC0415

            is_named = context.get_parameter_source("name") is ParameterSource.COMMANDLINE
            context.exit(restore_manifests(archive, name, ports, is_named=is_named, yes=yes, as_json=as_json))
        if cluster_state.has_manifests(name):
            raise BadInput(
                f"{file} is of the documented platform, and {name} runs your manifests.",
                next_step="another --stack name",
            )
        saved = Snapshot(archive)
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
            cluster_state.mark_started(stack.id, Path.cwd())
    context.exit(print_started(stack, as_json=as_json))


def _with_local_images(client: docker.DockerClient, plan: Plan, topology: Topology) -> Plan:
    """The plan with the saved images where the engine has them, else with the same versions as this machine gets them.

    Raises RigError when one of them is other software or another version: it could not read the saved data.
    """
    from sim.engine.images.saved import image_as_saved  # noqa: PLC0415 - drivers are imported only when needed

    saved = dict.fromkeys([*(server.image for server in plan.servers), plan.pause_image, plan.tools_image])
    here = {image: image_as_saved(client, image, topology, say) for image in saved if image}
    return replace(
        plan,
        servers=tuple(replace(server, image=here[server.image]) for server in plan.servers),
        pause_image=here[plan.pause_image],
        tools_image=plan.tools_image and here[plan.tools_image],
    )
