"""What the live steps do in an incremental run."""

from __future__ import annotations

from dataclasses import dataclass

from sim.support.object_id import ObjectId


@dataclass(frozen=True, slots=True)
class Scope:
    """The workloads that each live step has to test again. All that are named here are among ``started``."""

    needs_cluster: bool = False
    changed: frozenset[ObjectId] = frozenset()
    """Those whose inputs have changed, and those whose results were undecided."""
    drilled: frozenset[ObjectId] = frozenset()
    started: frozenset[ObjectId] = frozenset()
    dependencies: frozenset[ObjectId] = frozenset()
    """Unchanged, but ``dependency_drills`` hit them to see what their clients do."""
    dependency_drills: frozenset[str] = frozenset()
    resolving: frozenset[ObjectId] = frozenset()
    """Step 4 tries their host names: all that these lead to is started."""
    probes_connections: bool = False
    """Whether step 4 probes again, and then between all pods: a finding names every pod that a policy lets through."""
    rated: frozenset[ObjectId] = frozenset()
    """The servers whose rates step 6 measures."""
    loads_url: bool = False

    def hits(self, drill: str, workload: ObjectId) -> bool:
        """Whether that drill, as ``--drills`` names it, runs on the workload."""
        return workload in self.drilled or (workload in self.dependencies and drill in self.dependency_drills)
