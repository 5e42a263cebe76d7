"""Gives each write of a journey an id that no other has."""

from __future__ import annotations

import secrets
from dataclasses import dataclass, field

from sim.load.journeys.session import JourneySession
from sim.servers.discovered.usage import ID_DIGITS
from sim.support.wording import as_letters

_LAST_NUMBER = 10**ID_DIGITS - 1


def new_prefix() -> str:
    """Not from the seed: a kept cluster or stack has the writes of earlier runs."""
    return f"sim{as_letters(secrets.token_bytes())}"


@dataclass(slots=True)
class JourneyWrites:
    """The writes of one journey. ``acknowledged`` are in their order."""

    session: JourneySession
    prefix: str = field(default_factory=new_prefix)
    acknowledged: list[str] = field(default_factory=list)
    _sent: int = 0

    @property
    def never_written_id(self) -> str:
        return f"{self.prefix}{_LAST_NUMBER}"

    def new_id(self) -> str:
        """Empty when they are used up."""
        if self._sent + 1 >= _LAST_NUMBER:
            return ""
        self._sent += 1
        return f"{self.prefix}{self._sent:0{ID_DIGITS}d}"
