"""The results that an incremental run takes from an earlier one, and how they join its own. Pure."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace

from sim.result import Place, Result, Step, StepRun
from sim.servers.container import FieldPath
from sim.topology.object_id import ObjectId
from sim.verdict import Status
from sim.verify.checks.coverage import Covered
from sim.verify.checks.isolated import connections
from sim.verify.checks.judge import LIVE_STEPS
from sim.verify.checks.outcome import Coverage, no_evidence
from sim.verify.checks.repeats import Repeat
from sim.verify.checks.survives.cascades import BLAST_RADIUS

OF_CONNECTIONS = frozenset(
    each.name
    for each in (
        *(connections.AS_WRITTEN, connections.OWN_DATABASE, connections.SERVICE_TO_SERVICE),
        *(connections.GATEWAY, connections.OPEN_SERVER),
    )
)
OF_CLIENTS = frozenset({"liveness-cascades", "does-not-reconnect", "start-up-deadlock", "job-gives-up"})
"""Rules about a program that a fault of its dependency measures."""
_IF_NOTHING_RAN = frozenset({"does-not-start", "does-not-recover", "server-too-slow"})
"""Without a subject, their result says that a step had no workload."""

Anchor = tuple[ObjectId, FieldPath, Place]


@dataclass(frozen=True, slots=True)
class Carried:
    """``results`` are marked with their run, and have today's places. ``anchors``: the fields at those places.

    ``kept``: by step, the subjects that this run has not tried in full. ``covered``: what was seen of such workloads.
    """

    results: tuple[Result, ...] = ()
    kept: Mapping[Step, tuple[str, ...]] = field(default_factory=dict)
    keeps_connections: bool = False
    watched: tuple[str, ...] = ()
    """Dependencies whose clients have all run, so that their blast radius is this run's."""
    anchors: tuple[Anchor, ...] = ()
    covered: Mapping[str, Covered] = field(default_factory=dict)
    repeats: tuple[Repeat, ...] = ()

    def joined(self, runs: Sequence[StepRun], coverage: Coverage | None) -> list[StepRun]:
        """``coverage`` is that of both runs."""
        return [replace(run, results=self._step(run, coverage)) if run.step in LIVE_STEPS else run for run in runs]

    def _step(self, run: StepRun, coverage: Coverage | None) -> tuple[Result, ...]:
        earlier = [each for each in self.results if each.rule.step is run.step]
        kept = set(self.kept.get(run.step, ()))
        failed = {each.key[:2] for each in earlier if each.status is Status.FAIL}

        def counts(result: Result) -> bool:
            """Of a workload that was only a dependency, a new failure does."""
            if result.rule.name in OF_CONNECTIONS and self.keeps_connections:
                return not result.subject and result.status is Status.UNKNOWN and not result.beyond_fidelity
            if result.rule == no_evidence(run.step):
                return not coverage or not (coverage.disrupted if run.step is Step.SURVIVES else coverage.own_programs)
            if result.rule.name == BLAST_RADIUS.name and result.subject in self.watched:
                return True
            if not result.subject:
                return result.rule.name not in _IF_NOTHING_RAN or not earlier
            return result.subject not in kept or (result.status is Status.FAIL and result.key[:2] not in failed)

        own = list(filter(counts, run.results))
        # A drill that did not hit its other servers takes nothing from what was shown of an unchanged client.
        shown = {each.key for each in earlier if each.status is Status.PASS}
        own = [each for each in own if not (each.beyond_fidelity and each.key in shown)]
        again = {each.key for each in own}
        return (*own, *(each for each in earlier if each.key not in again))
