"""What the workloads' starts say about a later failure: what it may follow from, and whether it is the user's."""

from __future__ import annotations

from collections.abc import Sequence

from sim.history import Observation
from sim.manifests.discover.connections.dependencies import reachable
from sim.manifests.discover.inventory import Inventory
from sim.verify.checks.doubts.on_own_cluster import Doubts
from sim.verify.checks.subjects import Subjects, is_shared
from sim.verify.events.connections import Connected
from sim.verify.events.start import Start


class Running:
    def __init__(self, observations: Sequence[Observation], inventory: Inventory) -> None:
        self.subjects = Subjects(inventory)
        self.starts = {start.target: start for start in Start.all_in(observations)}
        direct = {subject: set(start.needs) for subject, start in self.starts.items()}
        for session in Connected.all_in(observations):
            direct.setdefault(session.target, set()).add(session.server)
        self._needs = {subject: reachable(subject, direct) - {subject} for subject in direct}
        self.doubts = Doubts(self.starts, self.subjects, is_shared(observations), self._needs)

    def needs_of(self, subject: str) -> set[str]:
        """Returns the other workloads that it needs, itself or through others."""
        return self._needs.get(subject, set())

    def not_started_for(self, subject: str) -> list[str]:
        """Lists those among it and what it needs that did not start."""
        concerned = sorted({subject, *self.needs_of(subject)})
        return [workload for workload in concerned if workload in self.starts and not self.starts[workload].is_ok]
