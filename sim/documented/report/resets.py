"""Lists the resets between scenarios: after which scenario, what was removed, and whether the stack was fresh again."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass

from sim.history import Observation, Outcome

_PARTS_NAMED = 4
_CANARY = "sim_canary_"


@dataclass(frozen=True, slots=True)
class ResetRow:
    """One reset. ``where``: the parts that had changed, those with the most removed items first.

    ``problem`` is empty when the stack was fresh again.
    """

    after: str
    took_s: float
    canaries: int
    removed: int
    returned: int
    where: str
    problem: str


def resets(observations: Iterable[Observation]) -> tuple[ResetRow, ...]:
    """The resets in a history, in order. Each is recorded part by part, and then as a whole."""
    rows: list[ResetRow] = []
    parts: list[Observation] = []
    for seen in observations:
        if seen.target:
            parts.append(seen)
        else:
            rows.append(_row(seen, parts))
            parts = []
    return tuple(rows)


def _row(whole: Observation, parts: Sequence[Observation]) -> ResetRow:
    detail = whole.detail
    left = [f"{part.target}: {what}" for part in parts for what in part.detail["left"]]
    unseen = [f"{part}: its canary was not found" for part in detail.get("unseen", ())]
    problem = str(detail.get("message", "")) or "; ".join([*left, *unseen])
    return ResetRow(
        after=str(detail.get("after", "")),
        took_s=float(detail.get("took_s", 0.0)),
        canaries=int(detail.get("canaries", 0)),
        removed=sum(int(part.detail["removed"]) for part in parts),
        returned=sum(int(part.detail["returned"]) for part in parts),
        where=_where(parts),
        problem=problem or ("" if whole.outcome is Outcome.OK else "the reset was incomplete"),
    )


def _where(parts: Sequence[Observation]) -> str:
    changed = [part for part in parts if any(_CANARY not in what for what in part.detail["found"])]
    by_size = sorted(changed, key=lambda part: -int(part.detail["removed"]))
    named = ", ".join(part.target for part in by_size[:_PARTS_NAMED])
    more = len(changed) - _PARTS_NAMED
    return f"{named} and {more} more" if more > 0 else named
