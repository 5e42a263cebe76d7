"""Follows the links from a failure back to the failure that it comes from."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence

from sim.result import Result
from sim.verdict import Status
from sim.verify.causes.edits import Edit, Servers, edit_of
from sim.verify.causes.links import LINKS, CausalLink

_Causes = Mapping[str, Sequence[Result]]
"""A link's possible causes, by the things that they are about."""


class Tracer:
    """Finds the cause of a failure among all ``results``: an accepted or unchanged finding still explains a new one.

    ``live_unit``: the unit that results without units are about.
    """

    def __init__(self, results: Iterable[Result], servers: Servers, live_unit: str = "") -> None:
        self._servers = servers
        self._live_unit = live_unit
        self._links_by_effect: dict[str, list[tuple[CausalLink, _Causes]]] = defaultdict(list)
        failures_by_rule: dict[str, list[Result]] = defaultdict(list)
        for result in results:
            if result.status is Status.FAIL:
                failures_by_rule[result.rule.name].append(result)
        for link in LINKS:
            if causes := _possible_causes(link, failures_by_rule):
                for rule in link.effects.split():
                    self._links_by_effect[rule].append((link, causes))

    def root(self, failure: Result) -> Result:
        """The failure at the beginning of its chain of causes; itself, if it follows from no other."""
        return self._root(failure, released_only=False)

    def edit(self, failure: Result) -> Edit:
        return edit_of(self.root(failure), self._servers)

    def released_edit(self, failure: Result) -> Edit:
        """The edit that releases without the links marked ``keeps_key`` have traced it to."""
        return edit_of(self._root(failure, released_only=True), self._servers)

    def _root(self, failure: Result, *, released_only: bool) -> Result:
        chain = [failure]
        while (cause := next(self._causes(chain[-1], released_only=released_only), None)) and cause not in chain:
            chain.append(cause)
        return chain[-1]

    def _causes(self, effect: Result, *, released_only: bool) -> Iterator[Result]:
        for link, causes in self._links_by_effect.get(effect.rule.name, ()):
            if not link.when(effect.facts) or (released_only and link.keeps_key):
                continue
            for thing in link.about(effect):
                for cause in causes.get(thing, ()):
                    if self._units(cause) & self._units(effect) and link.is_named_by(effect, cause):
                        yield cause

    def _units(self, result: Result) -> set[str]:
        return set(result.units or (self._live_unit,))


def _possible_causes(link: CausalLink, failures_by_rule: Mapping[str, Sequence[Result]]) -> _Causes:
    about = link.cause_about or link.about
    causes: dict[str, list[Result]] = defaultdict(list)
    for rule in link.causes.split():
        for failure in failures_by_rule.get(rule, ()):
            if link.cause_when(failure.facts):
                for thing in about(failure):
                    causes[thing].append(failure)
    return causes
