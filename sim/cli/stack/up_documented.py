"""``sim up`` for the documented platform: resumes or reuses the requested stack, or starts a new one."""

from __future__ import annotations

import json
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING

import click
from click.core import ParameterSource

from sim.cli import options
from sim.cli.stack.resuming import resume_stack
from sim.cli.stack.status_view import fault_warnings, print_status, status_document
from sim.cli.stack.welcome import welcome
from sim.cli.terminal.progress import startup_progress
from sim.cli.terminal.spinner import say, spinner
from sim.documented.backends.preparing import StackOptions, check_names, complete_plan, prepare
from sim.documented.containers.lifecycle import StackSpec, start_stack
from sim.documented.containers.outage import find_outage, has_ever_stopped
from sim.documented.containers.stack import DocumentedStack, find_or_reclaim_stack, open_stack
from sim.documented.run.policy_options import check_policies, given_policies
from sim.documented.servers.planning.fixed_ports import fixed_ports, requested_ports, with_fixed_ports
from sim.documented.servers.rabbitmq.balanced import balancer_ports
from sim.engine.connection import connect
from sim.engine.network.taken_ports import require_free
from sim.errors import EXIT_PASS, EXIT_UNKNOWN, BadInput
from sim.stacks.saved import cluster_state, state
from sim.stacks.saved.state import StackState
from sim.support.settings.project import Project, find_project
from sim.support.waiting import poll
from sim.topology.load import TopologyFile, describe_same_servers, read_topology_file
from sim.topology.model import EnvironmentName
from sim.topology.names import chosen_environment
from sim.topology.plan.model import LOOPBACK, Plan
from sim.topology.plan.resolver import by_deployment, server_called

if TYPE_CHECKING:
    import docker

_READY_AGAIN_S = 10.0
_NOT_CONFIGURATION = frozenset({"on", "name", "keep_on_failure", "as_json", "paths", "yes"})
_COMPARED_BY_PLAN = frozenset(
    {"topology_path", "environment", "limits", "no_policies", "audit", "only", "also", "ports"}
)
"""Options that can be compared with a saved stack without getting any image."""


def up_documented(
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
) -> int:
    """Takes the options of ``sim up``, and returns its exit code."""
    if audit and no_policies:
        raise BadInput(
            "--audit counts what policies deny, and --no-policies disables them.", next_step="omit one of them"
        )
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
        from sim.cli.stack.up_on_kubernetes import up_on_kubernetes  # noqa: PLC0415 - slow to load

        if ports:
            raise BadInput("On Kubernetes no pod's port is published.", next_step="kubectl port-forward, not --port")
        return up_on_kubernetes(document, wanted, keep_on_failure=keep_on_failure, yes=yes, as_json=as_json)

    planned = check_names(document, wanted)
    if wanted.policies is not None:
        complete = complete_plan(document, chosen_environment(document.topology, environment))
        check_policies(wanted.policies, planned, complete, say)
    ports = ports or _project_ports(project, planned if only else None)
    stack = _up_in_containers(document, wanted, planned, ports, keep_on_failure=keep_on_failure)
    return print_started(stack, as_json=as_json)


def _up_in_containers(
    document: TopologyFile, wanted: StackOptions, planned: Plan, ports: tuple[str, ...], *, keep_on_failure: bool
) -> DocumentedStack:
    """Returns the requested stack, running: a stopped one that it resumes, one that is up already, or a new one."""
    requested = requested_ports(ports)
    planned_with_ports = with_fixed_ports(planned, requested)
    host_ports = fixed_ports(planned_with_ports)
    client = connect()

    users_topology = document.text if wanted.topology_path else None
    stack = _find_stopped_stack(client, wanted, planned_with_ports, users_topology)
    if stack is not None:
        say(f"stack {stack.id} keeps the topology and images that it was started with")
        _resume(stack)
        return stack

    require_free(client, host_ports, except_own=True)
    with spinner("getting the images"):
        spec = prepare(client, document, wanted, say, planned)
    plan_on = spec.plan_on
    spec = replace(spec, plan_on=lambda subnet: with_fixed_ports(plan_on(subnet), requested), load_balancer=True)

    stack = _find_running_stack(client, spec)
    if stack is not None:
        _resume(stack)
    else:
        require_free(client, host_ports)
        stack = _start(client, spec, planned, keep_on_failure=keep_on_failure)
    if wanted.audit_policies:
        say(f"policies: audit mode, nothing is blocked; what they would deny: sim policy denied --stack {stack.id}")
    return stack


def _resume(stack: DocumentedStack) -> None:
    if not resume_stack(stack):
        say(f"already up: stack {stack.id}")


def _start(client: docker.DockerClient, spec: StackSpec, planned: Plan, *, keep_on_failure: bool) -> DocumentedStack:
    """Starts a new stack, and keeps it after this process ends."""
    names = tuple(server.name for server in planned.servers)
    with (
        startup_progress(names) as progress,
        start_stack(client, spec, progress, keep_on_failure=keep_on_failure) as stack,
    ):
        stack.keep = True
        cluster_state.mark_started(stack.id, Path.cwd())
    return stack


