"""A crash: SIGKILL for the container of a server, or of a journey's worker. Its pod and its volumes stay."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from dataclasses import replace

from sim.cluster.permissions import IN_PODS, Disruption
from sim.cluster.probing import killing
from sim.cluster.resources import Object, name_of
from sim.manifests.discover.connections.dependencies import main_container
from sim.manifests.discover.model import Workload
from sim.manifests.discover.supplied import DESCRIBED_AS
from sim.stacks.effects import Effect
from sim.support.object_id import ObjectId
from sim.verify.drills.drill import Attempt, Drill, DrillTarget, Hit, Hits, first_pods, first_servers, hit_each
from sim.verify.drills.faults.restarts import have_restarted, status_of
from sim.verify.drills.survey import READ_PDBS, Survey
from sim.verify.events.drill_facts import DrillFacts, Reason


def _shares_processes(_survey: Survey, workload: Workload) -> Reason | None:
    shares = workload.spec.get("hostPID") or workload.spec.get("shareProcessNamespace")
    return Reason("its container shares its processes with others") if shares else None


def _is_a_store(survey: Survey, workload: Workload) -> bool:
    return survey.server_of(workload) is not None or workload.id in survey.journey_stores


def _suits(survey: Survey, workload: Workload) -> bool:
    if DESCRIBED_AS in workload.labels:  # what a server for local work loses says nothing about production's
        return False
    return _is_a_store(survey, workload) or workload.id in survey.job_processors


def _select_targets(survey: Survey, workloads: Sequence[Workload], replaced: Collection[ObjectId]) -> list[DrillTarget]:
    """Selects the workers first: without their servers they would get no jobs to hold."""
    targets = first_pods(survey, workloads, replaced)
    return [target if _is_a_store(survey, target.workload) else replace(target, turn=-1) for target in targets]


def _kill(attempt: Attempt) -> Hits:
    platform = attempt.platform
    servers = first_servers(platform)

    def hit(workload: Workload, pod: Object) -> Hit:
        container = servers[workload.id].container if workload.id in servers else main_container(workload)
        cluster = platform.cluster
        if cluster.capabilities.controls_nodes:
            # A kill from inside the pod takes seconds to prepare, and ends process 1 only when it next computes.
            began_s = platform.recorder.clock.now_s()
            cluster.kill(pod, status_of(pod, container.name))
        else:
            ago_s = killing.kill(cluster.api, pod, container.name, cluster.probe_image)
            began_s = platform.recorder.clock.now_s() - ago_s
        is_over = have_restarted(platform.view, workload, container.name, [pod])
        return Hit(began_s, f"{name_of(pod)} was killed", is_over)

    return hit_each(attempt, hit)


DRILL = Drill(
    name="pod killed",
    option="kill",
    usual_turn_s=15,
    permissions=Disruption("kill a container", (*IN_PODS, *READ_PDBS)),
    effect=Effect.DISRUPTS_PODS,
    facts=DrillFacts(
        "its process was killed",
        replaces_pod=False,
        kills_process=True,
        caveat="A kill keeps the page cache, so this says nothing about a power loss.",
    ),
    does="Kills the server or a journey's worker, from an ephemeral container",
    undo="the kubelet restarts it",
    suits=_suits,
    skip_reason=_shares_processes,
    select_targets=_select_targets,
    inject=_kill,
    hits_supplied_servers=True,
)
