"""What a search has guessed, and the results that rest on it. A guess gives no verdict."""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, replace

from sim.manifests.units.finding import Unit
from sim.manifests.units.grouping import defined_words
from sim.result import Origin, Place, Result, Step
from sim.support.wording import some
from sim.verdict import Status

_WORD = re.compile(r"[a-z0-9][a-z0-9-]*")


@dataclass(frozen=True, slots=True)
class Guessed:
    """What a unit has from charts that were rendered with a guess, or that collides in a namespace that sim guessed.

    ``written``: its other objects. ``words``: the charts' names, and the names and label values that only they define.
    ``places``: where they fail to render.
    """

    written: frozenset[str]
    words: frozenset[str]
    places: frozenset[Place]

    @classmethod
    def of(cls, unit: Unit) -> Guessed | None:
        charts = {guess.chart for guess in unit.guesses}
        rendered = {manifest for manifest in unit.manifests.read if manifest.part in charts}
        rendered |= unit.manifests.of_unknown_namespace
        if not charts and not rendered:
            return None
        written = [manifest for manifest in unit.manifests.read if manifest not in rendered]
        words = {word for manifest in rendered for word in defined_words(manifest)} | {chart.name for chart in charts}
        colliding = {word for manifest in unit.manifests.of_unknown_namespace for word in defined_words(manifest)}
        failures = (failure.location for failure in unit.manifests.unread if not failure.is_syntax_error)
        return cls(
            written=frozenset(str(manifest.id) for manifest in written),
            words=frozenset(words.difference(*map(defined_words, written)) | colliding),
            places=frozenset(
                Place(location.relative_to(unit.base), location.line)
                for location in failures
                if not charts.isdisjoint(location.file.parents)
            ),
        )

    def underlies(self, error: Result) -> bool:
        """Whether the error is in such a chart, or about something that the chart may have under another name."""
        if not error.subject and error.rule.step is Step.ACCEPTED:
            return error.place in self.places
        facts = error.facts
        named = _WORD.findall(" ".join((*facts.values, *facts.faulted, facts.referenced, facts.host, facts.policy)))
        is_referred_to = any(f"-{word}-" in f"-{name}-" for name in named for word in self.words)
        return error.subject not in self.written or is_referred_to


def without_guessed_errors(results: Iterable[Result], units: Mapping[str, Guessed | None]) -> list[Result]:
    """Makes the errors UNKNOWN that rest on a guess. A result that names no unit is about the first."""

    def judged(result: Result) -> Result:
        guessed = units.get(next(iter(result.units or units), ""))
        if not (guessed and _is_error(result) and guessed.underlies(result)):
            return result
        return replace(
            result,
            status=Status.UNKNOWN,
            origin=Origin.SIM_SETTING,
            message=f"with what sim has guessed for a chart: {result.message}",
            fix="name the chart's values, release and namespace: sim docs deployments",
        )

    return list(map(judged, results))


def survey_of(units: Sequence[str], results: Sequence[Result]) -> str:
    """Says how the units of a search fared."""

    def units_of(own: Iterable[Result]) -> list[str]:
        names = {name for result in own for name in result.units or units[:1]}
        return [name for name in units if name in names]

    failed = units_of(filter(_is_error, results))
    if len(units) == 1:
        return f"sim has found {units[0]} by a search, and cannot know whether that is what you deploy."
    undecided = units_of(result for result in results if result.is_undecided)
    undecided = [name for name in undecided if name not in failed]
    passed = [name for name in units if name not in {*failed, *undecided}]
    outcomes = (("errors", failed), ("UNKNOWN", undecided), ("no error", passed))
    fared = "; ".join(f"{outcome} in {some(names, 2)}" for outcome, names in outcomes if names)
    return f"sim cannot know which of the {len(units)} units that it found are deployed: {fared}"


def _is_error(result: Result) -> bool:
    return result.status is Status.FAIL and result.severity.is_error and not result.accepted
