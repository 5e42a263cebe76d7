"""The report that ``--since`` names: whether it can be built on, and which of its results still hold."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from pathlib import Path

from sim.errors import BadInput
from sim.manifests.discover.inventory import Inventory
from sim.result import NOWHERE, Replacement, Result, Step
from sim.topology.object_id import ObjectId
from sim.verdict import Status
from sim.verify.checks.coverage import Covered
from sim.verify.checks.judge import LIVE_STEPS
from sim.verify.checks.predicted.upgrade import PREFIX as OF_AN_UPGRADE
from sim.verify.checks.repeats import Repeat
from sim.verify.incremental.choice import is_undecided
from sim.verify.incremental.digests import KEY_VARIABLE
from sim.verify.incremental.relations import Relations
from sim.verify.saved.carried import OF_CLIENTS, OF_CONNECTIONS, Anchor, Carried
from sim.verify.saved.folder import EVIDENCE_FILE, read_folder
from sim.verify.saved.inputs import Inputs
from sim.verify.saved.inventory import Places
from sim.verify.scope import Scope


class DoubtError(Exception):
    """Nothing is carried over. Its text says why."""


@dataclass(frozen=True, slots=True)
class Earlier:
    """``results`` are those of the live steps, before predictions and acceptances were applied to them."""

    inputs: Inputs
    results: Sequence[Result]
    anchors: Sequence[Anchor] = ()
    covered: Mapping[str, Covered] | None = None
    repeats: Sequence[Repeat] = ()
    replacements: Sequence[Replacement] = ()

    @classmethod
    def read(cls, folder: Path, now: Inputs) -> Earlier:
        """Raises DoubtError."""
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
        live = (each for run in saved.joined(runs, evidence) if run.step in LIVE_STEPS for each in run.results)
        results = [each for each in live if not each.rule.name.startswith(OF_AN_UPGRADE)]
        for each in (each for each in results if is_undecided(each) and not each.subject):
            if each.rule.name not in OF_CONNECTIONS:
                raise DoubtError(f"step {each.rule.step.number} of that run did not finish or had no evidence")
        places = evidence.inventory.locator if evidence else None
        anchors = [(*key, place) for key, place in places.known.items()] if isinstance(places, Places) else []
        return cls(
            saved.inputs,
            results,
            (*anchors, *(saved.carried.anchors if saved.carried else ())),
            saved.covered(evidence),
            saved.repeats(evidence, results),
            saved.heading.replacements,
        )

    def carried(self, scope: Scope, relations: Relations, loaded: ObjectId | None) -> Carried:
        """``loaded``: the Service that ``--url`` names."""
        kept = _kept(scope, relations, loaded)
        unchanged = {str(each) for each in relations.workloads if each not in scope.changed}

        def holds(result: Result) -> bool:
            if not scope.needs_cluster:
                return True
            if result.rule.name in OF_CONNECTIONS:
                return not scope.probes_connections
            if result.rule.name in OF_CLIENTS and result.status is Status.PASS and result.subject in unchanged:
                return True  # unless this run decides it again
            return result.subject in kept[result.rule.step] and not is_undecided(result)

        moving = _Moving(self.anchors, relations.inventory)
        results = tuple(
            replace(moving.moved(storable(each)), carried_from=each.carried_from or self.inputs.run)
            for each in filter(holds, self.results)
        )
        keys = {each.key for each in results}
        return Carried(
            results,
            {step: tuple(sorted(subjects)) for step, subjects in kept.items()},
            not scope.probes_connections,
            tuple(sorted(str(each) for each in scope.dependencies if relations.clients_of(each) <= scope.started)),
            tuple(moving.anchors),
            {
                name: each
                for name, each in (self.covered or {}).items()
                if name in kept[Step.SURVIVES] or not scope.needs_cluster
            },
            tuple(each for each in self.repeats if each.key in keys),
        )


def storable(result: Result) -> Result:
    """Checks may give kinds of strings that JSON does not have, and numbers that were not measured."""
    numbers = {name: each for name, each in result.numbers.items() if isinstance(each, int | float)}
    return replace(result, message=str(result.message), evidence=tuple(map(str, result.evidence)), numbers=numbers)


def _require_the_same(was: Inputs, now: Inputs) -> None:
    if was.sim != now.sim:
        raise DoubtError("sim itself has changed")
    if was.key != now.key:
        raise DoubtError(f"that report was made with another key; give both machines the same {KEY_VARIABLE}")
    if other := [name for name, each in now.settings.items() if was.settings.get(name) != each]:
        raise DoubtError(f"that run differs in {', '.join(other)}")


def _kept(scope: Scope, relations: Relations, loaded: ObjectId | None) -> dict[Step, set[str]]:
    def but(tried: Collection[ObjectId]) -> list[ObjectId]:
        return [each for each in relations.workloads if each not in tried]

    def with_services(workloads: Sequence[ObjectId]) -> set[str]:
        return set(map(str, (*workloads, *(one.id for each in workloads for one in relations.services_of(each)))))

    unresolved = but(scope.resolving)
    sources = (each.source for each in relations.inventory.hosts if each.source and each.workload.id in unresolved)
    return {
        Step.STARTS: with_services(but(scope.started)),
        Step.ISOLATED: set(map(str, (*unresolved, *sources))),
        Step.SURVIVES: with_services(but(scope.drilled)),
        Step.FAST: set(map(str, (*but(scope.rated), *([loaded] if loaded and not scope.loads_url else ())))),
    }


class _Moving:
    """An object that has not changed may be at another line, or in another file."""

    def __init__(self, earlier: Iterable[Anchor], inventory: Inventory) -> None:
        self.anchors: dict[Anchor, None] = {}
        self._earlier = [each for each in earlier if each[0] in inventory.objects]
        self._inventory = inventory

    def moved(self, result: Result) -> Result:
        if result.place == NOWHERE:
            return result
        fields = [(known, path) for known, path, place in self._earlier if place == result.place]
        fields.sort(key=lambda each: str(each[0]) != result.subject)  # a template's line makes many objects
        fields += ((known, ()) for known in self._inventory.objects if not fields and str(known) == result.subject)
        if not fields:
            return replace(result, place=NOWHERE)
        known, path = fields[0]
        place = self._inventory.locate(known, *path)
        self.anchors[known, path, place] = None
        return replace(result, place=place)
