"""The states of a shipment: created → shipped → in transit (several scans) → delivered or returned. Pure."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final, Literal

State = Literal["created", "shipped", "in-transit", "delivered", "returned", "cancelled", "refused"]
Moved = Literal["shipped", "in-transit", "delivered", "returned"]

MOVES: Final[Mapping[str, tuple[Moved, ...]]] = {
    "created": ("shipped",),
    "shipped": ("in-transit",),
    "in-transit": ("in-transit", "delivered", "returned"),
}
"""Allowed transitions; states that are not listed are final."""


class IllegalMove(Exception):  # noqa: N818 - becomes a 409
    """This transition is not allowed."""


def move(before: str, wanted: Moved) -> Moved:
    """Returns ``wanted`` if it may follow ``before``. Raises IllegalMove, which names the allowed states."""
    following = MOVES.get(before, ())
    if wanted not in following:
        may = " or ".join(following) if following else "nothing more"
        raise IllegalMove(f"A delivery that is {before} cannot become {wanted}; {may} can follow.")
    return wanted


def can_cancel(state: str) -> bool:
    """True until the parcel has left the warehouse; after that it can only be recalled."""
    return state == "created"
