"""What a journey needs of the place where it runs: a way to the application, and a search in its servers."""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Mapping, Sequence
from contextlib import AbstractContextManager
from typing import Protocol

from sim.clock import Clock
from sim.load.journeys.templates import Encoded
from sim.servers.discovered.usage import Backlog, DataPlace
from sim.support.http_messages import HttpResponse
from sim.support.settings.journeys import Command, Request

Counts = Mapping[DataPlace, Counter[str]]
"""How often each place has each id."""
Backlogs = Mapping[tuple[str, str], Backlog]
"""By the broker's workload and the queue's name."""


class JourneySite(Protocol):
    """Where a journey runs. Each method raises SimError if sim's own means fail, or the run has to stop."""

    @property
    def clock(self) -> Clock: ...

    @property
    def search_failures(self) -> Mapping[str, str]:
        """By a workload's name, why the latest search everywhere has left all or some of it out."""
        ...

    @property
    def unsearched(self) -> Collection[str]:
        """The servers on the path of which that search, or the question for backlogs after it, has not seen all."""
        ...

    @property
    def keys(self) -> Mapping[str, Collection[str]]:
        """By id, the keys under which a search everywhere has seen it stored."""
        ...

    def send(self, request: Request, encoded: Encoded, timeout_s: float) -> HttpResponse:
        """Sends it once, to the Service that ``request`` leads to."""
        ...

    def public_origin(self, request: Request) -> tuple[str, str]:
        """Returns the scheme and the host under which a visitor would send it."""
        ...

    def execute(self, command: Command, words: Sequence[str]) -> tuple[int, str]:
        """Returns the exit code and the output."""
        ...

    def search(self, prefix: str, places: Collection[DataPlace]) -> Counts:
        """Raises SimError, too, unless all these places were searched to their end."""
        ...

    def search_everywhere(self, prefix: str, keys: Mapping[str, Collection[str]] | None = None) -> Counts:
        """Leaves out what cannot be searched. It counts ``OTHER_JOBS`` too. ``keys``: as in ``IdSearch``."""
        ...

    def backlogs(self) -> Backlogs:
        """Leaves out a broker that does not answer."""
        ...

    def watching_pushes(self, prefix: str) -> AbstractContextManager[set[DataPlace]]:
        """After its block, the set has the places to which ids were added in it, as far as the servers tell."""
        ...

    def pause(self, duration_s: float) -> float:
        """Sleeps between two polls. Returns the factor by which a busy machine stretches each wait."""
        ...