def _project_ports(project: Project, part: Plan | None) -> tuple[str, ...]:
    """Returns the project's ports as ``--port`` takes them.

    Where ``--only`` chose a ``part`` of the stack, it returns only the ports of those servers.
    """
    ports = []
    for name, port in project.ports.items():
        if part is None or _has_server(part, name.partition(":")[0]):
            ports.append(f"{name}={port}")
    return tuple(ports)


def _has_server(plan: Plan, name: str) -> bool:
    try:
        server_called(name, plan)
    except BadInput:
        return False
    return True


def print_started(stack: DocumentedStack, *, as_json: bool) -> int:
    """Prints the stack's servers and what to do next; returns the exit code."""
    with spinner("probing the servers"):
        # On a busy machine one probe can time out although its server was ready a moment ago.
        rows = poll(
            stack.rows,
            stack.clock,
            deadline_s=_READY_AGAIN_S,
            satisfied=lambda rows: all(row.state != "starting" for row in rows),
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


def _find_stopped_stack(
    client: docker.DockerClient, wanted: StackOptions, planned: Plan, users_topology: str | None
) -> DocumentedStack | None:
    """Finds the stopped stack that the command means: by its name alone, or by the options that started it.

    Images and the packaged topology are not compared: they change with a release of sim, and the data has to outlast
    that.
    """
    given = _given_configuration()
    if not given <= _COMPARED_BY_PLAN:
        return None
    is_meant_by_name = bool(wanted.name) and not given
    for stack_id in reversed(state.remembered()):
        if wanted.name and wanted.name != stack_id:
            continue
        saved = state.load(stack_id)
        if not (saved.kept and saved.ready):
            continue
        has_same_topology = users_topology is None or users_topology == saved.topology
        is_meant = is_meant_by_name or (has_same_topology and _has_same_options(saved, wanted, planned))
        is_stopped = bool(find_outage(client, saved))
        # The command that resumed it can be repeated. With the user's own topology, a changed build has to be noticed.
        if is_meant and (is_stopped or (users_topology is None and has_ever_stopped(client, saved))):
            return open_stack(client, stack_id)
        if is_stopped and not wanted.name:
            say(f"stack {stack_id} has other options, and stays stopped. Resume it: sim up --stack {stack_id}")
    return None


def _given_configuration() -> set[str]:
    """Returns the names of the options on the command line that say what to start."""
    context = click.get_current_context()
    names = {option.name for option in context.command.params if option.name} - _NOT_CONFIGURATION
    return {name for name in names if context.get_parameter_source(name) is ParameterSource.COMMANDLINE}


def _has_same_options(saved: StackState, wanted: StackOptions, planned: Plan) -> bool:
    """Whether the stack has the requested servers, limits, policies and ports, whatever its images are."""
    return (
        _outline(saved.plan) == _outline(planned)
        and saved.enforce_limits == wanted.enforce_limits
        and saved.enforce_policies == wanted.enforce_policies
        and _has_ports_of(saved.plan, planned)
    )


def _outline(plan: Plan) -> tuple[object, ...]:
    """Returns the parts of a plan that the options decide."""
    servers = {server.name: (server.image.component, server.limits) for server in plan.servers}
    policies = {(policy.namespace, policy.name) for policy in plan.policies}
    return plan.platform, plan.environment, plan.audit_policies, servers, policies


def _has_ports_of(plan: Plan, requested: Plan) -> bool:
    """Whether the plan has at least the fixed ports of the requested one."""
    return fixed_ports(requested).items() <= fixed_ports(plan).items()


def _matches(saved: StackState, spec: StackSpec) -> bool:
    """Whether the stack has the requested configuration, and at least the requested ports."""
    plan = spec.plan_on("10.0.0.0/24")
    if describe_same_servers(saved.topology, spec.topology):
        spec = replace(spec, topology=saved.topology)
    return saved.configuration == spec.configuration(plan) and _has_ports_of(saved.plan, plan)


def _find_running_stack(client: docker.DockerClient, spec: StackSpec) -> DocumentedStack | None:
    """Finds a kept stack with the requested configuration. Raises BadInput when its name belongs to another one."""
    if not spec.name:
        newest_match = None
        for stack_id in state.remembered():
            candidate = state.load(stack_id)
            if candidate.kept and candidate.ready and _matches(candidate, spec):
                newest_match = candidate.id
        return open_stack(client, newest_match) if newest_match else None

    saved = find_or_reclaim_stack(client, spec.name)
    if saved is None:
        return None
    if saved.ready and _matches(saved, spec):
        return open_stack(client, saved.id)
    if saved.ready and find_outage(client, saved):
        raise BadInput(
            f"Stack {spec.name!r} is stopped, and has another configuration.",
            next_step=f"sim up --stack {spec.name} without other options, which resumes it as it was; or another name",
        )
    problem = "is up with another configuration" if saved.ready else "failed to start and was kept for inspection"
    raise BadInput(
        f"Stack {spec.name!r} {problem}.",
        next_step=f"another --stack name; or sim down --stack {spec.name}, which deletes its data",
    )
