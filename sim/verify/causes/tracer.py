"""Follows the links from a failure back to the failure that it comes from."""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterable

from sim.result import Result
from sim.verdict import Status
from sim.verify.causes.edits import Edit, Servers, edit_of, found_in
from sim.verify.causes.links import LINKS, Link


class Tracer:
    """Of all ``results`` of a verification: an accepted or unchanged finding still explains a new one.

    ``live_unit``: the unit that results without units are about.
    """

    def __init__(self, results: Iterable[Result], servers: Servers, live_unit: str = "") -> None:
        self._servers, self._live_unit = servers, live_unit
        self._links: dict[str, list[tuple[Link, dict[str, list[Result]]]]] = defaultdict(list)
        failures: dict[str, list[Result]] = defaultdict(list)
        for each in results:
            if each.status is Status.FAIL:
                failures[each.rule.name].append(each)
        for link in LINKS:
            causes: dict[str, list[Result]] = defaultdict(list)
            for cause in (each for rule in link.causes.split() for each in failures[rule]):
                for thing in (link.cause_about or link.about)(cause) if re.search(link.says, cause.message) else ():
                    causes[thing].append(cause)
            for rule in link.effects.split() if causes else ():
                self._links[rule].append((link, causes))

    def root(self, failure: Result) -> Result:
        """The failure itself, if it follows from no other."""
        chain = [failure]
        while (cause := self._cause(chain[-1])) and cause not in chain:
            chain.append(cause)
        return chain[-1]

    def edit(self, failure: Result) -> Edit:
        return edit_of(self.root(failure), self._servers)

    def _cause(self, effect: Result) -> Result | None:
        shown = "\n".join((effect.message, *effect.evidence))
        for link, causes in self._links.get(effect.rule.name, ()):
            if re.search(link.shows, shown, re.IGNORECASE):
                for cause in (each for thing in link.about(effect) for each in causes.get(thing, ())):
                    if self._units(cause) & self._units(effect) and _is_named(link, cause, shown):
                        return cause
        return None

    def _units(self, result: Result) -> set[str]:
        return set(result.units or (self._live_unit,))


def _is_named(link: Link, cause: Result, shown: str) -> bool:
    if not link.names:
        return True
    name = found_in(cause.message, link.names)
    return bool(name and re.search(rf"(?<![\w-]){re.escape(name)}(?![\w-])", shown, re.IGNORECASE))
