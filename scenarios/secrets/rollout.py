"""Starts and replaces a Deployment's pods with the variables of a Secret, as Kubernetes does."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from contextlib import contextmanager

from sim.checks import operations as ops
from sim.documented.topology.plan.replicas import pods_of
from sim.history import Outcome
from sim.scenario import ScenarioContext
from sim.support.waiting import wait_until

READY_S = 60.0


def pod_names(context: ScenarioContext, service: str) -> list[str]:
    return [pod.name for pod in pods_of(context.plan, service)]


@contextmanager
def extra_pod(context: ScenarioContext, service: str) -> Iterator[str]:
    """Reserve one more pod, which the block may start; it is removed afterwards."""
    name = context.control.reserve_pods(service, len(pod_names(context, service)) + 1)[-1]
    try:
        yield name
    finally:
        context.control.release_pods(service)


def roll_out(context: ScenarioContext, service: str, variables: Mapping[str, str]) -> None:
    """A rolling update with ``maxSurge: 1`` and ``maxUnavailable: 0``: one more pod, then each is replaced in turn."""
    with extra_pod(context, service) as surge:
        context.control.add(surge, variables)
        wait_ready(context, surge)
        for pod in pod_names(context, service):
            began_s = context.clock.now_s()
            context.control.stop(pod)
            context.control.renew(pod, variables)
            wait_ready(context, pod)
            context.record(ops.ROLLED, pod, Outcome.OK, gate_s=0.0, down_s=round(context.clock.now_s() - began_s, 3))


def wait_ready(context: ScenarioContext, pod: str) -> None:
    ready = context.control.ready
    wait_until(lambda: None if ready(pod) else "not ready", f"{pod} is ready", context.clock, deadline_s=READY_S)
