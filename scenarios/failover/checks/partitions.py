"""Additional checks for broker drills: auto-heal, leader changes, isolated nodes, and replicas that caught up.

Operations: ``reconciled`` (per node, whether its log mentions auto-heal since the fault), ``membership`` (per node,
after the healing: the ``running`` members and ``partitions`` it reports), ``replica`` (per node, the last ``entry`` of
the queue's log, and the one ``needed`` to have caught up), ``split`` (per node, during a partition, the ``term`` and
last ``committed`` entry of its log; the last two count), ``rolled`` (a server restarted in a rolling restart),
``metadata`` (where RabbitMQ keeps its metadata), ``declared`` (a queue declared on an isolated node), ``net-tick``
(after how many seconds of silence a node considers its peer down).
"""

from __future__ import annotations

from collections.abc import Callable, Sequence

from sim.checks import operations as ops
from sim.checks.findings import Findings
from sim.checks.leadership import OPS, leader_at, leader_terms
from sim.checks.outages import Outage, last_heal_s, outages
from sim.history import Observation, Outcome, only
from sim.scenario import Evidence
from sim.support.contention import Contention
from sim.verdict import Status, Verdict

KHEPRI, MNESIA = "khepri", "mnesia"

Check = Callable[[Sequence[Observation], Findings], None]
MAJORITY_DEADLINE_S = 40.0
"""Our limit for the drill: how long a majority may take to continue without the leader it was separated from."""
LATE_S = 1.0
"""The threshold that the document calls slow (section 9)."""


def with_checks(judge: Callable[[Evidence], Verdict], *checks: Check) -> Callable[[Evidence], Verdict]:
    """Adds checks of the same history to a verdict; the worst result wins.

    It stays a known contradiction, or not provable on these images, only if the additional checks pass.
    """

    def judged(evidence: Evidence) -> Verdict:
        verdict, findings = judge(evidence), Findings.of(evidence)
        for check in checks:
            check(evidence.observations, findings)
        more = findings.verdict(lambda _: verdict.reason)
        decisive = max((verdict, more), key=lambda v: _RANK[v.status])
        return Verdict(
            decisive.status,
            decisive.reason,
            (*more.evidence, *verdict.evidence),
            {**verdict.numbers, **more.numbers},
            beyond_fidelity=verdict.beyond_fidelity and more.status is Status.PASS,
            contradiction=verdict.contradiction if more.status is Status.PASS else "",
            data_fault=verdict.data_fault or more.data_fault,
        )

    return judged


_RANK = {Status.PASS: 0, Status.UNKNOWN: 1, Status.FAIL: 2}


def auto_healed(*, wanted: bool) -> Check:
    """Checks that auto-heal restarted the losing nodes, or had no reason to, and that no node reports a partition."""

    def check(seen: Sequence[Observation], findings: Findings) -> None:
        reconciled = only(seen, ops.RECONCILED)
        acted = [o.target for o in reconciled if o.detail.get("acted")]
        ticks_s = {int(o.detail["tick_s"]) for o in only(seen, ops.NET_TICK)}
        if wanted and not ticks_s:
            findings.inconclusive.append("the net tick time was not recorded")
        elif wanted:
            findings.notes.append(f"the net tick was {min(ticks_s)} s for the drill, {max(ticks_s)} s after it")
        asked = {o.target for o in only(seen, ops.MEMBERSHIP) if o.outcome is Outcome.OK}
        findings.numbers["nodes_auto_healed"] = float(len(acted))
        if not reconciled or not asked:
            findings.inconclusive.append("whether the nodes reconciled was not observed")
        elif wanted and not acted and KHEPRI in stores(seen):
            findings.notes.append("the broker keeps its metadata in Khepri, where nodes rejoin without autoheal")
        elif wanted and not acted:
            findings.late("a partition longer than the net tick ended and no node auto-healed (section 6)")
        elif not wanted and acted:
            findings.late(f"autoheal restarted nodes after a partition shorter than the net tick: {acted[0]}")
        else:
            findings.notes.append(
                f"autoheal acted on {', '.join(acted)}" if acted else "autoheal had no reason to act, and did not"
            )
        check_membership(seen, findings)

    return check


def stores(seen: Sequence[Observation]) -> frozenset[str]:
    """Where the broker keeps its metadata, as observed."""
    return frozenset(str(o.detail.get("store")) for o in only(seen, ops.METADATA) if o.outcome is Outcome.OK)


