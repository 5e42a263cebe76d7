"""Writes to the history how a workload has started, or why it has not."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import asdict

from sim.backends.kubernetes.resources import Object, name_of
from sim.manifests.discover.dependencies import dependencies, is_program, probe_paths
from sim.manifests.discover.model import Workload
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.not_ready import Cause
from sim.verify.cluster.recorder import outcome_of
from sim.verify.deployment.operators.absent import made_by_operators
from sim.verify.events import operations as ops
from sim.verify.events.pods import STOPPED_BY_KUBELET


def record_start(
    platform: Deployed, workload: Workload, cause: Cause | None, *, applied_s: float | None, ready_s: float | None
) -> None:
    """Records its start. ``cause``: why it is not up. The times are None for what has not happened in this run."""
    provided = platform.provided[workload.id]
    pods = platform.view.pods(workload)
    if cause is not None and platform.view.is_complete(workload) and (closed := closed_port(platform, workload)):
        cause = Cause("NotListening", closed, pod=name_of(pods[0]), container=workload.containers[0].name)
    after_s = _start_time_s(platform, workload, applied_s, ready_s)
    detail = _evidence(platform, workload, pods, cause)
    if withheld := platform.supplies.withheld.get(workload.id):
        detail["withheld_hosts"] = list(withheld)
    platform.recorder.record(
        ops.START,
        str(workload.id),
        outcome_of(cause is None),
        wanted=platform.view.wanted(workload),
        after_s=after_s,
        restarts=restarts_of(pods),
        fidelity=platform.fidelity(workload).value,
        own_program=platform.runs_own_program(workload),
        stand_ins=[container for container, image in provided.items() if image is None],
        versions={container: image.version for container, image in provided.items() if image and image.version},
        **detail,
        **_of_an_application(platform, workload),
    )


def _of_an_application(platform: Deployed, workload: Workload) -> Object:
    is_real = bool(workload.containers) and platform.provided[workload.id][workload.containers[0].name] is not None
    if workload.runs_to_completion or not (is_real and is_program(workload, platform.inventory)):
        return {}
    paths = [path for container in workload.containers for path in probe_paths(container)]
    return {"is_application": True, "probe_paths": paths}


def closed_port(platform: Deployed, workload: Workload) -> str:
    """Says which port of its server refuses connections; empty if none does.

    A server without a readiness probe is Ready long before it listens.
    """
    ports = [server.port for server in platform.servers_in(workload) if not server.port_is_guess]
    for pod in platform.view.ready_pods(workload):
        for port in ports:
            if refusal := platform.relay.refusal(pod["status"]["podIP"], port):
                return f"the pod is Ready, but port {port} does not accept connections: {refusal}"
    return ""


def restarts_of(pods: Iterable[Object]) -> int:
    return sum(status["restartCount"] for pod in pods for status in pod["status"].get("containerStatuses", ()))


def _start_time_s(
    platform: Deployed, workload: Workload, applied_s: float | None, ready_s: float | None
) -> float | None:
    """How long it took to be ready, with its real readiness delay.

    None if sim has not applied it, and for a stand-in: nobody looks at one while the servers start.
    """
    if not applied_s or not any(platform.provided[workload.id].values()):
        return None
    if ready_s is None:
        ready_s = platform.recorder.clock.now_s()
    if end_of_delay_s := platform.end_of_delay_s(workload):
        ready_s = max(ready_s, end_of_delay_s)
    return round(ready_s - applied_s, 1)


def _evidence(platform: Deployed, workload: Workload, pods: Sequence[Object], cause: Cause | None) -> Object:
    """The details of its cause; without one, a Job's log or a server's earlier crash."""
    if cause is not None:
        detail = platform.described(workload, cause) | {"skipped_jobs": _skipped_jobs(platform, workload)}
        if not platform.cluster.capabilities.has_operators:
            detail |= made_by_operators(platform.inventory, workload, cause.message)
        if guesses := platform.supplies.guesses.get(workload.id):
            detail["guesses"] = list(map(asdict, guesses))
        return detail
    if workload.runs_to_completion and pods:  # a script may succeed although its commands have failed
        return {"log": platform.log(workload, name_of(pods[-1]), workload.containers[0].name)}
    return _earlier_crash(platform, workload, pods)


def _skipped_jobs(platform: Deployed, workload: Workload) -> list[str]:
    """The other Jobs that name one of its servers, and that had a stand-in."""
    named = dependencies(platform.inventory)
    servers = named[workload.id] & {server.workload.id for server in platform.inventory.servers}
    return [
        job.name
        for job in platform.workloads
        if job.runs_to_completion and job.id != workload.id and named[job.id] & servers and platform.has_stand_in(job)
    ]


def _earlier_crash(platform: Deployed, workload: Workload, pods: Iterable[Object]) -> Object:
    """How a server's earlier run has failed. One that a probe ended may only have been slow on this machine."""
    containers = {server.container.name for server in platform.servers_in(workload)}
    for pod in pods:
        for status in pod["status"].get("containerStatuses", ()):
            if status["name"] not in containers:
                continue
            ended = status.get("lastState", {}).get("terminated", {})
            code = ended.get("exitCode", 0)
            if code not in STOPPED_BY_KUBELET or ended.get("reason") == "OOMKilled":
                log = platform.log(workload, name_of(pod), status["name"], previous=True)
                return {"exit_code": code, "ended_at": ended.get("finishedAt", ""), "log": log}
    return {}
