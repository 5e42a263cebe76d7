"""An observation of the history as a typed record, so that a misspelt field is an error and not a missing value.

A field has the name of its key in the observation's ``detail``. One without a default is always recorded. One with a
default is recorded only in some cases, or was not by release 0.4. An inline field is a record whose keys stand in the
same ``detail``, beside the event's own.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, fields
from functools import cache
from typing import Any, ClassVar, Self

import msgspec

from sim.history import Observation, Outcome

_IsRecorded = Callable[[Observation], bool]
_INLINE = "inline"
DRILL_GROUP = "drill_group"


def drill_group_of(observation: Observation) -> int:
    """See :attr:`Event.drill_group`."""
    return int(observation.detail.get(DRILL_GROUP, 0))


def inline_if(key: str) -> Mapping[str, _IsRecorded]:
    """The metadata of an inline field that is None without that key."""
    return {_INLINE: lambda observation: key in observation.detail}


def inline_for(*outcomes: Outcome) -> Mapping[str, _IsRecorded]:
    """The metadata of an inline field that is required for these outcomes, and None for the others."""
    return {_INLINE: lambda observation: observation.outcome in outcomes}


@dataclass(frozen=True, kw_only=True)
class Record:
    """Keys of a ``detail`` that belong together."""

    @classmethod
    def from_detail(cls, detail: Mapping[str, Any]) -> Self:
        """Raises ValueError if a key is missing or has the wrong type. Unknown keys are ignored."""
        return msgspec.convert(detail, cls)


@dataclass(frozen=True, kw_only=True)
class Event:
    """One observation of the operation ``op``. Decoding a damaged one raises ValueError or LookupError."""

    op: ClassVar[str]

    t_s: float
    part: str
    """The step or drill that has recorded it: the observation's ``scenario``."""
    target: str
    """An object of the manifests, as ``ObjectId`` prints it; empty if it is about none."""
    outcome: Outcome
    drill_group: int = 0
    """Which of the groups that were drilled side by side has recorded it, from 1; otherwise 0."""

    @property
    def is_ok(self) -> bool:
        return self.outcome is Outcome.OK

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
