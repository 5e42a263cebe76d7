"""The results of several units as one list, and without those that rest on a value that sim made up."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Hashable, Iterable, Iterator, Sequence
from dataclasses import replace

from sim.manifests.read.placeholders import MADE_UP
from sim.manifests.units.finding import Unit
from sim.result import Result, Severity
from sim.verdict import Status

_ABOUT_REPLICAS = re.compile(r"replica|\bpods?\b", re.IGNORECASE)
_NAMED = 3


def across(results: Sequence[tuple[Unit, Iterable[Result]]]) -> list[Result]:
    """What they share is there once, as the first of them has it. A rule passes only if it does in all."""
    alike: dict[Hashable, list[tuple[Unit, Result]]] = {}
    if len(results) == 1:
        return list(_without_guesses(*results[0]))
    for unit, own in results:
        seen = Counter[Hashable]()
        for each in _without_guesses(unit, own):
            seen[key := _key(each)] += 1
            alike.setdefault((key, seen[key]), []).append((unit, each))
    having = Counter(str(known) for unit, _ in results if unit.manifests.is_whole for known in unit.added)
    merged = [_merged(same, having) for same in alike.values()]
    doubted = {each.rule for each in merged if each.status is not Status.PASS}
    return [each for each in merged if each.subject or each.status is not Status.PASS or each.rule not in doubted]


def _key(result: Result) -> Hashable:
    """Overlays give the same object other names and namespaces."""
    namespace, _, name = result.subject.rpartition(" ")[2].rpartition("/")
    message = result.message
    for word in filter(None, (name, namespace)) if result.place.file else ():
        message = message.replace(word, "")
    subject = result.subject.partition(" ")[0] if result.place.file else result.subject
    return result.rule.name, result.status, result.severity, result.place, subject, result.aspect, message


def _merged(same: Sequence[tuple[Unit, Result]], having: Counter[str]) -> Result:
    first, names = same[0][1], tuple(dict.fromkeys(unit.name for unit, _ in same))
    if first.status is Status.PASS:
        return replace(first, units=names)
    where = ", ".join(names[:_NAMED]) + f" and {len(names) - _NAMED} more" * (len(names) > _NAMED)
    first = replace(first, units=names, evidence=(*first.evidence, f"in {where}"))
    is_added = any(str(known) == first.subject for known in same[0][0].added)
    if is_added and having[first.subject] > len(names):  # it is right for another alternative
        return replace(first, severity=Severity.WARNING)
    return first


def _without_guesses(unit: Unit, results: Iterable[Result]) -> Iterator[Result]:
    """One result of the unit says that these fields are not checked."""
    guessed = unit.manifests.beyond.guessed
    fields = ((known, path) for known, paths in guessed.items() for path in paths if path[-1] != "value")
    places = {unit.inventory.locate(known, *path) for known, path in fields if known in unit.inventory.objects}
    counted = {
        known.name for known, paths in guessed.items() if any(str(each[-1]).endswith("eplicas") for each in paths)
    }
    has_guesses = bool(guessed or unit.manifests.ignored)
    for each in results:
        if each.status is Status.FAIL and has_guesses:
            is_counted = _ABOUT_REPLICAS.search(each.message) and counted.intersection(
                re.split(r"[\s/,]+", f"{each.subject} {each.message}")
            )
            if (each.subject and each.place in places) or is_counted or MADE_UP.search(each.message):
                continue
        yield each
