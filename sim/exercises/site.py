"""What an exercise needs of the stack on which it runs."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from contextlib import AbstractContextManager
from dataclasses import dataclass, field
from typing import Protocol

from sim.load.journeys.trial import Baseline
from sim.load.journeys.writes import JourneyWrites


@dataclass(frozen=True, slots=True)
class Target:
    """A server on the customers' path. ``service``: the documented one whose pod or database it is."""

    kind: str
    pods: Sequence[str]
    variables: Mapping[str, str] = field(default_factory=dict)
    service: str = ""


@dataclass(frozen=True, slots=True)
class Customer:
    """A journey that has passed its trial."""

    writes: JourneyWrites
    baseline: Baseline


@dataclass(frozen=True, slots=True)
class Page:
    """``name`` is that of its alert."""

    name: str
    text: str
    runbook: str = ""


class Site(Protocol):
    """Only ``lent`` changes the stack, and what follows it here works only within its block."""

    @property
    def stack_id(self) -> str: ...
    @property
    def environment(self) -> str:
        """Empty for a stack of manifests."""
        ...

    @property
    def has_alerts(self) -> bool: ...
    @property
    def tools(self) -> Sequence[str]:
        """Tells the trainee how to reach the stack."""
        ...

    @property
    def differences(self) -> Sequence[str]:
        """How its alerts differ from production's."""
        ...

    def targets(self) -> Sequence[Target]: ...
    def lent(self) -> AbstractContextManager[Sequence[Customer]]:
        """The stack gets its data back afterwards, also if this process is killed. Raises SimError."""
        ...

    def pages(self) -> Sequence[Page]:
        """The alerts that fire. Raises SimError, as do all that follow."""
        ...

    def pods_down(self) -> set[str]: ...
    def queued(self) -> int:
        """How many more messages and jobs wait than before the exercise."""
        ...

    def configuration(self, pod: str) -> Mapping[str, str]:
        """What only a person changes, with the settings of that pod's server. A key says that it has happened."""
        ...
