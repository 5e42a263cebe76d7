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
    """Returns the best outcome of each id's attempts. Each observation's ``detail`` contains the ``id``.

    One confirmed attempt means that the message was written, however many others have failed.
    """
    outcomes: dict[str, Outcome] = {}
    for attempt in attempts:
        item_id = _id_of(attempt)
        best_so_far = outcomes.get(item_id)
        if best_so_far is None or _RANK[attempt.outcome] > _RANK[best_so_far]:
            outcomes[item_id] = attempt.outcome
    return outcomes


def _id_of(observation: Observation) -> str:
    return str(observation.detail["id"])


def ledger(publishes: Iterable[Observation], consumes: Iterable[Observation]) -> Ledger:
    """Builds the ledger; each observation's ``detail`` contains the message's ``id``."""
    return balance(outcomes_by_id(publishes), map(_id_of, consumes))


def balance(outcomes: Mapping[str, Outcome], consumed_ids: Iterable[str]) -> Ledger:
    """Compares the outcome of each published id with the ids that were consumed."""
    times_consumed = Counter(consumed_ids)
    acknowledged, lost, indeterminate = [], [], []
    for message_id, outcome in outcomes.items():
        if outcome is Outcome.OK:
            acknowledged.append(message_id)
            if message_id not in times_consumed:
                lost.append(message_id)
        elif outcome is Outcome.INDETERMINATE:
            indeterminate.append(message_id)
    unexpected, duplicated, recovered = [], [], []
    for message_id, times in times_consumed.items():
        if message_id not in outcomes:
            unexpected.append(message_id)
        elif outcomes[message_id] is not Outcome.OK:
            recovered.append(message_id)
        if times > 1:
            duplicated.append(message_id)
    return Ledger(
        attempted=tuple(outcomes),
        acknowledged=tuple(acknowledged),
        consumed=tuple(times_consumed),
        lost=tuple(lost),
        unexpected=tuple(unexpected),
        duplicated=tuple(duplicated),
        recovered=tuple(recovered),
        indeterminate=tuple(indeterminate),
    )


def rpo_s(result: Ledger, publishes: Iterable[Observation], fault_s: float) -> float:
    """How long before the fault the oldest lost item was acknowledged; 0 when none is lost.

    RPO is "the point in time, prior to a disruption, to which data can be recovered", NIST SP 800-34 rev. 1, section
    3.2.1; this is the observed time from that point to the fault.
    """
    lost = set(result.lost)
    oldest_s = fault_s
    for publish in publishes:
        if publish.outcome is Outcome.OK and _id_of(publish) in lost:
            oldest_s = min(oldest_s, publish.t_s)
    return max(0.0, fault_s - oldest_s)


def named(ids: tuple[str, ...], most: int = 10) -> str:
    """The first ids, and how many more there are."""
    more = f" and {len(ids) - most} more" if len(ids) > most else ""
    return f"{', '.join(ids[:most])}{more}"
