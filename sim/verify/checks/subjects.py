"""Finds the objects that observations name, and what all live checks say of them."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Sequence
from itertools import groupby

from sim.facts import Facts
from sim.history import Observation
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Workload
from sim.manifests.policies.kinds import decides_elsewhere
from sim.not_checked import NotChecked
from sim.result import NOWHERE, Details, Origin, Place
from sim.servers.discovered.container import Container
from sim.support.log_excerpts import significant_lines
from sim.support.object_id import ObjectId
from sim.support.wording import listed
from sim.verdict import Fidelity
from sim.verify.checks.outcome import FOR_A_STAND_IN
from sim.verify.events.common import NotReady
from sim.verify.events.drills import DrillSubject
from sim.verify.events.start import ClusterUsed

_QUOTED_LINES = 4
ONLY_A_STAND_IN: Details = {
    "origin": Origin.STAND_IN,
    "not_checked": NotChecked.REPORTED_ELSEWHERE,
    "fix": FOR_A_STAND_IN,
}
"""For an UNKNOWN that only the real image would decide. The workload's entry counts for the verdict, once."""


class Subjects:
    """The objects of an inventory, by the names that observations and results have for them."""

    def __init__(self, inventory: Inventory) -> None:
        self.inventory = inventory
        self.ids = {str(object_id): object_id for object_id in inventory.objects}
        self.workloads = {str(workload.id): workload for workload in inventory.workloads}
        self.servers = {str(server.workload.id): server for server in reversed(inventory.servers)}

    def place(self, subject: str, *path: str | int) -> Place:
        return self.inventory.locate(self.ids[subject], *path) if subject in self.ids else NOWHERE

    def foreign_policy(self, subjects: Collection[str], *, or_generator: bool = True) -> str:
        """An object that may decide on these workloads' connections, but only with Cilium, Kyverno or their like."""
        namespaces = {self.ids[subject].created_in for subject in subjects if subject in self.ids}
        for object_id in self.ids.values():
            applies = not object_id.namespace or object_id.namespace in namespaces
            if applies and decides_elsewhere(object_id.kind, object_id.group) and self._may_select(object_id, subjects):
                return str(object_id)
        generators = (self.workloads[name].traits.policy_generator for name in subjects if name in self.workloads)
        return max(generators, default="") if or_generator else ""

    def _may_select(self, policy: ObjectId, subjects: Collection[str]) -> bool:
        for subject in subjects:
            workload = self.workloads.get(subject)
            if (
                workload
                and policy.namespace in {"", workload.namespace}
                and str(policy) not in workload.traits.unrelated_policies
            ):
                return True
        return False

    def name(self, subject: str) -> str:
        return self.ids[subject].name if subject in self.ids else subject

    def names(self, subjects: Iterable[str]) -> str:
        return listed(map(self.name, subjects))


def is_shared(observations: Sequence[Observation]) -> bool:
    """Whether they are of the user's own cluster, which has everything that sim's lacks."""
    return any(cluster.shared for cluster in ClusterUsed.all_in(observations))


def fidelity_of(subject: str, observations: Sequence[Observation]) -> Fidelity:
    """The fidelity of what ran for that workload in step 5."""
    for workload in DrillSubject.all_in(observations):
        if workload.target == subject:
            return workload.fidelity
    return Fidelity.DOCUMENTED


def container_named(workload: Workload, name: str) -> Container | None:
    return next((container for container in workload.containers if container.name == name), None)


def log_lines(log: str) -> list[str]:
    """The end of a log, as lines of evidence. A line that repeats itself is quoted once."""
    return [f"log: {line}" for line, _ in groupby(end_of_log(log))]


def last_error_line(log: str) -> list[str]:
    """The evidence in the log of a program that is still running: its last error, or else its last line."""
    return [f"log: {line.strip()}" for line in significant_lines(log, 1)]


def end_of_log(log: str) -> tuple[str, ...]:
    return tuple(line.strip() for line in significant_lines(log, _QUOTED_LINES))


def not_ready_evidence(cause: NotReady) -> tuple[str, ...]:
    """Kubernetes' event, and the end of the workload's log."""
    return cause.message, *log_lines(cause.log)


def not_ready_facts(cause: NotReady, *drills: str) -> Facts:
    """The facts of a workload that is not Ready: Kubernetes' reason and event, and the end of its log."""
    return Facts(drills=drills, reason=cause.reason, quotes=(cause.message, *end_of_log(cause.log)))
