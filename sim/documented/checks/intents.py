"""Reads from a history what its run set out to try.

Checks gain new questions over time. A history of an earlier version cannot answer those, so it must contain only what
its run set out to try. Whatever the first version of a check asked, every history must answer.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable

from sim.checks import operations as ops
from sim.history import Observation, only


def is_required(name: str, added: Collection[str], observations: Iterable[Observation]) -> bool:
    """Whether a history must contain an answer for ``name``; ``added`` lists what the first version did not ask."""
    return name not in added or any(name in o.detail.get("tries", ()) for o in only(observations, ops.INTENT))
