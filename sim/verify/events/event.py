"""An observation of the history as a typed record, so that a misspelt field is an error and not a missing value.

A field has the name of its key in the observation's ``detail``. One with a default may be missing from the history of
an earlier release. An inline field is a record whose keys stand in the same ``detail``, beside the event's own; where
both have a key, the record's value is written.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, field, fields, is_dataclass
from enum import Enum
from functools import cache
from typing import Any, ClassVar, NamedTuple, Self

import msgspec

from sim.history import NOT_WRITTEN, Observation, Outcome
from sim.verify.events.copies import FIRST_COPY

_IsRecorded = Callable[[Observation], bool]
_Redact = Callable[[str], str]
_INLINE = "inline"
_SCALARS = frozenset({str, int, float, bool, type(None)})
DRILL_GROUP = "drill_group"
COPY = "copy"
FREE_TEXT = frozenset({"message", "evidence", "log", "transcript"})
"""The fields that quote a server or an event. Names stay as they are, even if a password is called the same."""


def drill_group_of(observation: Observation) -> int:
    """See :attr:`Event.drill_group`."""
    return int(observation.detail.get(DRILL_GROUP, 0))


def copy_of(observation: Observation) -> int:
    """See :attr:`Event.copy`."""
    return int(observation.detail.get(COPY, FIRST_COPY))


class TrackId(NamedTuple):
    """One drill group on one copy. The turns of a track follow each other, and those of different tracks overlap."""

    copy: int
    drill_group: int


def track_of(observation: Observation) -> TrackId:
    return TrackId(copy_of(observation), drill_group_of(observation))


def inline_if(key: str) -> Mapping[str, _IsRecorded]:
    """The metadata of an inline field that is None without that key."""
    return {_INLINE: lambda observation: key in observation.detail}


def inline_for(*outcomes: Outcome) -> Mapping[str, _IsRecorded]:
    """The metadata of an inline field that is required for these outcomes, and None for the others."""
    return {_INLINE: lambda observation: observation.outcome in outcomes}


@dataclass(frozen=True, kw_only=True)
class Record:
    """Keys of a ``detail`` that belong together."""


@dataclass(frozen=True, kw_only=True)
class Event:
    """One observation of the operation ``op``. Decoding a damaged one raises ValueError or LookupError."""

    op: ClassVar[str]

    t_s: float = field(default=0.0, metadata=NOT_WRITTEN)
    """Seconds since the run began. The recorder fills it in, like ``part``, ``drill_group`` and ``copy``."""
    part: str = field(default="", metadata=NOT_WRITTEN)
    """The step or drill that has recorded it: the observation's ``scenario``."""
    target: str = field(metadata=NOT_WRITTEN)
    """An object of the manifests, as ``ObjectId`` prints it; empty if it is about none."""
    outcome: Outcome = field(metadata=NOT_WRITTEN)
    """It has no default: one that was forgotten must not count as a success."""
    drill_group: int = field(default=0, metadata=NOT_WRITTEN)
    """Which of the groups that were drilled side by side has recorded it, from 1; otherwise 0."""
    copy: int = field(default=FIRST_COPY, metadata=NOT_WRITTEN)
    """The copy of the deployment on which it happened."""

    @property
    def track(self) -> TrackId:
        return TrackId(self.copy, self.drill_group)

    @property
    def is_ok(self) -> bool:
        return self.outcome is Outcome.OK

    def to_detail(self, redact: _Redact) -> dict[str, Any]:
        """The observation's ``detail``, with the free text of the event and of each record in it redacted."""
        detail = _encode_record(self, redact)
        for name in self.inline_fields():
            detail.update(detail.pop(name) or {})
        return detail

    @classmethod
    def all_in(cls, observations: Iterable[Observation]) -> list[Self]:
        """The events of this type, in their order."""
        op = cls.op
        of_op = [observation for observation in observations if observation.op == op]
        rows = [cls._values(observation) for observation in of_op if cls.describes(observation.detail)]
        # One call for all is several times faster than one for each.
        return msgspec.convert(rows, list[cls]) if rows else []  # type: ignore[valid-type]

    @classmethod
    def first_in(cls, observations: Iterable[Observation]) -> Self | None:
        return next(iter(cls.all_in(observations)), None)

    @classmethod
    def from_observation(cls, observation: Observation) -> Self:
        return msgspec.convert(cls._values(observation), cls)

    @classmethod
    def describes(cls, detail: Mapping[str, Any]) -> bool:  # noqa: ARG003
        """Whether an observation of ``op`` is of this type. Overridden where one operation has several."""
        return True

    @classmethod
    @cache
    def inline_fields(cls) -> Mapping[str, _IsRecorded]:
        """The name of each inline field → whether an observation has it."""
        return {field.name: field.metadata[_INLINE] for field in fields(cls) if _INLINE in field.metadata}

    @classmethod
    def _values(cls, observation: Observation) -> dict[str, Any]:
        """The value of each field, before its conversion."""
        values = {
            **observation.detail,
            "t_s": observation.t_s,
            "part": observation.scenario,
            "target": observation.target,
            "outcome": observation.outcome,
        }
        for name, is_recorded in cls.inline_fields().items():
            values[name] = observation.detail if is_recorded(observation) else None
        return values


@cache
def _written_fields(record_type: type) -> tuple[str, ...]:
    return tuple(field.name for field in fields(record_type) if field.metadata != NOT_WRITTEN)


def _encode_record(record: object, redact: _Redact) -> dict[str, Any]:
    record_type: type = type(record)
    encoded = {name: _encode(getattr(record, name), redact) for name in _written_fields(record_type)}
    for name in FREE_TEXT.intersection(encoded):
        encoded[name] = redact(encoded[name])
    return encoded


def _encode(value: object, redact: _Redact) -> Any:
    """The value as JSON has it. A mapping's keys are the user's names, so one called ``log`` is no free text."""
    if type(value) in _SCALARS:
        return value
    if isinstance(value, Enum):
        return value.value
    if isinstance(value, tuple | list):
        return [_encode(item, redact) for item in value]
    if isinstance(value, Mapping):
        return {key: _encode(item, redact) for key, item in value.items()}
    return _encode_record(value, redact) if is_dataclass(value) else value
