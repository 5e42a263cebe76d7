"""Starts and replaces a Deployment's pods with the variables of a Secret, as Kubernetes does."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from contextlib import contextmanager

from sim.checks import operations as ops
from sim.history import Outcome
from sim.scenario import ScenarioContext
from sim.support.waiting import wait_until
from sim.topology.plan.replicas import pods_of

READY_S = 60.0


def pod_names(stage: ScenarioContext, service: str) -> list[str]:
    return [pod.name for pod in pods_of(stage.plan, service)]


@contextmanager
def extra_pod(stage: ScenarioContext, service: str) -> Iterator[str]:
    """Reserve one more pod, which the block may start; it is removed afterwards."""
    name = stage.control.reserve_pods(service, len(pod_names(stage, service)) + 1)[-1]
    try:
        yield name
    finally:
        stage.control.release_pods(service)


def roll_out(stage: ScenarioContext, service: str, variables: Mapping[str, str]) -> None:
    """A rolling update with ``maxSurge: 1`` and ``maxUnavailable: 0``: one more pod, then each is replaced in turn."""
    with extra_pod(stage, service) as surge:
        stage.control.add(surge, variables)
        wait_ready(stage, surge)
        for pod in pod_names(stage, service):
            began_s = stage.clock.now_s()
            stage.control.stop(pod)
            stage.control.renew(pod, variables)
            wait_ready(stage, pod)
            stage.record(ops.ROLLED, pod, Outcome.OK, gate_s=0.0, down_s=round(stage.clock.now_s() - began_s, 3))


def wait_ready(stage: ScenarioContext, pod: str) -> None:
    ready = stage.control.ready
    wait_until(lambda: None if ready(pod) else "not ready", f"{pod} is ready", stage.clock, deadline_s=READY_S)
