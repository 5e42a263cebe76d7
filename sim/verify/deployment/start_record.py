"""Says for the history how a workload has started, or why it has not."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import replace
from itertools import chain

from sim.cluster.inspection.pod_status import restarts_after_init, statuses_after_init
from sim.cluster.resources import Object, name_of
from sim.manifests.discover.connections.dependencies import is_program, probe_paths
from sim.manifests.discover.model import Workload
from sim.manifests.discover.permissions import has_role
from sim.support.object_id import ObjectId
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.not_ready import NotReadyCause
from sim.verify.cluster.recorder import outcome_of
from sim.verify.deployment.adaptations import mounts_without_driver
from sim.verify.deployment.operators.absent import has_made_up_values, made_by_operators
from sim.verify.events.pods import STOPPED_BY_KUBELET
from sim.verify.events.start import Crash, Start

Needs = Mapping[ObjectId, set[ObjectId]]


def start_of(
    platform: Deployed,
    workload: Workload,
    cause: NotReadyCause | None,
    *,
    applied_s: float | None,
    ready_s: float | None,
) -> Start:
    """How it has started. ``cause``: why it is not up. The times are None for what has not happened in this run."""
    provided = platform.provided[workload.id]
    pods = platform.view.pods(workload)
    if cause is not None and platform.view.is_complete(workload) and (closed := closed_port(platform, workload)):
        cause = NotReadyCause("NotListening", closed, pod=name_of(pods[0]), container=workload.containers[0].name)
    is_application = _is_application(platform, workload)
    start = Start(
        target=str(workload.id),
        outcome=outcome_of(cause is None),
        wanted=platform.view.wanted(workload),
        after_s=_start_time_s(platform, workload, applied_s, ready_s),
        restarts=restarts_of(pods),
        fidelity=platform.fidelity(workload),
        own_program=platform.runs_own_program(workload),
        stand_ins=tuple(container for container, image in provided.items() if image is None),
        versions={container: image.version for container, image in provided.items() if image and image.version},
        withheld_hosts=tuple(platform.supplies.withheld.get(workload.id, ())),
        is_application=is_application,
        probe_paths=tuple(chain.from_iterable(map(probe_paths, workload.containers))) if is_application else (),
    )
    if cause is not None:
        return replace(start, cause=platform.describe_failure(workload, cause))
    if workload.runs_to_completion and pods:  # a script may succeed although its commands have failed
        return replace(start, log=platform.log(workload, name_of(pods[-1]), workload.containers[0].name))
    return replace(start, crash=_earlier_crash(platform, workload, pods))


def _is_application(platform: Deployed, workload: Workload) -> bool:
    is_real = bool(workload.containers) and platform.provided[workload.id][workload.containers[0].name] is not None
    return not workload.runs_to_completion and is_real and is_program(workload, platform.inventory)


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
    return sum(map(restarts_after_init, pods))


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


def with_surroundings(start: Start, platform: Deployed, workload: Workload, needs: Needs) -> Start:
    """Adds what it needs, and what sim lacks or has guessed for it. Either may explain a failure, also a later one."""
    jobs = _jobs_on_its_servers(platform, workload, needs)
    is_confined = platform.cluster.capabilities.deploys_on_foreign_nodes
    start = replace(
        start,
        needs=tuple(sorted(map(str, needs.get(workload.id, set()) | {job.id for job in jobs}))),
        skipped_jobs=tuple(job.name for job in jobs if platform.has_stand_in(job)),
        may_miss_api_server=is_confined and has_role(platform.inventory, workload),
        has_made_up_values=is_confined and has_made_up_values(platform.inventory, workload),
        ignored_fields=tuple(platform.ignored_fields.get(workload.id, ())),
        guesses=tuple(platform.supplies.guesses.get(workload.id, ())),
        may_lack_memory=platform.may_lack_memory,
        emptied_mounts=mounts_without_driver(workload) if platform.cluster.capabilities.deploys_workloads else {},
    )
    if platform.cluster.capabilities.has_operators:
        return start
    absent = made_by_operators(platform.inventory, workload, start.cause.message if start.cause else "")
    return replace(
        start,
        operators_object=absent.operators_object,
        operators_hosts=absent.operators_hosts,
        has_made_up_values=absent.has_made_up_values,
    )


def _jobs_on_its_servers(platform: Deployed, workload: Workload, needs: Needs) -> list[Workload]:
    servers = needs.get(workload.id, set()) & {server.workload.id for server in platform.inventory.servers}
    jobs = (job for job in platform.workloads if job.runs_to_completion and job.id != workload.id)
    return [job for job in jobs if not servers.isdisjoint(needs.get(job.id, ()))]


def _earlier_crash(platform: Deployed, workload: Workload, pods: Iterable[Object]) -> Crash | None:
    """How a server's earlier run has failed. One that a probe ended may only have been slow on this machine."""
    containers = {server.container.name for server in platform.servers_in(workload)}
    for pod in pods:
        for status in statuses_after_init(pod):
            if status["name"] not in containers:
                continue
            ended = status.get("lastState", {}).get("terminated", {})
            code = ended.get("exitCode", 0)
            if code not in STOPPED_BY_KUBELET or ended.get("reason") == "OOMKilled":
                log = platform.log(workload, name_of(pod), status["name"], previous=True)
                return Crash(exit_code=code, ended_at=ended.get("finishedAt", ""), log=log)
    return None
