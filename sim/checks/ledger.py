"""Compares published with consumed messages by id, like Jepsen's total-queue check. Pure functions.

Each message has a unique id. A publish ends as OK (confirmed), FAILED (certainly not accepted) or UNSURE (no answer);
at the end the queue is drained. Source: ``jepsen.checker/total-queue``, jepsen-io/jepsen,
``jepsen/src/jepsen/checker.clj``: valid when nothing is lost and nothing unexpected; the rest is reported.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Mapping
from dataclasses import dataclass

from sim.history import Observation, Outcome

_RANK = {Outcome.FAILED: 0, Outcome.INDETERMINATE: 1, Outcome.OK: 2}


@dataclass(frozen=True, slots=True)
class Ledger:
    """Message ids by result, each in order of first appearance.

    ``acknowledged``: confirmed to the publisher. ``lost``: confirmed, never consumed. ``unexpected``: consumed, never
    published. ``duplicated``: consumed more than once. ``recovered``: not confirmed, yet consumed. ``indeterminate``:
    neither confirmed nor refused, whether consumed or not.
    """

    attempted: tuple[str, ...]
    acknowledged: tuple[str, ...]
    consumed: tuple[str, ...]
    lost: tuple[str, ...]
    unexpected: tuple[str, ...]
    duplicated: tuple[str, ...]
    recovered: tuple[str, ...]
    indeterminate: tuple[str, ...]

    def numbers(self) -> Mapping[str, float]:
        return {
            "attempted": float(len(self.attempted)),
            "acknowledged": float(len(self.acknowledged)),
            "lost": float(len(self.lost)),
            "unexpected": float(len(self.unexpected)),
            "duplicated": float(len(self.duplicated)),
            "recovered": float(len(self.recovered)),
            "indeterminate": float(len(self.indeterminate)),
        }


def outcomes_by_id(attempts: Iterable[Observation]) -> Mapping[str, Outcome]:
    """Id → the most certain outcome of its attempts; each observation's ``detail`` contains the ``id``."""
    outcomes: dict[str, Outcome] = {}
    for attempt in attempts:
        item_id = str(attempt.detail["id"])
        known = outcomes.get(item_id)
        if known is None or _RANK[attempt.outcome] > _RANK[known]:
            outcomes[item_id] = attempt.outcome
    return outcomes


def ledger(publishes: Iterable[Observation], consumes: Iterable[Observation]) -> Ledger:
    """Builds the ledger; each observation's ``detail`` contains the message's ``id``."""
    return balance(outcomes_by_id(publishes), (str(consume.detail["id"]) for consume in consumes))


def balance(outcomes: Mapping[str, Outcome], found: Iterable[str]) -> Ledger:
    """Compares the attempts with what was found, by id."""
    found_counts = Counter(found)
    acknowledged = tuple(message for message, outcome in outcomes.items() if outcome is Outcome.OK)
    return Ledger(
        attempted=tuple(outcomes),
        acknowledged=acknowledged,
        consumed=tuple(found_counts),
        lost=tuple(message for message in acknowledged if message not in found_counts),
        unexpected=tuple(message for message in found_counts if message not in outcomes),
        duplicated=tuple(message for message, times in found_counts.items() if times > 1),
        recovered=tuple(m for m in found_counts if m in outcomes and outcomes[m] is not Outcome.OK),
        indeterminate=tuple(message for message, outcome in outcomes.items() if outcome is Outcome.INDETERMINATE),
    )


def rpo_s(result: Ledger, publishes: Iterable[Observation], fault_s: float) -> float:
    """How long before the fault the oldest lost item was acknowledged; 0 when none is lost.

    RPO is "the point in time, prior to a disruption, to which data can be recovered", NIST SP 800-34 rev. 1, section
    3.2.1; this is the observed time from that point to the fault.
    """
    lost = set(result.lost)
    acknowledged_s = [o.t_s for o in publishes if o.outcome is Outcome.OK and str(o.detail["id"]) in lost]
    return max(0.0, fault_s - min(acknowledged_s, default=fault_s))


def named(ids: tuple[str, ...], most: int = 10) -> str:
    """The first ids, and how many more there are."""
    more = f" and {len(ids) - most} more" if len(ids) > most else ""
    return f"{', '.join(ids[:most])}{more}"
