"""Finds the objects that observations name, and what all live checks say of them."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from typing import Any

from sim.facts import Facts
from sim.history import Observation, only
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Workload
from sim.result import NOWHERE, Place
from sim.servers.container import Container
from sim.support.wording import listed
from sim.topology.policy.kinds import decides_elsewhere
from sim.verdict import Fidelity
from sim.verify.events import operations as ops

_QUOTED_LINES = 4
FOR_A_STAND_IN = "Run its real image: --pull, --build, or --image NAME=REFERENCE."


class Subjects:
    def __init__(self, inventory: Inventory) -> None:
        self.inventory = inventory
        self.ids = {str(known): known for known in inventory.objects}
        self.workloads = {str(each.id): each for each in inventory.workloads}
        self.servers = {str(each.workload.id): each for each in reversed(inventory.servers)}

    def place(self, subject: str, *path: str | int) -> Place:
        return self.inventory.locate(self.ids[subject], *path) if subject in self.ids else NOWHERE

    def foreign_policy(self, subjects: Iterable[str]) -> str:
        """An object that may decide on these workloads' connections, and that only Cilium or its like enforces."""
        namespaces = {self.ids[each].created_in for each in subjects if each in self.ids}
        foreign = (known for known in self.ids.values() if decides_elsewhere(known.kind, known.group))
        return next((str(each) for each in foreign if not each.namespace or each.namespace in namespaces), "")

    def name(self, subject: str) -> str:
        return self.ids[subject].name if subject in self.ids else subject

    def names(self, subjects: Iterable[str]) -> str:
        return listed(map(self.name, subjects))


def is_shared(observations: Sequence[Observation]) -> bool:
    """Whether they are of the user's own cluster, which has everything that sim's lacks."""
    return any(each.detail["shared"] for each in only(observations, ops.CLUSTER))


def fidelity_of(subject: str, observations: Sequence[Observation]) -> Fidelity:
    """Of what ran for that workload in step 5."""
    own = (each for each in only(observations, ops.SUBJECT) if each.target == subject)
    return next((Fidelity(each.detail["fidelity"]) for each in own), Fidelity.DOCUMENTED)


def container_named(workload: Workload, name: str) -> Container | None:
    return next((each for each in workload.containers if each.name == name), None)


def log_lines(detail: Mapping[str, Any]) -> list[str]:
    return [f"log: {line}" for line in end_of_log(detail)]


def end_of_log(detail: Mapping[str, Any]) -> tuple[str, ...]:
    lines = str(detail.get("log", "")).splitlines()[-_QUOTED_LINES:]
    return tuple(line.strip() for line in lines if line.strip())


def not_ready_facts(cause: Mapping[str, Any], *drills: str) -> Facts:
    """The facts of a workload that is not Ready: Kubernetes' reason and event, and the end of its log."""
    return Facts(drills=drills, reason=str(cause["reason"]), quotes=(str(cause["message"]), *end_of_log(cause)))
