"""``sim up``: starts the documented servers or the user's manifests, and leaves them running until ``sim down``."""

from __future__ import annotations

import json
import shlex
from collections.abc import Collection
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, Any

import click
from click.core import ParameterSource

from sim.cli import options
from sim.cli.grouped_help import GroupedHelp
from sim.cli.manifests.options import deployment_options
from sim.cli.stack.status_view import fault_warnings, print_status, status_document
from sim.cli.stack.welcome import welcome
from sim.cli.terminal.consent import yes_option
from sim.cli.terminal.progress import startup_progress
from sim.cli.terminal.spinner import say, spinner
from sim.documented.backends.preparing import StackOptions, check_names, complete_plan, prepare
from sim.documented.run.policy_options import check_policies, given_policies
from sim.documented.servers.kinds import KINDS
from sim.documented.servers.planning.fixed_ports import fixed_ports, requested_ports, with_fixed_ports
from sim.documented.servers.rabbitmq.balanced import balancer_ports
from sim.errors import EXIT_PASS, EXIT_UNKNOWN, BadInput
from sim.support.settings.project import Project, find_project, other_manifests
from sim.support.waiting import poll
from sim.topology.load import describe_same_servers, read_topology_file
from sim.topology.model import EnvironmentName
from sim.topology.names import chosen_environment
from sim.topology.plan.model import LOOPBACK, Plan
from sim.topology.plan.resolver import by_deployment, server_called

if TYPE_CHECKING:
    import docker

    from sim.documented.containers.lifecycle import StackSpec
    from sim.documented.containers.stack import DocumentedStack
    from sim.stacks.saved.state import StackState

_READY_AGAIN_S = 10.0
_NOT_CONFIGURATION = frozenset({"on", "name", "keep_on_failure", "as_json", "paths", "yes"})
_OF_MANIFESTS = ("paths", "values", "release", "namespace", "settings", "units", "pull", "build")
_OF_DOCUMENTED = ("on", "topology_path", "environment", "limits", "policies", "no_policies", "audit", "only", "also")
_COMPARED_BY_PLAN = frozenset(
    {"topology_path", "environment", "limits", "no_policies", "audit", "only", "also", "ports"}
)
"""Options that can be compared with a saved stack without getting any image."""


