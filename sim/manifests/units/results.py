"""The results of several units as one list, and without those that rest on a value that sim made up."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Hashable, Iterable, Iterator, Sequence
from dataclasses import replace

from sim.manifests.read.autoscalers import scale_target
from sim.manifests.read.placeholders import MADE_UP
from sim.manifests.units.finding import Unit
from sim.manifests.units.weighing import Weighing
from sim.result import Place, Result, Severity, Step
from sim.verdict import Status

_NAMED_UNITS = 3


def across(results: Sequence[tuple[Unit, Iterable[Result]]]) -> list[Result]:
    """Merges the results of the units. What they share is there once, as the first of them has it.

    A rule passes only if it does in all.
    """
    weighing = Weighing([unit for unit, _ in results])
    if len(results) == 1:
        return [weighing.weighed(result, [(results[0][0], result)]) for result in _without_guesses(*results[0])]
    whole_units = [unit for unit, _ in results if unit.manifests.is_whole]
    units_adding = Counter(str(object_id) for unit in whole_units for object_id in unit.added)
    merged = [_merge_results(group, units_adding, weighing) for group in _group_alike(results)]
    not_passed = {result.rule for result in merged if result.status is not Status.PASS}
    return [result for result in merged if not (_is_pass_for_all(result) and result.rule in not_passed)]


def _is_pass_for_all(result: Result) -> bool:
    return result.status is Status.PASS and not result.subject


def _group_alike(results: Sequence[tuple[Unit, Iterable[Result]]]) -> Iterable[list[tuple[Unit, Result]]]:
    """Groups the results that are alike. Two of one unit are never in one group."""
    groups: dict[Hashable, list[tuple[Unit, Result]]] = {}
    for unit, unit_results in results:
        occurrences = Counter[Hashable]()
        for result in _without_guesses(unit, unit_results):
            key = _key(result)
            occurrences[key] += 1
            groups.setdefault((key, occurrences[key]), []).append((unit, result))
    return groups.values()


def _key(result: Result) -> Hashable:
    """What a result has in common with its like in another unit.

    Overlays give the same object other names and namespaces, so where it has a place, that stands for both.
    """
    outcome = result.rule.name, result.status, result.severity, result.place, result.aspect
    if result.place.file:
        kind = result.subject.partition(" ")[0]
        namespace, _, name = result.subject.rpartition(" ")[2].rpartition("/")
        shorter, longer = sorted((name, namespace), key=len)  # one may contain the other: shop in shop-dev
        return outcome, kind, _details(result, lambda text: text.replace(longer, "").replace(shorter, ""))
    if result.status is Status.UNKNOWN:  # no reason for it may be lost
        return outcome, result.subject, result.message
    return outcome, result.subject, _details(result, str)


def _details(result: Result, normalized: Callable[[str], str]) -> Hashable:
    """The names and numbers that a result states, besides its subject."""
    facts = result.facts
    if result.rule.step is Step.DOCUMENTED:  # its other facts are about the cause, and may have an overlay's names
        return facts.ports, *map(normalized, (result.documented, result.found, *facts.values))
    return facts.identity(normalized)


def _merge_results(group: Sequence[tuple[Unit, Result]], units_adding: Counter[str], weighing: Weighing) -> Result:
    """The group's first result, with the names of all its units. ``units_adding`` counts them for each added object."""
    first_unit, first = group[0]
    names = tuple(dict.fromkeys(unit.name for unit, _ in group))
    if first.status is Status.PASS:
        return replace(first, units=names)
    where = ", ".join(names[:_NAMED_UNITS])
    if len(names) > _NAMED_UNITS:
        where += f" and {len(names) - _NAMED_UNITS} more"
    merged = weighing.weighed(replace(first, units=names, evidence=(*first.evidence, f"in {where}")), group)
    is_added = any(str(object_id) == first.subject for object_id in first_unit.added)
    if is_added and units_adding[first.subject] > len(names):  # it is right for another alternative
        if first.severity.is_error:
            return replace(merged, severity=Severity.WARNING)
        if not any(unit.is_deployed or unit.is_production for unit, _ in group):
            return replace(merged, severity=Severity.NOTE)
    return merged


def _without_guesses(unit: Unit, results: Iterable[Result]) -> Iterator[Result]:
    """Leaves out the failures that rest on a made-up value. One result of the unit says that those are not checked."""
    has_guesses = bool(unit.manifests.beyond.guessed or unit.manifests.ignored)
    places = _guessed_places(unit)
    with_guessed_replicas = _with_guessed_replicas(unit)

    def rests_on_a_guess(failure: Result) -> bool:
        if failure.subject and failure.place in places:
            return True
        return not with_guessed_replicas.isdisjoint(_replicas_read_by(failure)) or bool(MADE_UP.search(failure.message))

    for result in results:
        if not (has_guesses and result.status is Status.FAIL and rests_on_a_guess(result)):
            yield result


def _guessed_places(unit: Unit) -> set[Place]:
    """The fields whose values sim made up. A variable's ``value`` stays as it is written."""
    return {
        unit.inventory.locate(object_id, *path)
        for object_id, paths in unit.manifests.beyond.guessed.items()
        for path in paths
        if path[-1] != "value" and object_id in unit.inventory.objects
    }


def _with_guessed_replicas(unit: Unit) -> set[str]:
    """The objects in which sim made up a replica count, and the workloads that get theirs from such an HPA."""
    subjects = set()
    for object_id, paths in unit.manifests.beyond.guessed.items():
        fields = {str(path[-1]) for path in paths}
        if any(field.lower().endswith(("replicas", "replicacount")) for field in fields):
            subjects.add(str(object_id))
        if fields & {"minReplicas", "minReplicaCount"}:
            target = scale_target(object_id, unit.inventory.objects.get(object_id, {}))
            subjects |= {
                str(candidate)
                for candidate in unit.inventory.objects
                if (candidate.created_in, candidate.kind, candidate.name) == target
            }
    return subjects


def _replicas_read_by(failure: Result) -> Sequence[str]:
    """The objects whose replica counts a failure depends on. An API server says that only in its own words."""
    if any("replica" in quote.lower() for quote in failure.facts.quotes):
        return [failure.subject]
    return failure.facts.replicas_of
