"""The report that ``--since`` names: whether it can be built on, and which of its results still hold."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from pathlib import Path

from sim.errors import BadInput
from sim.manifests.discover.inventory import Inventory
from sim.result import LIVE_STEPS, NOWHERE, Replacement, Result, Step, StepRun
from sim.servers.discovered.container import FieldPath
from sim.support.object_id import ObjectId
from sim.verdict import Status
from sim.verify.checks.outcome import Covered, Repeat
from sim.verify.checks.predicted.upgrade import is_of_the_change
from sim.verify.incremental.choice import is_undecided
from sim.verify.incremental.digests import KEY_VARIABLE
from sim.verify.incremental.relations import Relations
from sim.verify.saved.carried import Anchor, Carried
from sim.verify.saved.folder import read_folder
from sim.verify.saved.inputs import Inputs
from sim.verify.saved.inventory import Places
from sim.verify.saved.joining import OF_CLIENTS, OF_CONNECTIONS
from sim.verify.saved.writing import EVIDENCE_FILE
from sim.verify.scope import Scope


class DoubtError(Exception):
    """The earlier report cannot be built on, so nothing is carried over. The message says why."""


@dataclass(frozen=True, slots=True)
class Earlier:
    """What an incremental run reads from the earlier report.

    ``results`` are those of the live steps, before predictions and acceptances were applied to them.
    """

    inputs: Inputs
    results: Sequence[Result]
    anchors: Sequence[Anchor] = ()
    covered: Mapping[str, Covered] | None = None
    repeats: Sequence[Repeat] = ()
    replacements: Sequence[Replacement] = ()

    @classmethod
    def read(cls, folder: Path, now: Inputs) -> Earlier:
        """Reads the report. Raises DoubtError unless a run with the inputs ``now`` can build on it."""
        if not (folder / EVIDENCE_FILE).is_file():
            raise DoubtError(f"that report has no {EVIDENCE_FILE}")
        try:
            saved, runs, evidence = read_folder(folder)
        except BadInput as error:
            raise DoubtError("a file of that report is missing or damaged, or was written by a newer sim") from error
        if saved.heading.interrupted:
            raise DoubtError("that run was interrupted")
        if saved.inputs is None:
            raise DoubtError(saved.why_no_inputs or "that report is of an older sim, and does not say what it verified")
        _require_the_same(saved.inputs, now)
        results = _live_results(saved.joined(runs, evidence))
        _require_finished_steps(results)
        anchors = _anchors_of(evidence.inventory) if evidence else []
        if saved.carried:
            anchors += saved.carried.anchors
        return cls(
            inputs=saved.inputs,
            results=results,
            anchors=tuple(anchors),
            covered=saved.covered(evidence),
            repeats=saved.repeats(evidence, results),
            replacements=saved.heading.replacements,
        )

    def carried(self, scope: Scope, relations: Relations, loaded: ObjectId | None) -> Carried:
        """What a run of this scope takes over. ``loaded``: the Service that ``--url`` names."""
        kept = _kept_subjects(scope, relations, loaded)
        unchanged = {str(workload) for workload in relations.workloads if workload not in scope.changed}
        relocator = _Relocator(self.anchors, relations.inventory)
        results = tuple(
            replace(relocator.relocated(storable(result)), carried_from=result.carried_from or self.inputs.run)
            for result in self.results
            if _still_holds(result, scope, kept, unchanged)
        )
        keys = {result.key for result in results}
        watched = [server for server in scope.dependencies if relations.clients_of(server) <= scope.started]
        return Carried(
            results=results,
            kept={step: tuple(sorted(subjects)) for step, subjects in kept.items()},
            keeps_connections=not scope.probes_connections,
            watched=tuple(sorted(map(str, watched))),
            anchors=tuple(relocator.anchors),
            covered=self._still_covered(scope, kept[Step.SURVIVES]),
            repeats=tuple(repeat for repeat in self.repeats if repeat.key in keys),
        )

    def _still_covered(self, scope: Scope, not_drilled: Collection[str]) -> dict[str, Covered]:
        """The earlier coverage of the workloads that this run does not drill."""
        covered = self.covered or {}
        return {name: covered[name] for name in covered if name in not_drilled or not scope.needs_cluster}


def storable(result: Result) -> Result:
    """The result as JSON can hold it. Checks may give subclasses of str, and numbers that were not measured."""
    numbers = {name: number for name, number in result.numbers.items() if isinstance(number, int | float)}
    return replace(result, message=str(result.message), evidence=tuple(map(str, result.evidence)), numbers=numbers)


def _require_the_same(was: Inputs, now: Inputs) -> None:
    """Raises DoubtError unless both runs have the same code, key and settings."""
    if was.sim != now.sim:
        raise DoubtError("sim itself has changed")
    if was.key != now.key:
        raise DoubtError(f"that report was made with another key; give both machines the same {KEY_VARIABLE}")
    if differing := [name for name, value in now.settings.items() if was.settings.get(name) != value]:
        raise DoubtError(f"that run differs in {', '.join(differing)}")


def _live_results(runs: Iterable[StepRun]) -> list[Result]:
    """The results of the steps on a cluster, without those about an upgrade."""
    results = (result for run in runs if run.step in LIVE_STEPS for result in run.results)
    return [result for result in results if not is_of_the_change(result)]


def _require_finished_steps(results: Iterable[Result]) -> None:
    """Raises DoubtError if a whole step is UNKNOWN. Connections are an exception: they can be probed again."""
    for result in results:
        if is_undecided(result) and not result.subject and result.rule.name not in OF_CONNECTIONS:
            raise DoubtError(f"step {result.rule.step.number} of that run did not finish or had no evidence")


def _anchors_of(inventory: Inventory) -> list[Anchor]:
    """The fields whose places a stored inventory remembers."""
    if not isinstance(inventory.locator, Places):
        return []
    return [(object_id, path, place) for (object_id, path), place in inventory.locator.by_field.items()]


def _still_holds(result: Result, scope: Scope, kept: Mapping[Step, set[str]], unchanged: Collection[str]) -> bool:
    if not scope.needs_cluster:
        return True
    if result.rule.name in OF_CONNECTIONS:
        return not scope.probes_connections
    if result.rule.name in OF_CLIENTS and result.status is Status.PASS and result.subject in unchanged:
        return True  # unless this run decides it again
    return result.subject in kept[result.rule.step] and not is_undecided(result)


def _kept_subjects(scope: Scope, relations: Relations, loaded: ObjectId | None) -> dict[Step, set[str]]:
    """For each live step, the subjects that this run leaves out."""

    def all_but(workloads: Collection[ObjectId]) -> set[ObjectId]:
        return {workload for workload in relations.workloads if workload not in workloads}

    def with_services(workloads: set[ObjectId]) -> set[ObjectId]:
        return workloads | {service.id for workload in workloads for service in relations.services_of(workload)}

    unresolved = all_but(scope.resolving)
    host_sources = {host.source for host in relations.inventory.hosts if host.source and host.workload.id in unresolved}
    unmeasured = all_but(scope.rated | scope.drilled)
    if loaded and not scope.loads_url:
        unmeasured.add(loaded)
    kept = {
        Step.STARTS: with_services(all_but(scope.started)),
        Step.ISOLATED: unresolved | host_sources,
        Step.SURVIVES: with_services(all_but(scope.drilled)),
        Step.FAST: unmeasured,
    }
    return {step: set(map(str, object_ids)) for step, object_ids in kept.items()}


class _Relocator:
    """Gives earlier results today's places: an unchanged object may be at another line, or in another file.

    ``anchors`` collects the fields at the new places, in order, for the next incremental run.
    """

    def __init__(self, earlier: Iterable[Anchor], inventory: Inventory) -> None:
        self.anchors: dict[Anchor, None] = {}
        self._earlier = [
            (object_id, path, place) for object_id, path, place in earlier if object_id in inventory.objects
        ]
        self._inventory = inventory

    def relocated(self, result: Result) -> Result:
        if result.place == NOWHERE:
            return result
        field = self._field_of(result)
        if field is None:
            return replace(result, place=NOWHERE)
        object_id, path = field
        place = self._inventory.locate(object_id, *path)
        self.anchors[object_id, path, place] = None
        return replace(result, place=place)

    def _field_of(self, result: Result) -> tuple[ObjectId, FieldPath] | None:
        """The field that was at the result's place, or else the result's subject as a whole."""
        fields = [(object_id, path) for object_id, path, place in self._earlier if place == result.place]
        for object_id, path in fields:
            if str(object_id) == result.subject:  # one line of a template may render many objects
                return object_id, path
        if fields:
            return fields[0]
        return next(
            ((object_id, ()) for object_id in self._inventory.objects if str(object_id) == result.subject), None
        )
