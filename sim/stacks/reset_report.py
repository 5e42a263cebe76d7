"""The result of resetting a stack to its state just after startup: what differed, and what still differs."""

from __future__ import annotations

from dataclasses import dataclass

POLICIES, LIMITS, SETTINGS = "policies", "limits", "settings"
"""Kinds of parts that have a configuration and no data."""
FILES = "files"
"""What a checkpoint has restored."""


@dataclass(frozen=True, slots=True)
class Restored:
    """The result for one part of a stack, such as a server's data, its settings, or the faults.

    ``kind`` is ``database``, ``broker``, ``objects``, ``cache``, ``faults``, ``services`` (the gateway's circuit
    breakers) or one of the kinds above. ``found`` lists the differences before the reset, including canaries; ``left``
    lists those that remain, and anything else that keeps the part from being fresh. ``removed`` and ``returned`` count
    rows, messages, objects or keys.
    """

    part: str
    kind: str
    found: tuple[str, ...] = ()
    left: tuple[str, ...] = ()
    removed: int = 0
    returned: int = 0


@dataclass(frozen=True, slots=True)
class Reset:
    """The result of one reset.

    Before it restores data, a reset stores test items, the canaries: a comparison that does not detect them proves
    nothing. ``canaries`` counts them; ``unseen`` lists the parts in which they were not detected. ``unknown`` parts
    could not be compared: their state was not recorded when the stack came up.
    """

    parts: tuple[Restored, ...]
    took_s: float
    canaries: int = 0
    unseen: tuple[str, ...] = ()
    unknown: tuple[str, ...] = ()

    @property
    def problem(self) -> str:
        """Why the stack is not known to be fresh; empty when it is."""
        left = [f"{one.part}: {what}" for one in self.parts for what in one.left]
        unseen = [f"{part}: its canary was not found" for part in self.unseen]
        return "; ".join([*left, *unseen])

    def of(self, kind: str) -> tuple[Restored, ...]:
        return tuple(one for one in self.parts if one.kind == kind)
