"""The old side's cluster on its way to the new version, or back."""

from __future__ import annotations

from dataclasses import dataclass, field, replace

from sim.cluster.resources import uid_of
from sim.manifests.discover.model import Workload
from sim.support.object_id import ObjectId
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.existing_workloads import secrets_of
from sim.verify.cluster.recorder import Recorder
from sim.verify.upgrade.update import Update


@dataclass(slots=True)
class Transition:
    """``before`` and ``after``: the cluster as each side's manifests see it."""

    before: Deployed
    after: Deployed
    update: Update
    recorder: Recorder
    ran: set[ObjectId] = field(default_factory=set)
    """The workloads that were up before."""
    recreated: set[ObjectId] = field(default_factory=set)
    """The objects that the release has deleted and created again."""
    _old_pod_uids: set[str] = field(default_factory=set)

    def note_old_pods(self) -> None:
        before = self.before
        self.ran = {workload.id for workload in before.workloads if before.view.is_complete(workload)}
        self._old_pod_uids = {uid_of(pod) for workload in before.workloads for pod in before.view.pods(workload)}

    def is_replaced(self, workload: Workload) -> bool:
        return self._old_pod_uids.isdisjoint(map(uid_of, self.after.view.pods(workload)))

    def read_secrets(self) -> None:
        """Adds the cluster's Secrets to ``after``, and so to the gate: a hook may have created some."""
        after = self.after
        pods = [pod for workload in after.workloads for pod in after.view.pods(workload)]
        self.after = replace(after, inventory=after.inventory.with_objects(secrets_of(after.cluster.api, pods)))
