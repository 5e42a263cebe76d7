"""The initial delay of a readiness probe that sim has shortened, and how to restore it."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

from sim.cluster.resources import Object

PROBE = "readinessProbe"
DELAY_FIELD = "initialDelaySeconds"


@dataclass(frozen=True, slots=True)
class Delay:
    """A shortened delay. ``pointer`` is the JSON pointer to the field in its controller."""

    pointer: str
    real_s: int
    short_s: int

    @property
    def shortening(self) -> Object:
        """The operation of a JSON patch that shortens the delay."""
        return {"op": "replace", "path": self.pointer, "value": self.short_s}

    def restored_in(self, containers: Sequence[Object]) -> list[Object]:
        """The pod's containers, of which there is one, with the real delay."""
        (server,) = containers
        return [server | {PROBE: server[PROBE] | {DELAY_FIELD: self.real_s}}]