@click.command(
    cls=GroupedHelp,
    groups={
        "Your manifests": "--values --set --release --namespace --unit --build --pull --watch",
        "The documented platform": "--topology --env --only --with --on --limits --policies --no-policies --audit",
        "Any stack": "--image --server-versions --stack --port --keep-on-failure --yes --json",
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
    "--only", multiple=True, metavar="NAME,…", help="Start only these services or servers, and their dependencies."
)
@click.option(
    "--with",
    "also",
    multiple=True,
    metavar="NAME,…",
    help=f"Also start optional servers: {', '.join(name for name, kind in KINDS.items() if kind.on_request)}.",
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
    from sim.stacks.saved import cluster_state  # noqa: PLC0415 - slow to load

    manifests = {option: arguments.pop(option) for option in _OF_MANIFESTS}
    name, as_json = arguments["name"], arguments["as_json"]
    options.check_stack_name(name)
    options.mind_borrowed_stacks(name, warns=False)
    if not (name or manifests["paths"] or _given({"watch", *arguments, *manifests} - {"as_json"})):
        name = _stopped_with_its_data()
    manifests["paths"] = manifests["paths"] or _meant_deployment(name)
    if manifests["paths"]:
        _refuse_given(_OF_DOCUMENTED, "is for the documented platform", "omit it, or omit PATH")
        from sim.cli.manifests.up import up_manifests  # noqa: PLC0415

        manifests["images"] = arguments["images"]
        if watch:
            from sim.cli.manifests.watch import watch_manifests  # noqa: PLC0415

            _refuse_given(["as_json"], "prints one document, and --watch does not end", "sim status --json")
            watch_manifests(manifests, name, arguments["ports"], yes=yes)
        context.exit(up_manifests(manifests, name, arguments["ports"], yes=yes, as_json=as_json))
    _refuse_given(("watch", *_OF_MANIFESTS), "is for your own manifests", "sim up PATH")
    if name and cluster_state.has_manifests(name):
        _refuse_given(arguments.keys() - {"name", "as_json"}, f"would change nothing on {name}", "sim up PATH")
        from sim.cli.manifests.status import print_workloads  # noqa: PLC0415
        from sim.cli.manifests.up import resume_manifests  # noqa: PLC0415

        context.exit(print_workloads(resume_manifests(name), as_json=as_json))
    if not arguments["topology_path"] and (own := other_manifests(Path())):
        say(f"This starts the documented platform. For your manifests: sim up {shlex.quote(str(own))}")
    _up_documented(context, yes=yes, **arguments)


def _meant_deployment(stack_id: str) -> tuple[str, ...]:
    """Returns the project's default, or the one that this stack has. A stack of anything else is only resumed."""
    from sim.stacks.saved import cluster_state, state  # noqa: PLC0415 - slow to load

    deployments = list(find_project().deployments)
    if not deployments or _given(_OF_DOCUMENTED):
        return ()
    if stack_id not in {*state.remembered(), *cluster_state.remembered()}:
        return (deployments[0],)
    from sim.cli.manifests.up import deployment_of  # noqa: PLC0415

    return deployment_of(stack_id)


def _stopped_with_its_data() -> str:
    """Returns the stack that ``--keep-data`` or an interruption has stopped: this project's, or the only one."""
    from sim.cli.stack.other_project import is_of_another_project  # noqa: PLC0415
    from sim.stacks.inventory import meant_manifests  # noqa: PLC0415
    from sim.stacks.saved import checkpoints, restarts  # noqa: PLC0415

    stack_id = meant_manifests(None)
    if not stack_id or is_of_another_project(stack_id):
        return ""
    earlier = checkpoints.load(stack_id, checkpoints.SET_ASIDE)
    return stack_id if restarts.load(stack_id) or (earlier and earlier.stopped_after) else ""


def _given(names: Collection[str]) -> list[click.Option]:
    context = click.get_current_context()
    named = (each for each in context.command.params if each.name in names and isinstance(each, click.Option))
    return [each for each in named if context.get_parameter_source(each.name or "") is ParameterSource.COMMANDLINE]


def _refuse_given(names: Collection[str], why: str, next_step: str) -> None:
    for option in _given(names):
        raise BadInput(f"{option.opts[-1]} {why}.", next_step=next_step)


def _up_documented(
    context: click.Context,
    *,
    on: str,
    topology_path: Path | None,
    environment: EnvironmentName,
    limits: str,
    images: tuple[str, ...],
    policies: Path | None,
    no_policies: bool,
    audit: bool,
    only: tuple[str, ...],
    also: tuple[str, ...],
    name: str,
    ports: tuple[str, ...],
    keep_on_failure: bool,
    yes: bool,
    as_json: bool,
) -> None:
    with spinner("loading"):
        from sim.cli.stack.resuming import resume_stack  # noqa: PLC0415
        from sim.documented.containers.lifecycle import start_stack  # noqa: PLC0415
        from sim.engine.connection import connect  # noqa: PLC0415 - drivers are imported only when needed
        from sim.engine.network.taken_ports import require_free  # noqa: PLC0415

    if audit and no_policies:
        raise BadInput(
            "--audit counts what policies deny, and --no-policies disables them.", next_step="omit one of them"
        )
    from sim.stacks.saved import cluster_state  # noqa: PLC0415

    project = find_project()
    document = read_topology_file(topology_path, say)
    wanted = StackOptions(
        topology_path,
        environment,
        options.split_names(*only) or project.services,
        environment_limits=limits == "environment",
        enforce_limits=limits != "none",
        name=name,
        images=by_deployment(options.named_images(images), document.topology),
        enforce_policies=not no_policies,
        policies=given_policies(policies, say, none=no_policies),
        audit_policies=audit,
        also=options.split_names(*also),
    )
    if on == "kubernetes":
        from sim.cli.stack.up_on_kubernetes import up_on_kubernetes  # noqa: PLC0415

        if ports:
            raise BadInput("On Kubernetes no pod's port is published.", next_step="kubectl port-forward, not --port")
        context.exit(up_on_kubernetes(document, wanted, keep_on_failure=keep_on_failure, yes=yes, as_json=as_json))
    planned = check_names(document, wanted)
    if wanted.policies is not None:
        complete = complete_plan(document, chosen_environment(document.topology, environment))
        check_policies(wanted.policies, planned, complete, say)
    requested = requested_ports(ports or _project_ports(project, planned if only else None))
    fixed = fixed_ports(with_fixed_ports(planned, requested))
    client = connect()
    own_topology = document.text if topology_path else None
    stack = _stopped_stack(client, wanted, with_fixed_ports(planned, requested), own_topology)
    if stack is not None:
        say(f"stack {stack.id} keeps the topology and images that it was started with")
        if not resume_stack(stack):
            say(f"already up: stack {stack.id}")
        context.exit(print_started(stack, as_json=as_json))
    require_free(client, fixed, except_own=True)
    with spinner("getting the images"):
        order = prepare(client, document, wanted, say, planned)
    plan_on = order.plan_on
    order = replace(order, plan_on=lambda subnet: with_fixed_ports(plan_on(subnet), requested), load_balancer=True)
    stack = _running_stack(client, order)
    if stack is not None:
        if not resume_stack(stack):
            say(f"already up: stack {stack.id}")
    else:
        require_free(client, fixed)
        names = tuple(server.name for server in planned.servers)
        with (
            startup_progress(names) as progress,
            start_stack(client, order, progress, keep_on_failure=keep_on_failure) as stack,
        ):
            stack.keep = True
            cluster_state.mark_started(stack.id, Path.cwd())
    if audit:
        say(f"policies: audit mode, nothing is blocked; what they would deny: sim policy denied --stack {stack.id}")
    context.exit(print_started(stack, as_json=as_json))


def _project_ports(project: Project, part: Plan | None) -> tuple[str, ...]:
    """Returns the project's ports as ``--port`` takes them.

    Where ``--only`` chose a ``part`` of the stack, those of its servers.
    """
    found = []
    for name, port in project.ports.items():
        with suppress(BadInput):
            if part is not None:
                server_called(name.partition(":")[0], part)
            found.append(f"{name}={port}")
    return tuple(found)


def print_started(stack: DocumentedStack, *, as_json: bool) -> int:
    """Prints the stack's servers and what to do next; returns the exit code."""
    with spinner("probing the servers"):
        # On a busy machine one probe can time out although its server was ready a moment ago.
        rows = poll(
            stack.rows,
            stack.clock,
            deadline_s=_READY_AGAIN_S,
            satisfied=lambda found: all(row.state != "starting" for row in found),
        )
    status = status_document(stack.saved, rows)
    if as_json:
        click.echo(json.dumps(status, indent=2))
    else:
        next_steps = welcome(stack.id, stack.plan, rows)
        if ports := balancer_ports(stack.plan):
            next_steps = replace(next_steps, broker=f"http://{LOOPBACK}:{ports['management']}")
        print_status(stack.saved, rows, hints=[*next_steps.lines(stack.secrets), *fault_warnings(stack.id)])
    return EXIT_PASS if status["state"] == "ready" else EXIT_UNKNOWN


def _stopped_stack(
    client: docker.DockerClient, wanted: StackOptions, planned: Plan, own_topology: str | None
) -> DocumentedStack | None:
    """The stopped stack that the command means: by its name alone, or by the options that started it.

    Images and the packaged topology are not compared: they change with a release of sim, and the data has to outlast
    that.
    """
    from sim.documented.containers.outage import find_outage, has_ever_stopped  # noqa: PLC0415
    from sim.documented.containers.stack import open_stack  # noqa: PLC0415
    from sim.stacks.saved import state  # noqa: PLC0415

    given = _given_options()
    if not given <= _COMPARED_BY_PLAN:
        return None
    for stack_id in reversed(state.remembered()):
        if wanted.name not in {"", stack_id}:
            continue
        saved = state.load(stack_id)
        if not (saved.kept and saved.ready):
            continue
        by_name = bool(wanted.name) and not given
        same_topology = own_topology in {None, saved.topology}
        is_meant = by_name or (same_topology and _is_like(saved, wanted, planned))
        is_down = bool(find_outage(client, saved))
        # The command that resumed it can be repeated. With the user's own topology, a changed build has to be noticed.
        if is_meant and (is_down or (own_topology is None and has_ever_stopped(client, saved))):
            return open_stack(client, stack_id)
        if is_down and not wanted.name:
            say(f"stack {stack_id} has other options, and stays stopped. Resume it: sim up --stack {stack_id}")
    return None


def _given_options() -> set[str]:
    """The options on the command line that say what to start."""
    context = click.get_current_context()
    names = {option.name for option in context.command.params if option.name} - _NOT_CONFIGURATION
    return {name for name in names if context.get_parameter_source(name) is ParameterSource.COMMANDLINE}


def _is_like(saved: StackState, wanted: StackOptions, planned: Plan) -> bool:
    def outline(plan: Plan) -> tuple[object, ...]:
        servers = {server.name: (server.image.component, server.limits) for server in plan.servers}
        policies = {(policy.namespace, policy.name) for policy in plan.policies}
        return plan.platform, plan.environment, plan.audit_policies, servers, policies

    return (
        outline(saved.plan) == outline(planned)
        and (saved.enforce_limits, saved.enforce_policies) == (wanted.enforce_limits, wanted.enforce_policies)
        and fixed_ports(planned).items() <= fixed_ports(saved.plan).items()
    )


def _matches(memory: StackState, order: StackSpec) -> bool:
    """Whether the stack has the requested configuration, and at least the requested ports."""
    plan = order.plan_on("10.0.0.0/24")
    requested = fixed_ports(plan).items()
    if describe_same_servers(memory.topology, order.topology):
        order = replace(order, topology=memory.topology)
    return memory.configuration == order.configuration(plan) and requested <= fixed_ports(memory.plan).items()


def _running_stack(client: docker.DockerClient, order: StackSpec) -> DocumentedStack | None:
    """A running stack with the requested configuration. Raises BadInput when its name belongs to a different one."""
    from sim.documented.containers.outage import find_outage  # noqa: PLC0415
    from sim.documented.containers.stack import find_or_reclaim_stack, open_stack  # noqa: PLC0415
    from sim.stacks.saved import state  # noqa: PLC0415

    if not order.name:
        memories = (state.load(stack_id) for stack_id in state.remembered())
        same = [saved.id for saved in memories if saved.kept and saved.ready and _matches(saved, order)]
        return open_stack(client, same[-1]) if same else None
    memory = find_or_reclaim_stack(client, order.name)
    if memory is None:
        return None
    if memory.ready and not _matches(memory, order) and find_outage(client, memory):
        raise BadInput(
            f"Stack {order.name!r} is stopped, and has another configuration.",
            next_step=f"sim up --stack {order.name} without other options, which resumes it as it was; or another name",
        )
    if not memory.ready or not _matches(memory, order):
        state_of = "is up with another configuration" if memory.ready else "failed to start and was kept for inspection"
        raise BadInput(
            f"Stack {order.name!r} {state_of}.",
            next_step=f"another --stack name; or sim down --stack {order.name}, which deletes its data",
        )
    return open_stack(client, memory.id)