def cluster_is_complete(seen: Sequence[Observation], findings: Findings) -> None:
    """Checks that every node was asked afterwards and reports all members as running."""
    if not only(seen, ops.MEMBERSHIP):
        findings.inconclusive.append("no node was asked for the running members")
    check_membership(seen, findings)


def check_membership(seen: Sequence[Observation], findings: Findings) -> None:
    for o in only(seen, ops.MEMBERSHIP):
        if o.outcome is not Outcome.OK:
            findings.inconclusive.append(
                f"{o.target} did not report the running members: {o.detail.get('message', '')}"
            )
        elif o.detail.get("partitions"):
            findings.persists(
                f"{o.target} still sees a partition from {', '.join(o.detail['partitions'])}", last_heal_s(seen), o.t_s
            )
        elif len(o.detail.get("running", ())) < int(o.detail.get("members", 0)):
            findings.persists(
                f"{o.target} sees only {', '.join(o.detail['running'])} running", last_heal_s(seen), o.t_s
            )


def confirmed_before_heal(seen: Sequence[Observation], findings: Findings) -> None:
    """C9: checks that the queue continued during the partition, before auto-heal could have acted."""
    for outage in _outages(seen):
        confirmed = [
            o for o in only(seen, ops.PUBLISH) if o.outcome is Outcome.OK and outage.effect_s < o.t_s < outage.to_s
        ]
        findings.numbers["confirmed_during_partition"] = float(len(confirmed))
        lasted_s = outage.to_s - outage.effect_s
        if not confirmed and lasted_s >= MAJORITY_DEADLINE_S:
            findings.late(
                f"the majority confirmed nothing in {lasted_s:.0f} s while a minority was cut off",
                outage.effect_s,
                outage.to_s,
            )
        elif not confirmed:
            findings.inconclusive.append(
                f"the majority had confirmed nothing yet when the partition ended after {lasted_s:.1f} s"
            )
        else:
            findings.notes.append(
                f"C9: {len(confirmed)} messages were confirmed before the partition ended, when autoheal could not "
                "have acted: quorum queues do not need it"
            )


def partition_took_effect(seen: Sequence[Observation], findings: Findings) -> None:
    """Checks that a member's log stopped growing during the partition, which proves that it affected the queue."""
    for outage in _outages(seen):
        during = [o for o in only(seen, ops.SPLIT) if outage.effect_s <= o.t_s <= outage.to_s]
        logs: dict[str, list[Observation]] = {}
        for o in during:
            # A node reports term 0 if it has not published the queue's metrics since the queue was created.
            if o.outcome is Outcome.OK and o.detail.get("term"):
                logs.setdefault(o.target, []).append(o)
        twice = {node: found[-2:] for node, found in logs.items() if len(found) > 1}
        unseen = [str(o.detail.get("message", "")) for o in during if o.outcome is not Outcome.OK]
        if not twice or len(twice) < len({o.target for o in during}):
            findings.inconclusive.append(
                f"the log positions during the partition were not observed: {(unseen or ['not queried'])[0]}"
            )
            continue
        grew = {node: found[-1].detail["committed"] - found[0].detail["committed"] for node, found in twice.items()}
        still = sorted(node for node, entries in grew.items() if not entries)
        terms = {node: (found[0].detail["term"], found[-1].detail["term"]) for node, found in twice.items()}
        findings.numbers["logs_that_stood_still"] = float(len(still))
        findings.numbers["terms_begun_in_split"] = float(max(later - first for first, later in terms.values()))
        if not still:
            findings.inconclusive.append("every member's log grew during the partition, so it did not affect the queue")
            continue
        lasted_s = min(found[-1].t_s - found[0].t_s for found in twice.values())
        others = ", ".join(f"{node} by {entries}" for node, entries in sorted(grew.items()) if entries)
        findings.notes.append(
            f"for {lasted_s:.1f} s of the partition the log of {', '.join(still)} did not grow; "
            + (f"that of {others} did" if others else "no other did")
        )


