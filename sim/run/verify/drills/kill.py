"""A crash: SIGKILL for a server's container. Its pod and its volumes stay."""

from __future__ import annotations

from collections.abc import Sequence

from sim.backends.effects import Effect
from sim.backends.kubernetes.permissions import IN_PODS, Disruption
from sim.backends.kubernetes.probing import killing
from sim.backends.kubernetes.resources import Object, name_of, uid_of
from sim.checks.verify.live.drill_facts import DrillFacts, Reason
from sim.manifests.discover.model import Workload
from sim.run.verify.drills.drill import Attempt, Drill, Hit, Hits, hit_each
from sim.run.verify.drills.survey import READ_PDBS, Survey


def _shares_processes(_survey: Survey, workload: Workload) -> Reason | None:
    shares = workload.spec.get("hostPID") or workload.spec.get("shareProcessNamespace")
    return Reason("its container shares its processes with others") if shares else None


def _kill(attempt: Attempt) -> Hits:
    platform = attempt.platform
    containers = {each.workload.id: each.container.name for each in reversed(platform.real_servers())}

    def hit(workload: Workload, pod: Object) -> Hit:
        container, cluster = containers[workload.id], platform.cluster

        def restarts(pods: Sequence[Object]) -> int:
            same = (each for each in pods if uid_of(each) == uid_of(pod))
            states = (state for each in same for state in each["status"]["containerStatuses"])
            return sum(state["restartCount"] for state in states if state["name"] == container)

        ago_s = killing.kill(cluster.api, pod, container, cluster.probe_image)
        began_s = platform.recorder.clock.now_s() - ago_s
        return Hit(
            began_s, f"{name_of(pod)} was killed", lambda: restarts(platform.view.pods(workload)) > restarts([pod])
        )

    return hit_each(attempt, hit)


DRILL = Drill(
    name="pod killed",
    option="kill",
    permissions=Disruption("kill a container", (*IN_PODS, *READ_PDBS)),
    effect=Effect.DISRUPTS_PODS,
    facts=DrillFacts("its process was killed", replaces_pod=False),
    does="Kills the server, from an ephemeral container",
    undo="the kubelet restarts it",
    suits=lambda survey, workload: survey.server_of(workload) is not None,
    spares=_shares_processes,
    inject=_kill,
)
