"""Records how long each Service had no endpoint during the upgrade, and whether the change is to blame."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from dataclasses import dataclass

from sim.manifests.discover.connections.dependencies import reachable
from sim.manifests.discover.model import Workload
from sim.support.object_id import ObjectId
from sim.verify.cluster.recorder import outcome_of
from sim.verify.events.upgrade import ServiceGap
from sim.verify.observers.clients import needs_of
from sim.verify.upgrade import services
from sim.verify.upgrade.transition import Transition


@dataclass(frozen=True, slots=True)
class Downtime:
    transition: Transition

    def record(self, gaps: Sequence[services.Gap], ready: Collection[ObjectId], began_s: float) -> None:
        contention = self.transition.after.contention(began_s)
        graph = {
            str(program_id): list(map(str, needed)) for program_id, needed in needs_of(self.transition.after).items()
        }
        for gap in gaps:
            if not self._is_worth_recording(gap, ready):
                continue
            needed = {need for workload in _serving(gap) for need in reachable(str(workload.id), graph)}
            self.transition.recorder.record(
                ServiceGap(
                    target=str(gap.new.id),
                    outcome=outcome_of(gap.since_s is None),
                    without_endpoint_s=round(gap.longest_s, 2),
                    ports=tuple(old_port.number for old_port, _ in gap.ports),
                    expected=self._why_expected(gap, needed),
                    has_lost_readiness=gap.has_lost_readiness,
                    contention=contention,
                )
            )

    def _is_worth_recording(self, gap: services.Gap, ready: Collection[ObjectId]) -> bool:
        """Whether the Service's workloads are all Ready, and the upgrade has touched it or caused downtime."""
        serving = _serving(gap)
        is_touched = self.transition.update.changes(gap.new.id) or any(map(self.transition.is_replaced, serving))
        return all(workload.id in ready for workload in serving) and (is_touched or bool(gap.longest_s))

    def _why_expected(self, gap: services.Gap, needed: Collection[str]) -> str:
        """Why the gap is not this change's fault; empty if it is.

        Every rollout of the old side may have it too, or it may be sim's own doing.
        """
        service_and_workloads = {gap.new.id, *(workload.id for workload in gap.new.workloads)}
        if not self.transition.update.recreated.isdisjoint(service_and_workloads):
            return "sim deleted what the API server would not update"
        if not self.transition.recreated.isdisjoint(service_and_workloads):
            return "it was deleted and created again, which has its own finding"
        has_ended = gap.since_s is None
        if has_ended and self._has_single_pod(gap):
            return "it has one pod on the old version too, so each rollout does that"
        if has_ended and gap.old.selects_one_pod:
            return "it selects one pod on the old version too, so each rollout does that"
        for workload in self.transition.after.workloads:
            is_dependency = str(workload.id) in needed and workload.id not in service_and_workloads
            if is_dependency and self._went_down(workload):
                return f"it needs {workload.name}, which the upgrade restarts"
        return ""

    def _has_single_pod(self, gap: services.Gap) -> bool:
        """Whether the Service's workloads stop in every rollout of both sides, or one was a server with one pod."""
        sides = ((gap.old, self.transition.before.inventory), (gap.new, self.transition.after.inventory))
        always_stop = all(
            services.stops_in_every_rollout(workload, inventory)
            for service, inventory in sides
            for workload in service.workloads
        )
        return always_stop or any(
            self._is_server(workload) and workload.replicas == 1 for workload in gap.old.workloads
        )

    def _went_down(self, workload: Workload) -> bool:
        """Whether its pods were replaced in a way that interrupts its clients."""
        interrupts = (
            self._is_server(workload)
            or services.stops_in_every_rollout(workload, self.transition.after.inventory)
            or workload.id in self.transition.update.recreated
        )
        return interrupts and self.transition.is_replaced(workload)

    def _is_server(self, workload: Workload) -> bool:
        return any(server.workload.id == workload.id for server in self.transition.after.inventory.servers)


def _serving(gap: services.Gap) -> list[Workload]:
    """The new Service's workloads that are meant to have pods for good."""
    return [workload for workload in gap.new.workloads if workload.replicas and not workload.runs_to_completion]
