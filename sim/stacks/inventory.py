"""Which stack is meant, the states of its containers, and its published ports; one call to the engine for each answer.

Imports no driver and nothing that starts pods, so that ``sim ls`` and ``sim env`` answer quickly.
"""

from __future__ import annotations

import difflib
import shlex
from pathlib import Path
from typing import TYPE_CHECKING

from sim.engine import labels
from sim.engine.connection import no_answer
from sim.errors import BadInput, NeedsDocumentedPlatform, RigError
from sim.stacks.saved import cluster_state, state
from sim.support.settings.project import default_stack
from sim.topology.plan.model import Plan

if TYPE_CHECKING:
    import docker


def meant_cluster(stack: str | None) -> str | None:
    """The cluster of that name; without a name, this project's or the only one, while no stack is up."""
    clusters, stack = cluster_state.remembered(), stack or default_stack()
    if stack:
        return stack if stack in clusters else None
    clusters = developed_here() or clusters
    return clusters[0] if len(clusters) == 1 and not state.remembered() else None


def meant_manifests(stack: str | None) -> str | None:
    """As :func:`meant_cluster`, but only one that runs the user's own manifests."""
    cluster = meant_cluster(stack)
    return cluster if cluster and cluster_state.has_manifests(cluster) else None


def developed_here() -> tuple[str, ...]:
    """Returns the stacks of ``sim up PATH`` whose project the current folder is in."""
    projects = {name: cluster_state.developed_in(name) for name in cluster_state.remembered()}
    return tuple(name for name, project in projects.items() if project and Path.cwd().is_relative_to(project))


def resolve_stack_id(stack: str | None) -> str:
    """The named stack, the project's, or the only one. Raises BadInput when there is none, or several."""
    known, named, stack = state.remembered(), stack, stack or default_stack()
    if own := meant_manifests(stack):
        raise NeedsDocumentedPlatform(f"This command needs the documented platform, and {own} runs your own manifests.")
    if cluster := meant_cluster(stack):
        raise BadInput(
            f"{cluster!r} is a Kubernetes cluster, and this command is for stacks of plain containers.",
            next_step="kubectl logs, exec or port-forward (sim cluster kubeconfig); "
            f"sim status --stack {cluster}, also with --secrets; sim run --stack {cluster}",
        )
    if stack:
        if stack not in known:
            start = f"sim up --stack {shlex.quote(stack)}" if named else "sim up"
            if named and (near := difflib.get_close_matches(stack, known, n=1)):
                start = f"did you mean {near[0]}? For a new one: {start}"
            raise BadInput(f"No stack {stack!r}.", evidence=f"known: {', '.join(known) or 'none'}", next_step=start)
        return stack
    known += developed_here() if known else tuple(filter(cluster_state.has_manifests, cluster_state.remembered()))
    if not known:
        raise BadInput("No stack is up.", next_step="sim up")
    if not state.remembered():  # one cluster alone would have been meant
        up = ", ".join(cluster_state.remembered())
        raise BadInput(f"Several stacks or clusters are up: {up}.", next_step=f"--stack {known[-1]}")
    if len(known) > 1:
        raise BadInput(f"Several stacks are up: {', '.join(known)}.", next_step=f"--stack {known[-1]}")
    return known[0]


def server_states(client: docker.DockerClient, stack_id: str, plan: Plan) -> dict[str, str]:
    """Server → state of its main container (running, exited, paused, …, missing). Raises RigError without an answer."""
    try:
        found = client.api.containers(all=True, filters=_with_role(stack_id, labels.ROLE_SERVER))
    except OSError as error:  # the engine's API errors are OSErrors, too
        raise RigError("The engine does not answer.", evidence=str(error)[:500], next_step="sim doctor") from error
    seen = {container["Labels"][labels.SERVER]: container["State"] for container in found}
    return {server.name: seen.get(server.name, "missing") for server in plan.servers}


def published_ports(client: docker.DockerClient, stack_id: str) -> dict[str, dict[int, int]]:
    """Running pod → container port → port on loopback. Raises OSError when the engine does not answer."""
    return {
        pause["Labels"][labels.SERVER]: {p["PrivatePort"]: p["PublicPort"] for p in pause["Ports"] if "PublicPort" in p}
        for pause in client.api.containers(filters=_with_role(stack_id, labels.ROLE_PAUSE))
    }


def has_stopped_pods(client: docker.DockerClient, stack_id: str) -> bool:
    """Whether a pause container has exited, as after a reboot; no fault does that."""
    return _has_exited(client, stack_id, labels.ROLE_PAUSE)


def has_stopped_balancer(client: docker.DockerClient, stack_id: str) -> bool:
    """Whether the stack has a load balancer for RabbitMQ that has exited."""
    return _has_exited(client, stack_id, labels.ROLE_BALANCER)


def is_stopped(client: docker.DockerClient, stack_id: str) -> bool:
    """Whether the stack has to be resumed before its servers can be started, or its faults healed."""
    return state.resume_marker(stack_id).exists() or has_stopped_pods(client, stack_id)


def refuse_stopped(client: docker.DockerClient, stack_id: str) -> None:
    """Raises RigError for a stack with stopped pods."""
    if has_stopped_pods(client, stack_id):
        raise RigError(f"Stack {stack_id} is stopped.", next_step=f"sim up --stack {stack_id}, which resumes it")


def _has_exited(client: docker.DockerClient, stack_id: str, role: str) -> bool:
    try:
        return bool(client.api.containers(all=True, filters={**_with_role(stack_id, role), "status": ["exited"]}))
    except OSError as error:
        raise no_answer(error) from error


def _with_role(stack_id: str, role: str) -> dict[str, list[str]]:
    return {"label": [f"{labels.STACK}={stack_id}", f"{labels.ROLE}={role}"]}
