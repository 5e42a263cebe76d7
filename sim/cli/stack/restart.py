"""``sim restart``: restarts servers of a running stack as Kubernetes would."""

from __future__ import annotations

import sys
from typing import TYPE_CHECKING

import click

from sim.cli import options
from sim.cli.terminal.consent import require_consent, yes_option
from sim.cli.terminal.fitting import fit_to_terminal
from sim.cli.terminal.spinner import spinner
from sim.errors import RigError

if TYPE_CHECKING:
    from sim.stacks.live_stack import LiveStack


@click.command()
@click.argument("names", nargs=-1, required=True, metavar="NAME…")
@options.stack_option
@yes_option
def restart(*, names: tuple[str, ...], stack: str | None, yes: bool) -> None:
    """Restart servers or services gracefully (SIGTERM, grace period), and wait until they are ready.

    \b
    sim restart orders                 the service's pods, one after the other
    sim restart redis products-service-mysql
    """  # noqa: D301 - the control character makes click keep the line breaks below it
    from sim.develop.opening import data_at_risk, runs_manifests  # noqa: PLC0415 - drivers are imported only when needed
    from sim.documented.containers.pod.restarting import restart as restart_server  # noqa: PLC0415
    from sim.documented.servers.kinds import KINDS  # noqa: PLC0415
    from sim.stacks.saved import exercise  # noqa: PLC0415
    from sim.testing.any_stack import open_meant  # noqa: PLC0415 - drivers are imported only when needed
    from sim.topology.plan.resolver import pods_called  # noqa: PLC0415 - drivers are imported only when needed

    found = open_meant(stack)
    servers = pods_called(names, found.plan)
    require_consent("A restart", data_at_risk(found, "restart", [server.name for server in servers]), yes=yes)
    width = max(len(server.name) for server in servers)
    with exercise.ownership(found.id):
        exercise.note_command(found.id, f"sim restart {' '.join(server.name for server in servers)}")
        # The last replica first, as a StatefulSet is restarted: the others serve meanwhile.
        for server in reversed(servers):
            with spinner(f"restarting {server.name}"):
                done = restart_server(server, found.control, found.clock)
                if runs_manifests(found):
                    found.await_address(server.app)
                elif KINDS[server.kind].cluster_name and _all_nodes_run(found):
                    found.wait_for_cluster()
            ended = f"killed after its grace period of {server.stop_grace_s:g} s" if done.killed else "ended"
            line = (
                f"{server.name:<{width}}  ready after {done.stop_s + done.ready_s:.1f} s"
                f" ({ended} in {done.stop_s:.1f} s, started in {done.ready_s:.1f} s)"
            )
            click.echo(fit_to_terminal(line, sys.stdout))
        _forget_ended_faults(found, {server.name for server in servers})
    if runs_manifests(found) and (old := sorted(found.outdated() & {server.app for server in servers})):
        raise RigError(f"The old version of {', '.join(old)} still serves.", next_step=f"sim logs {old[0]}")


def _forget_ended_faults(stack: LiveStack, restarted: set[str]) -> None:
    """A kill or a stop is over once all its servers run again."""
    from sim.stacks.saved import active_faults  # noqa: PLC0415 - slow to load

    for fault in active_faults.load(stack.id):
        stopped = {step.server for step in fault.undo_steps}
        only_stops = all(step.verb == "start" for step in fault.undo_steps) and stopped & restarted
        if only_stops and all(stack.engine.state(server).state == "running" for server in stopped):
            active_faults.clear(stack.id, fault)


def _all_nodes_run(stack: LiveStack) -> bool:
    """No cluster is complete while one of its nodes is down. That one may be the next to be restarted."""
    from sim.documented.servers.kinds import KINDS  # noqa: PLC0415 - slow to load

    states = stack.engine.states()
    return all(states[server.name] == "running" for server in stack.plan.servers if KINDS[server.kind].cluster_name)
