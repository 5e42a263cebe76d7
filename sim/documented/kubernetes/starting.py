"""Waits until the platform's pods are ready, and explains the one that is not."""

from __future__ import annotations

from collections.abc import Sequence

from sim.cluster.inspection.health import DEGRADED, HEALTHY, health_of
from sim.cluster.inspection.pod_status import restarts_of
from sim.cluster.inspection.pod_trouble import SHOWN_LOG_LINES, is_hopeless, last_events, state_of
from sim.cluster.inspection.readiness import has_condition
from sim.cluster.resources import DEPLOYMENTS, Object, Resource, name_of, namespace_of
from sim.documented.containers.startup import Progress
from sim.documented.kubernetes.stack import ClusterStack
from sim.errors import NotReady, SimError
from sim.stacks.saved.state import Span
from sim.support.redaction import GATE
from sim.support.waiting import wait_until
from sim.topology.plan.model import ServerSpec

_JOBS = Resource("batch/v1", "jobs", "Job")
_POLL_S = 1.0
_STALLED_S = 300.0
"""How long a start may last without another pod becoming ready. The whole may take far longer on a small machine."""


def wait_for_servers(stack: ClusterStack, progress: Progress) -> tuple[Span, ...]:
    """Waits until Kubernetes calls each server's pod ready, and the server answers by its own protocol.

    Raises NotReady.
    """
    clock = stack.clock
    waiting = {server.name: server for server in stack.plan.servers}
    began_s = clock.now_s()
    created: dict[str, float] = {}
    started: dict[str, float] = {}
    spans: list[Span] = []
    while True:
        pods = stack.engine.pods.all()
        for name, server in list(waiting.items()):
            pod = pods.get(name)
            now_s = round(clock.now_s() - began_s, 3)
            if pod is not None and name not in created:
                created[name] = now_s
                progress.server(name, "creating", now_s)
            if pod is not None and name not in started and pod["status"].get("phase") == "Running":
                started[name] = now_s
                progress.server(name, "starting", now_s)
            if pod is not None and has_condition(pod, "Ready") and stack.engine.ready(name):
                spans.append(Span(name, created[name], started.get(name, now_s), now_s))
                progress.server(name, "ready", now_s)
                del waiting[name]
            elif pod is not None and is_hopeless(pod):
                progress.server(name, "failed", now_s)
                raise _not_ready(stack, server, pod, now_s)
        if not waiting:
            return tuple(spans)
        now_s = clock.now_s() - began_s
        if now_s - (spans[-1].ready_s if spans else 0.0) > _STALLED_S:
            # The plan is in start order: the first one is not merely waiting for another.
            first = next(iter(waiting.values()))
            progress.server(first.name, "failed", now_s)
            raise _not_ready(stack, first, pods.get(first.name), now_s)
        clock.sleep_s(_POLL_S)


def wait_for_rollouts(stack: ClusterStack, applied: Sequence[Object]) -> None:
    """Waits until no Deployment has a pod of an earlier template, which would pass for the ready server."""
    api = stack.cluster.api

    def unfinished() -> str | None:
        for wanted in (found for found in applied if found["kind"] == DEPLOYMENTS.kind):
            live = api.get(DEPLOYMENTS, namespace_of(wanted), name_of(wanted))
            if live is not None and _has_old_pods(live):
                events = last_events(api, namespace_of(live), name_of(live))
                return "\n".join([f"{name_of(live)} still has old pods", *events])
        return None

    wait_until(unfinished, "The Deployments are rolled out", stack.clock, deadline_s=_STALLED_S, poll_s=_POLL_S)


def _has_old_pods(deployment: Object) -> bool:
    status = deployment.get("status", {})
    is_observed = status.get("observedGeneration", 0) >= deployment["metadata"]["generation"]
    return not is_observed or status.get("updatedReplicas", 0) < status.get("replicas", 0)


def wait_for_jobs(stack: ClusterStack, applied: Sequence[Object]) -> None:
    """Such as the one that creates the buckets. Raises SimError with its log when one fails."""
    api = stack.cluster.api
    for namespace, name in ((namespace_of(job), name_of(job)) for job in applied if job["kind"] == _JOBS.kind):

        def unfinished(namespace: str = namespace, name: str = name) -> str | None:
            job = api.get(_JOBS, namespace, name)
            if job is None or health_of(job) == HEALTHY:  # a finished one may have been cleaned up
                return None
            if health_of(job) == DEGRADED:
                log = stack.cluster.kubectl("logs", "-n", namespace, f"job/{name}", f"--tail={SHOWN_LOG_LINES}")
                raise SimError(f"The Job {namespace}/{name} has failed.", evidence=log.stdout or log.stderr)
            return "\n".join(["it has not finished", *last_events(api, namespace, name)])

        what = f"The Job {namespace}/{name} is complete"
        wait_until(unfinished, what, stack.clock, deadline_s=_STALLED_S, poll_s=_POLL_S, next_step="--keep-on-failure")


def _not_ready(stack: ClusterStack, server: ServerSpec, pod: Object | None, waited_s: float) -> NotReady:
    api, next_step = stack.cluster.api, "--keep-on-failure, then kubectl describe"
    if pod is None:  # admission refused it, which its ReplicaSet tells
        evidence = "\n".join(["", *last_events(api, server.namespace, server.app)])
        return NotReady(server.name, waited_s, "it has no pod", evidence=evidence, next_step=next_step)
    lines = [f"{restarts_of(pod)} restarts", "Events:", *last_events(api, server.namespace, name_of(pod))]
    if stack.engine.state(server.name).state != "missing":
        lines += ["Log:", *(f"  {line}" for line in stack.engine.logs(server.name, SHOWN_LOG_LINES).splitlines())]
    evidence = GATE.redact("\n".join(lines))
    return NotReady(server.name, waited_s, state_of(pod), evidence=evidence, next_step=next_step)