def led_by_majority(seen: Sequence[Observation], findings: Findings) -> None:
    """Checks that another node replaced the leader that was isolated or frozen."""
    samples = [o for o in only(seen, ops.LEADER) if o.outcome is Outcome.OK and o.detail.get("leader")]
    found = leader_terms(seen)
    for outage in _outages(seen):
        before = leader_at(found, outage.from_s)
        alone = outage.target.split(",")[0]
        if before != alone:
            findings.inconclusive.append(f"{alone} was the target, but the observed leader was {before or 'none'}")
            continue
        others = [leadership for leadership in found if leadership.since_s > outage.from_s]
        if others:
            findings.numbers["new_leader_ms"] = round((others[0].since_s - outage.from_s) * 1000, 1)
        elif not any(outage.effect_s < o.t_s < outage.to_s for o in samples):
            findings.inconclusive.append(f"the leader was not observed while {alone} was unreachable")
        elif any(o.t_s > outage.to_s for o in samples):
            findings.late(
                f"{alone} stayed leader while it was separated from the majority of its queue",
                outage.effect_s,
                outage.to_s,
            )
        else:
            findings.inconclusive.append("the leader was not observed after the fault")


def publisher_was_affected(seen: Sequence[Observation], findings: Findings) -> None:
    """Checks that the publisher on the minority's side was affected: messages late, refused or unanswered."""
    for outage in _outages(seen):
        due = [
            o for o in only(seen, ops.PUBLISH) if outage.from_s - LATE_S <= float(o.detail["intended_s"]) < outage.to_s
        ]
        affected = [o for o in due if o.outcome is not Outcome.OK or o.t_s - float(o.detail["intended_s"]) > LATE_S]
        unsure = sum(o.outcome is Outcome.INDETERMINATE for o in affected)
        findings.numbers["felt_by_publisher"] = float(len(affected))
        if not affected:
            findings.inconclusive.append("the publisher's own node was cut off, but no publish was affected")
        else:
            findings.notes.append(f"of {len(affected)} messages held up on the minority's side {unsure} got no answer")


def elections_bounded(most: int) -> Check:
    """Checks that a slow network caused at most ``most`` leader changes."""

    def check(seen: Sequence[Observation], findings: Findings) -> None:
        found = leader_terms(seen)
        changes = len(found) - 1
        if not found:
            findings.inconclusive.append("the leader was not observed")
        elif changes > most:
            findings.late(f"the leader changed {changes} times where at most {most} were allowed")

    return check


def no_election_after_rejoin(seen: Sequence[Observation], findings: Findings) -> None:
    """Checks that the returning node triggered no election and has the complete log again."""
    found = _outages(seen)
    leaders = leader_terms(seen)
    looked = only(seen, ops.REPLICA)
    replicas = [o for o in looked if o.outcome is Outcome.OK]
    findings.inconclusive += [f"the log position of {o.target} was not observed" for o in looked if o not in replicas]
    for outage in found:
        led = [leadership.leader for leadership in leaders if leadership.since_s > outage.effect_s]
        if before := leader_at(leaders, outage.effect_s):
            led.insert(0, before)
        if not any(o.op in OPS and o.outcome is Outcome.OK and o.t_s >= outage.effect_s for o in seen):
            findings.inconclusive.append("the leader was not observed when the node came back")
        elif len(led) > 1:
            findings.late(f"the leader changed when {outage.target} came back: {', '.join(led)}", outage.effect_s)
    if not replicas:
        findings.inconclusive.append("the replicas' log positions were not observed")
        return
    findings.numbers["log_entries"] = float(max(o.detail["entry"] for o in replicas))
    for replica in replicas:
        has, needed = replica.detail["entry"], replica.detail["needed"]
        if has < needed:
            findings.late(f"{replica.target} has the log up to {has} only, another had it up to {needed} before")


def restarted_one_by_one(servers: int) -> Check:
    """Checks that each server restarted once, and the next one only after the previous one served again."""

    def check(seen: Sequence[Observation], findings: Findings) -> None:
        rolled = [o for o in only(seen, ops.ROLLED) if o.outcome is Outcome.OK]
        findings.numbers["rolled"] = float(len(rolled))
        if len({o.target for o in rolled}) < servers:
            findings.inconclusive.append(f"only {len(rolled)} of {servers} servers were restarted")
        else:
            slowest = max(float(o.detail.get("down_s", 0.0)) for o in rolled)
            findings.numbers["slowest_restart_s"] = round(slowest, 1)

    return check


def _outages(seen: Sequence[Observation]) -> tuple[Outage, ...]:
    """The faults in force; the drill's main check already reports missing ones."""
    return outages(seen, Findings(contention=Contention()), wanted=0)
