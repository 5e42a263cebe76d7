"""The two ways to count a journey's writes: by its ``read``, or in the places where they come to rest."""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field
from http import HTTPStatus
from typing import Protocol

from msgspec.structs import replace

from sim.errors import RigError
from sim.load.journeys.answers import JourneyResponse
from sim.load.journeys.generated import uuid_for
from sim.load.journeys.session import JourneySession
from sim.load.journeys.site import JourneySite
from sim.load.journeys.templates import Values, filled
from sim.servers.discovered.usage import DataPlace, LocationRole
from sim.support.settings.journeys import ID, PLACEHOLDER, Request, is_generated, is_time, is_uuid

Source = DataPlace | None
"""Where writes are counted. None: in the answers to ``read``."""
Found = Mapping[Source, Mapping[str, int]]

_GONE = frozenset({HTTPStatus.NOT_FOUND, HTTPStatus.GONE})
_INVALID = frozenset({HTTPStatus.BAD_REQUEST, HTTPStatus.UNPROCESSABLE_ENTITY})
_DIGITS_SHIFTED = str.maketrans("0123456789", "5678901234")
_FAR_AHEAD = 900_000_000
"""Added to a number, it gives one that no sequence has reached, and that still fits into 32 bits."""


class ReadFailedError(RigError):
    """A journey's read has got an answer that says nothing about a write."""


class WriteCounter(Protocol):
    @property
    def reads_one_by_one(self) -> bool:
        """Whether each id costs a request."""
        ...

    @property
    def may_show_a_part(self) -> bool:
        """Whether it reads a list, which may end after some entries."""
        ...

    def count(self, ids: Sequence[str]) -> Found:
        """How often each source has each of these ids. Raises SimError if it cannot tell."""
        ...


@dataclass(slots=True)
class ReadCounter:
    """Implements :class:`WriteCounter`. While it ``is_learning``, it notes what answers look like when all is well.

    Later an answer of another shape, such as a redirect to a login page, says nothing about a write.
    """

    session: JourneySession
    request: Request
    is_learning: bool = True
    last_answer: str = ""
    """In words."""
    _shapes: set[tuple[int, bool]] = field(default_factory=set)

    @property
    def reads_one_by_one(self) -> bool:
        return not self._is_alike_for_all(self._asked)

    @property
    def may_show_a_part(self) -> bool:
        """A list is still one with a time in its query, or with a request id in a header."""
        beside_headers = replace(self.request, headers={}).placeholders
        naming = {name for name in self._asked if not is_time(name) and (name in beside_headers or not is_uuid(name))}
        return self._is_alike_for_all(naming)

    def _is_alike_for_all(self, placeholders: Collection[str]) -> bool:
        writes = list(self.session.read_values.values())[:2]
        return len({repr([values[name] for name in placeholders]) for values in writes}) == 1

    @property
    def _asked(self) -> set[str]:
        """The placeholders by which one read may differ from another."""
        return self.request.placeholders - self.session.header_placeholders(self.request)

    def count(self, ids: Sequence[str]) -> Found:
        answers: dict[str, JourneyResponse] = {}
        counts = dict.fromkeys(ids, 0)
        with self.session.lock:
            for entry_id in self._not_overwritten(ids):
                values = self.session.read_values[entry_id]
                key = self._request_key(values)
                if key not in answers:
                    answers[key] = self._read(values)
                counts[entry_id] = self._occurrences(answers[key], values)
        return {None: counts}

    def count_never_written(self, like_id: str, never_written_id: str) -> int:
        """Reads as for an acknowledged write, but with values that no write has. Raises SimError."""
        values = self.session.read_values[like_id]
        others = self.session.read_values.values()
        varying = {name for name, value in values.items() if any(other[name] != value for other in others)}
        made_up = {**values, "id": never_written_id}
        made_up |= {name: _unlike(values[name]) for name in varying if not is_generated(name)}
        made_up |= {name: uuid_for(name, never_written_id) for name in values if is_uuid(name)}
        return self._occurrences(self._read(made_up), made_up)

    def _not_overwritten(self, ids: Sequence[str]) -> list[str]:
        """The ids without those whose read a later write has too: a store that has lost rows reuses their numbers."""
        writes = self.session.read_values
        latest = {self._identity(values): entry_id for entry_id, values in writes.items()}
        return [
            entry_id for entry_id in ids if self.is_learning or latest[self._identity(writes[entry_id])] == entry_id
        ]

    def _identity(self, values: Values) -> tuple[str, str]:
        return self._request_key(values), filled(self.request.contains or ID, values)

    def _request_key(self, values: Values) -> str:
        return repr([values[name] for name in sorted(self._asked)])

    def _read(self, values: Values) -> JourneyResponse:
        answer = self.session.read(self.request, values)
        self.last_answer = self.session.browser.describe(self.request, answer)
        status = answer.response.status
        shape = status, answer.was_redirected
        if self.is_learning and (status < HTTPStatus.BAD_REQUEST or status in _GONE | _INVALID):
            self._shapes.add(shape)
        is_gone = status in _GONE and not answer.was_redirected
        if answer.response.failure or not (shape in self._shapes or is_gone):
            raise ReadFailedError(self.last_answer)
        return answer

    def _occurrences(self, answer: JourneyResponse, values: Values) -> int:
        """A word such as "done" counts once however often it is there: it says nothing about repeats."""
        if answer.response.status >= HTTPStatus.MULTIPLE_CHOICES:
            return 0
        if self.request.shows_by_status:
            return 1
        wanted = self.request.contains or ID
        occurrences = answer.response.text.count(filled(wanted, values))
        return occurrences if PLACEHOLDER.search(wanted) else min(occurrences, 1)


def _unlike(value: object) -> object:
    """A value of the same form."""
    if isinstance(value, int):
        return value + _FAR_AHEAD
    text = str(value)
    if text.isdecimal():
        return str(int(text) + _FAR_AHEAD)
    shifted = text[::-1] if text.isalpha() else text.translate(_DIGITS_SHIFTED)
    return shifted if shifted != text else f"{text}0"


@dataclass(slots=True)
class StoreCounter:
    """Implements :class:`WriteCounter`. ``moved``: where an upgrade has put the data of a store."""

    site: JourneySite
    prefix: str
    stores: Collection[DataPlace]
    moved: dict[DataPlace, DataPlace] = field(default_factory=dict)
    reads_one_by_one: bool = False
    may_show_a_part: bool = False

    def count(self, ids: Sequence[str]) -> Found:
        places = {store: self.moved.get(store, store) for store in self.stores}
        counts = self.site.search(self.prefix, set(places.values()))
        return {store: {entry_id: counts[place][entry_id] for entry_id in ids} for store, place in places.items()}

    def follow_migration(self, known_ids: Collection[str]) -> None:
        """Finds the successor of each store that has none of these ids any more, such as a renamed table."""
        counts = self.site.search_everywhere(self.prefix)

        def has_all(place: DataPlace) -> bool:
            return all(counts.get(place, Counter())[entry_id] for entry_id in known_ids)

        holders = sorted(place for place in counts if place.location.role is LocationRole.STORED and has_all(place))
        successors = [place for place in holders if place not in self.stores]
        for store in self.stores:
            if not has_all(store) and successors:
                self.moved[store] = successors[0]
