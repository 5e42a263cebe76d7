"""``sim up``: starts the documented servers or the user's manifests, and leaves them running until ``sim down``."""
# ruff: noqa: PLC0415 - each kind of stack is imported only once the options have chosen it

from __future__ import annotations

import shlex
from collections.abc import Collection
from pathlib import Path
from typing import Any

import click
from click.core import ParameterSource

from sim.cli import options
from sim.cli.grouped_help import GroupedHelp
from sim.cli.loading import loading
from sim.cli.manifests.options import deployment_options
from sim.cli.stack.other_project import is_of_another_project
from sim.cli.terminal.consent import yes_option
from sim.cli.terminal.spinner import say
from sim.documented.servers.kinds import KINDS
from sim.errors import BadInput
from sim.stacks.inventory import meant_manifests
from sim.stacks.saved import cluster_state, state
from sim.support.settings.project import find_project, other_manifests

_OF_MANIFESTS = ("paths", "values", "release", "namespace", "settings", "units", "pull", "build")
_OF_DOCUMENTED = ("on", "topology_path", "environment", "limits", "policies", "no_policies", "audit", "also")
_OPTIONAL_SERVERS = ", ".join(name for name, kind in KINDS.items() if kind.on_request)


@click.command(
    cls=GroupedHelp,
    groups={
        "Your manifests": "--values --set --release --namespace --unit --build --pull --watch",
        "The documented platform": "--topology --env --with --on --limits --policies --no-policies --audit",
        "Any stack": "--only --image --server-versions --stack --port --keep-on-failure --yes --json",
    },
    common="--build --watch --pull --image --values --set --namespace --only --stack --port",
)
@deployment_options
@click.option(
    "--watch", is_flag=True, help="Go on, and apply, build or copy each change of your files. Implies --build."
)
@options.on_option
@options.topology_option
@options.environment_option
@options.limits_option
@options.server_versions_option
@options.image_option
@options.policies_option
@click.option(
    "--audit",
    is_flag=True,
    help="Audit mode: block nothing, and count what the policies would deny. See 'sim policy denied'.",
)
@click.option(
    "--only",
    multiple=True,
    metavar="NAME,…",
    help="Start only these workloads, services or servers, and what they need.",
)
@click.option(
    "--with",
    "also",
    multiple=True,
    metavar="NAME,…",
    help=f"Also start optional servers: {_OPTIONAL_SERVERS}.",
)
@options.new_stack_option
@options.port_option
@click.option("--keep-on-failure", is_flag=True, help="Keep a stack that failed to start, for inspection.")
@yes_option
@options.json_option
@click.pass_context
def up(context: click.Context, /, *, yes: bool, watch: bool, **arguments: Any) -> None:
    """Start your own manifests, or the documented servers, and leave them running.

    sim starts what step 3 of sim verify does: a deployment of sim.toml, paths, or with - a pipe. Run it again to apply
    changes. See 'sim docs develop'. Without an argument, it starts the default deployment, or if sim.toml has none,
    the documented servers.

    A stack that has stopped, after a reboot or a server's crash, is resumed with its data, ports and NetworkPolicies.
    """
    manifests = {option: arguments.pop(option) for option in _OF_MANIFESTS}
    name, as_json = arguments["name"], arguments["as_json"]
    options.check_stack_name(name)
    options.mind_borrowed_stacks(name, warns=False)

    choosing_options = {"watch", *arguments, *manifests} - {"as_json"}
    if not (name or manifests["paths"] or _given_options(choosing_options)):
        name = _stack_stopped_with_its_data()
    manifests["paths"] = manifests["paths"] or _default_deployment(name)

    if manifests["paths"]:
        _reject_options(_OF_DOCUMENTED, "is for the documented platform", "omit it, or omit PATH")
        manifests |= {"images": arguments["images"], "part": arguments["only"], "stack": name}
        context.exit(_up_manifests(manifests, name, arguments["ports"], watch=watch, yes=yes, as_json=as_json))

    _reject_options(("watch", *_OF_MANIFESTS), "is for your own manifests", "sim up PATH")
    if name and cluster_state.has_manifests(name):
        _reject_options(arguments.keys() - {"name", "as_json"}, f"would change nothing on {name}", "sim up PATH")
        context.exit(_resume_manifests(name, as_json=as_json))

    if not arguments["topology_path"] and (path := other_manifests(Path())):
        say(f"This starts the documented platform. For your manifests: sim up {shlex.quote(str(path))}")
    with loading():
        from sim.cli.stack.up_documented import up_documented

    context.exit(up_documented(yes=yes, **arguments))


def _up_manifests(
    manifests: dict[str, Any], name: str, ports: tuple[str, ...], *, watch: bool, yes: bool, as_json: bool
) -> int:
    """Starts the user's manifests, or applies their changes. Returns the exit code."""
    with loading():
        from sim.cli.manifests.up import up_manifests

    if watch:
        from sim.cli.manifests.watch import watch_manifests

        _reject_options(["as_json"], "prints one document, and --watch does not end", "sim status --json")
        watch_manifests(manifests, name, ports, yes=yes)
    return up_manifests(manifests, name, ports, yes=yes, as_json=as_json)


def _resume_manifests(name: str, *, as_json: bool) -> int:
    """Resumes a stack of the user's manifests as it was. Returns the exit code."""
    with loading():
        from sim.cli.manifests.status import print_workloads
        from sim.cli.manifests.up import resume_manifests

    return print_workloads(resume_manifests(name), as_json=as_json)


def _default_deployment(stack_id: str) -> tuple[str, ...]:
    """Returns the deployment of sim.toml to start: the one that this stack has, or for a new stack the first.

    It is empty for a stack that was started from anything else, which is only resumed.
    """
    deployments = list(find_project().deployments)
    if not deployments or _given_options(_OF_DOCUMENTED):
        return ()
    if stack_id not in {*state.remembered(), *cluster_state.remembered()}:
        return (deployments[0],)
    with loading():
        from sim.cli.manifests.up import deployment_of

    return deployment_of(stack_id, has_new_part=bool(_given_options(["only"])))


def _stack_stopped_with_its_data() -> str:
    """Returns the stack that ``--keep-data`` or an interruption has stopped: this project's, or the only one."""
    stack_id = meant_manifests(None)
    if not stack_id or is_of_another_project(stack_id):
        return ""
    from sim.stacks.saved import checkpoints, restarts

    set_aside = checkpoints.load(stack_id, checkpoints.SET_ASIDE)
    if restarts.load(stack_id) or (set_aside and set_aside.stopped_after):
        return stack_id
    return ""


def _given_options(names: Collection[str]) -> list[click.Option]:
    """Returns those of these options that are on the command line."""
    context = click.get_current_context()
    given = []
    for option in context.command.params:
        is_on_command_line = context.get_parameter_source(option.name or "") is ParameterSource.COMMANDLINE
        if isinstance(option, click.Option) and option.name in names and is_on_command_line:
            given.append(option)
    return given


def _reject_options(names: Collection[str], why: str, next_step: str) -> None:
    """Raises BadInput for the first of these options that is on the command line."""
    if given := _given_options(names):
        raise BadInput(f"{given[0].opts[-1]} {why}.", next_step=next_step)
