"""Switches a running stack to other images of its services, for comparisons of two builds."""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import replace

from sim.documented.containers.pod.pods import PodEngine
from sim.documented.containers.stack import DocumentedStack, pod_settings
from sim.errors import RigError
from sim.topology.plan.model import Plan

READY_S = 60.0


def with_plan(stack: DocumentedStack, plan: Plan) -> DocumentedStack:
    """The same stack with another plan for the same pods; starts nothing. Raises RigError when the pods differ."""
    if [(s.name, s.address) for s in plan.servers] != [(s.name, s.address) for s in stack.plan.servers]:
        raise RigError("The two builds need different stacks: their pods differ.")
    saved = replace(stack.saved, plan=plan)
    return DocumentedStack(saved, PodEngine(stack.engine.client, plan, pod_settings(saved)), stack.clock)


def renew(stack: DocumentedStack, deployments: Collection[str]) -> None:
    """Replace these deployments' containers with ones from the plan's images and wait until they are ready.

    Raises RigError with the end of the container's log when one does not become ready.
    """
    pods = [server for server in stack.plan.servers if server.app in deployments]
    for pod in pods:
        stack.engine.renew(pod.name)
    for pod in pods:
        try:
            stack.wait_ready(pod.name, deadline_s=READY_S)
        except RigError as error:
            said = " ".join(stack.logs(pod.name).split())[-300:]
            raise RigError(
                f"{pod.name} was not ready within {READY_S:.0f} s as {pod.image.reference}.",
                evidence=f"{stack.control.state(pod.name).state}; last log: {said!r}",
                next_step="run this image by itself: sim up --image",
            ) from error
