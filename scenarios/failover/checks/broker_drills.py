"""Checks a broker drill under load: no message lost, service restored, and all queue members back.

Operations: ``publish`` and ``consume`` with an ``id``; ``arrival`` (a message sent over a new connection while the
publisher got no answer); ``fault``; ``leader`` and ``election`` (:mod:`sim.checks.leadership`); ``queue`` (its type and
members at a ``phase``); ``drain`` (OK when the queue was emptied); ``ready`` (how many messages each node reports after
that); ``load`` and ``consumer`` (how the publisher and each consumer ended). The control records ``control-publish``,
``control-consume`` and ``control-drain``.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from itertools import pairwise

from sim.checks import operations as ops
from sim.checks.findings import Findings
from sim.checks.leadership import leader_at, leader_terms
from sim.checks.ledger import Ledger, ledger, named, rpo_s
from sim.checks.outages import Outage, last_heal_s, outages
from sim.checks.recovery import RECOVERY_DEADLINE_S, lasted
from sim.documented.checks.known_contradiction import as_known_contradiction
from sim.history import Observation, Outcome, only
from sim.scenario import Evidence
from sim.verdict import Verdict

from .broker_recovery import (
    check_no_gap,
    check_nothing_confirmed,
    check_resumed,
    check_service,
    failed_servers,
    note_new_connections,
)
from .message_order import UNORDERED, Shuffle, is_known, shuffles

BEFORE, AFTER = "before", "after"


@dataclass(frozen=True, slots=True)
class Promise:
    """What one drill must show, besides no loss of acknowledged messages and no message that was never published.

    ``faults``: how many must take effect. ``elects``: another node becomes leader. ``quiet_ms``: the longest allowed
    gap between confirms. ``silent``: nothing is confirmed while the faults last. ``ordered``: messages arrive in order.
    ``control``: which messages the control must lose. ``flagged``: redeliveries carry the redelivered flag.
    ``consumers``: how many ran. ``by_design``: a note for the report. ``all_down``: every node is stopped, so confirms
    must resume within a minute once the nodes serve again, however long they take to boot.
    """

    faults: int = 1
    elects: bool = False
    quiet_ms: float = 0.0
    silent: bool = False
    ordered: bool = False
    control: str = ""
    flagged: bool = False
    consumers: int = 0
    by_design: str = ""
    all_down: bool = False


def judge_broker_drill(promise: Promise) -> Callable[[Evidence], Verdict]:
    """FAIL when the platform broke a promise, UNKNOWN when evidence is missing, else PASS."""

    def judge(evidence: Evidence) -> Verdict:
        seen = evidence.observations
        findings = Findings.of(evidence)
        publishes = only(seen, ops.PUBLISH)
        tried = sent(seen)
        tally = message_ledger(seen)
        findings.numbers.update(tally.numbers())
        _check_ledger(seen, tally, findings)
        _check_consumers(seen, promise, findings)
        shuffled = shuffles(publishes, only(seen, ops.CONSUME)) if promise.ordered else ()
        if promise.ordered:
            _check_order(shuffled, findings)
        found = outages(seen, findings, wanted=promise.faults)
        if found:
            no_majority = promise.silent or promise.all_down
            check_service(publishes, _rate(seen), found, findings, no_majority=no_majority)
            if promise.quiet_ms:
                check_no_gap(seen, found, promise.quiet_ms, findings)
            note_new_connections(publishes, only(seen, ops.ARRIVAL), found, findings)
            findings.numbers["rpo_ms"] = round(rpo_s(tally, tried, found[0].struck_s(publishes)) * 1000, 1)
            _check_course(seen, promise, found, findings)
        elif not promise.faults:
            _note_longest_gap(publishes, findings)
        _note_elections(seen, findings)
        _check_queue(seen, evidence.topology.broker.default_queue_type, findings)
        if promise.control:
            _check_control(seen, promise.control, findings)
        if promise.by_design:
            findings.notes.append(promise.by_design)
        verdict = findings.verdict(lambda numbers: _pass_reason(tally, found, promise, numbers))
        only_order = len(findings.failures) == 1 and not findings.inconclusive and bool(found)
        if only_order and is_known(shuffled, _version(evidence), found[0].from_s):
            return as_known_contradiction(verdict, evidence.topology, UNORDERED)
        return verdict

    return judge


def _check_course(seen: Sequence[Observation], promise: Promise, found: Sequence[Outage], findings: Findings) -> None:
    """What only some drills promise about the time during and after their faults."""
    if promise.elects:
        _check_leaders(seen, found[0], findings)
    if promise.all_down:
        check_resumed(seen, found, findings)
    if promise.silent:
        check_nothing_confirmed(sent(seen), found, findings)


def _version(evidence: Evidence) -> tuple[int, ...]:
    """The RabbitMQ version that ran; empty when no image is on record."""
    image = evidence.images.get("rabbitmq")
    return image.version_tuple if image else ()


def sent(seen: Sequence[Observation]) -> tuple[Observation, ...]:
    """Everything published, by the publisher and over new connections."""
    return (*only(seen, ops.PUBLISH), *only(seen, ops.ARRIVAL))


def message_ledger(seen: Sequence[Observation]) -> Ledger:
    """The ledger of all published and consumed messages."""
    return ledger(sent(seen), only(seen, ops.CONSUME))


def _pass_reason(tally: Ledger, found: Sequence[Outage], promise: Promise, numbers: Mapping[str, float]) -> str:
    said = f"{len(tally.acknowledged)} of {len(tally.attempted)} messages acknowledged, none lost"
    if not found:
        return f"{said}, none duplicated, none unexpected"
    names = f"{found[0].name} of {failed_servers(found)}"
    if promise.silent:
        return f"{said}; nothing was confirmed without a majority, and confirms resumed after {names} was healed"
    rto_ms = numbers.get("rto_ms", 0.0)
    under = ", under a new leader" if promise.elects else ""
    return f"{said}; service recovered {lasted(rto_ms)} after {names}{under}"


def _rate(seen: Sequence[Observation]) -> float:
    return next(
        (float(o.detail.get("rate_per_s", 0)) for o in only(seen, ops.LOAD) if o.detail.get("of") == ops.PUBLISH), 0
    )


def _check_ledger(seen: Sequence[Observation], tally: Ledger, findings: Findings) -> None:
    ends = [o for o in only(seen, ops.LOAD) if o.detail.get("of") == ops.PUBLISH]
    drained = any(o.outcome is Outcome.OK for o in only(seen, ops.DRAIN))
    published = len(tally.attempted) - len(only(seen, ops.ARRIVAL))
    whole = any(o.outcome is Outcome.OK and o.detail.get("attempted") == published for o in ends)
    if not tally.acknowledged:
        findings.inconclusive.append("no message was ever acknowledged")
    if not drained:
        findings.inconclusive.append("the queue was not fully drained, so a missing message may only be late")
    elif tally.lost:
        findings.data_fault(f"{len(tally.lost)} acknowledged messages lost: {named(tally.lost)}")
    if not whole:
        findings.inconclusive.append(
            f"the publisher did not finish cleanly: {_message(ends) or 'its end was not recorded'}"
        )
    elif tally.unexpected:
        findings.data_fault(
            f"{len(tally.unexpected)} messages consumed that were never published: {named(tally.unexpected)}"
        )
    if tally.duplicated:
        findings.notes.append(
            f"delivered more than once (allowed by at-least-once delivery): {named(tally.duplicated)}"
        )
    if tally.recovered:
        findings.notes.append(f"never acknowledged, yet delivered: {named(tally.recovered)}")
    check_nothing_left(seen, findings)


def check_nothing_left(seen: Sequence[Observation], findings: Findings) -> None:
    """Checks that the nodes report no messages after the drain, so that a missing message is lost, not just late."""
    asked = [o for o in only(seen, ops.READY) if o.outcome is Outcome.OK]
    if not asked:
        findings.inconclusive.append("no node was asked what is left after the drain")
    findings.failures += [
        f"after the drain {o.target} says {o.detail['messages']} messages are left"
        for o in asked
        if o.detail["messages"]
    ]


def _check_consumers(seen: Sequence[Observation], promise: Promise, findings: Findings) -> None:
    ends = only(seen, ops.CONSUMER)
    failed = [o for o in ends if o.outcome is not Outcome.OK]
    if failed:
        findings.inconclusive.append(f"a consumer did not finish cleanly: {_message(failed)}")
    elif len(ends) < promise.consumers:
        findings.inconclusive.append(f"the end of only {len(ends)} of {promise.consumers} consumers was recorded")
    if promise.flagged:
        _check_redelivered_flags(only(seen, ops.FAULT), only(seen, ops.CONSUME), findings)


def _check_order(shuffled: Sequence[Shuffle], findings: Findings) -> None:
    late = tuple(message for shuffle in shuffled for message in shuffle.late)
    findings.numbers["out_of_order"] = float(len(late))
    if late:
        findings.failures.append(f"{len(late)} messages overtaken by later ones: {named(late)}")
        for shuffle in shuffled:
            order = ", reversed" if shuffle.backwards else ""
            findings.notes.append(f"reordered from {shuffle.since_s:.2f} s: {len(shuffle.late)} late{order}")


def _check_redelivered_flags(
    faults: Sequence[Observation], consumes: Sequence[Observation], findings: Findings
) -> None:
    """Checks the redelivered flag on messages that a killed consumer held, so that consumers can deduplicate them."""
    held = {message for o in faults for message in o.detail.get("held", ())}
    again = [o for o in consumes if str(o.detail["id"]) in held and o.detail.get("link") is not None]
    silent = tuple(dict.fromkeys(str(o.detail["id"]) for o in again if not o.detail.get("redelivered")))
    findings.numbers["held_by_the_dead"] = float(len(held))
    if silent:
        findings.failures.append(
            f"{len(silent)} messages were redelivered without the redelivered flag: {named(silent)}"
        )
    if not again:
        findings.inconclusive.append("no message that a killed consumer held was seen to be redelivered")


def _note_longest_gap(publishes: Sequence[Observation], findings: Findings) -> None:
    """Records the longest gap between confirms in a run without any fault."""
    confirmed_s = sorted(o.t_s for o in publishes if o.outcome is Outcome.OK)
    if len(confirmed_s) > 1:
        findings.numbers["longest_gap_ms"] = round(max(b - a for a, b in pairwise(confirmed_s)) * 1000, 1)
        findings.numbers["rto_ms"] = findings.numbers["rpo_ms"] = 0.0


def _check_leaders(seen: Sequence[Observation], outage: Outage, findings: Findings) -> None:
    """Checks automatic election: another node became leader while the killed one was down."""
    during = [o for o in only(seen, ops.LEADER) if o.outcome is Outcome.OK and outage.from_s <= o.t_s <= outage.to_s]
    found = leader_terms(seen)
    others = [leadership for leadership in found if outage.from_s <= leadership.since_s <= outage.to_s]
    before = leader_at(found, outage.from_s)
    if before != outage.target:
        findings.inconclusive.append(f"{outage.target} was killed, but the observed leader was {before or 'none'}")
    if others:
        findings.numbers["new_leader_ms"] = round((others[0].since_s - outage.from_s) * 1000, 1)
    elif not during:
        findings.inconclusive.append("the leader was not observed while the killed node was down")
    elif during[-1].t_s - outage.from_s >= RECOVERY_DEADLINE_S - 1.0:
        findings.persists(
            f"no new leader within {RECOVERY_DEADLINE_S:g} s: section 6 says election is automatic",
            outage.from_s,
            during[-1].t_s,
        )
    else:
        findings.inconclusive.append(
            f"no new leader was seen, but it was watched for only {during[-1].t_s - outage.from_s:.1f} s"
        )


def _note_elections(seen: Sequence[Observation], findings: Findings) -> None:
    """Lists each leader with its start time and Raft term."""
    found = leader_terms(seen)
    for leadership in found:
        in_term = f", term {leadership.term}" if leadership.term else ""
        findings.notes.append(f"led by {leadership.leader} from {leadership.since_s:.2f} s{in_term}")
    if found:
        findings.numbers["changes_of_leader"] = float(len(found) - 1)
        findings.numbers["last_term"] = float(found[-1].term)


def _check_queue(seen: Sequence[Observation], documented_type: str, findings: Findings) -> None:
    states = {str(o.detail.get("phase")): o for o in only(seen, ops.QUEUE)}
    before, after = states.get(BEFORE), states.get(AFTER)
    if before is None or before.outcome is not Outcome.OK:
        findings.inconclusive.append("the queue was not seen with all members online before the fault")
    else:
        kind = before.detail.get("type")
        findings.notes.append(f"a {kind} queue on {', '.join(before.detail.get('online', ()))}")
        if kind != documented_type:
            findings.failures.append(f"the queue is {kind}, documented {documented_type} (section 6)")
    if after is None:
        findings.inconclusive.append("the queue's members were not seen again after the healing")
    elif after.outcome is not Outcome.OK:
        online = ", ".join(after.detail.get("online", ())) or "none"
        findings.persists(f"not all members are back: online {online}", last_heal_s(seen), after.t_s)


def _check_control(seen: Sequence[Observation], lossy: str, findings: Findings) -> None:
    """Checks that the ledger detects loss, with messages that the same fault must lose."""
    tally = ledger(only(seen, ops.CONTROL_PUBLISH), only(seen, ops.CONTROL_CONSUME))
    findings.numbers["control_acknowledged"] = float(len(tally.acknowledged))
    findings.numbers["control_lost"] = float(len(tally.lost))
    drained = any(o.outcome is Outcome.OK for o in only(seen, ops.CONTROL_DRAIN))
    if not tally.acknowledged or not drained:
        findings.inconclusive.append("the control was not completed: nothing shows that sim can detect lost writes")
    elif not tally.lost:
        findings.inconclusive.append(
            "sim cannot detect lost writes: all of the control's messages survived, and should not have"
        )
    else:
        findings.notes.append(
            f"control: of {len(tally.acknowledged)} messages {lossy} sim detected {len(tally.lost)} lost"
        )


def _message(observations: Sequence[Observation]) -> str:
    return next((str(o.detail["message"]) for o in observations if o.detail.get("message")), "")
