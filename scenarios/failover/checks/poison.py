"""Checks that a poison message is retried up to the limit, then dead-lettered, and that no other message is lost.

Operations: ``publish`` with an ``id``; ``delivery`` for each delivery to the consumer, with what the consumer ``did``
(``processed``, ``crashed``, ``nacked``); ``dead`` for each message found in the dead-letter queue; ``drain`` (OK when
both queues were emptied).

Messages are returned with ``basic.reject``, which counts towards the delivery limit in every release from 3.12 to 4.3.
``basic.nack`` no longer counts in 4.3: a consumer that uses it there receives the message again forever. Histories of
the drill's first version, which used ``basic.nack``, contain the broker's ``version``.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Sequence
from itertools import pairwise

from sim.checks import operations as ops
from sim.checks.findings import Findings
from sim.checks.ledger import ledger, named
from sim.history import Observation, Outcome, only
from sim.scenario import Evidence
from sim.verdict import Verdict

PROCESSED, CRASHED, NACKED = "processed", "crashed", "nacked"
POISON_PREFIX = "poison"
_NACKS_NO_LONGER_COUNT = (4, 3)


def is_poison(message: str) -> bool:
    return message.startswith(POISON_PREFIX)


def judge_poison(did: str, limit: int) -> Callable[[Evidence], Verdict]:
    """``did`` is what the consumer did with each poison message; ``limit`` is the queue's delivery limit."""

    def judge(evidence: Evidence) -> Verdict:
        seen = evidence.observations
        findings = Findings.of(evidence)
        deliveries = only(seen, ops.DELIVERY)
        dead = Counter(str(o.detail["id"]) for o in only(seen, ops.DEAD))
        processed = [o for o in deliveries if o.detail.get("did") == PROCESSED]
        tally = ledger(only(seen, ops.PUBLISH), [*processed, *only(seen, ops.DEAD)])
        findings.numbers.update(tally.numbers())
        findings.numbers["rpo_ms"] = 0.0
        poison = tuple(m for m in tally.acknowledged if is_poison(m))
        _check_evidence(seen, poison, findings)
        tries = Counter(str(o.detail["id"]) for o in deliveries if o.detail.get("did") == did)
        endless = did == NACKED and _nack_never_counts(seen, findings)
        for message in () if endless else poison:
            if tries[message] != limit + 1:
                findings.failures.append(f"{message} was tried {tries[message]} times, the limit allows {limit + 1}")
            if dead[message] != 1:
                findings.failures.append(f"{message} is in the dead-letter queue {dead[message]} times")
        if drained(seen) and tally.lost:
            findings.data_fault(f"{len(tally.lost)} acknowledged messages lost: {named(tally.lost)}")
        if aside := tuple(message for message in dead if not is_poison(message)):
            findings.failures.append(f"{len(aside)} good messages were dead-lettered: {named(aside)}")
        findings.numbers["tries_each"] = float(max(tries.values(), default=0))
        findings.numbers["dead_letters"] = float(sum(dead.values()))
        _note_longest_wait(processed, findings)
        good = len(tally.acknowledged) - len(poison)
        return findings.verdict(
            lambda _: f"{len(poison)} messages dead-lettered after {limit + 1} tries each, {good} others processed"
        )

    return judge


def drained(seen: Sequence[Observation]) -> bool:
    ends = only(seen, ops.DRAIN)
    return bool(ends) and all(o.outcome is Outcome.OK for o in ends)


def _check_evidence(seen: Sequence[Observation], poison: Sequence[str], findings: Findings) -> None:
    if not poison:
        findings.inconclusive.append("no poison message was acknowledged")
    if not only(seen, ops.DELIVERY):
        findings.inconclusive.append("nothing was delivered")
    if not drained(seen):
        findings.inconclusive.append("the queues were not fully drained, so a missing message may only be late")


def _nack_never_counts(seen: Sequence[Observation], findings: Findings) -> bool:
    said = next((str(o.detail.get("value", "")) for o in only(seen, ops.VERSION) if o.outcome is Outcome.OK), "")
    parts = tuple(int(part) for part in said.split(".")[:2] if part.isdigit())
    if parts < _NACKS_NO_LONGER_COUNT:
        return False
    findings.inconclusive.append(
        f"RabbitMQ {said} does not count a nack towards the delivery limit, so the loop never ends"
    )
    return True


def _note_longest_wait(processed: Sequence[Observation], findings: Findings) -> None:
    """Reports how long poison messages delayed others: the longest gap between two processed messages."""
    times_s = sorted(o.t_s for o in processed)
    longest_s = max((b - a for a, b in pairwise(times_s)), default=0.0)
    findings.numbers["rto_ms"] = round(longest_s * 1000, 1)
