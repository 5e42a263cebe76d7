"""Measures when RabbitMQ served again: over the publisher's open connection and over new connections."""

from __future__ import annotations

import math
from collections.abc import Sequence
from dataclasses import replace

from sim.checks import operations as ops
from sim.checks.findings import Findings
from sim.checks.ledger import named
from sim.checks.outages import HEAL, Outage
from sim.checks.recovery import (
    RECOVERY_DEADLINE_S,
    STEADY_SHARE,
    Recovery,
    availability_percent,
    first_after_s,
    lasted,
    recovery,
    share_confirmed,
    to_ms,
)
from sim.history import Observation, Outcome, only

_AFTER_SPAN_S = 1.5
_MOST_VICTIMS = 3


def failed_servers(found: Sequence[Outage]) -> str:
    """The servers that failed; only their number if there are many, as in a zone. The evidence lists each."""
    names = tuple(dict.fromkeys(o.target.replace(",", ", ") for o in found))
    return " and ".join(names) if len(names) <= _MOST_VICTIMS else f"{len(names)} servers"


def check_service(
    publishes: Sequence[Observation],
    rate_per_s: float,
    found: Sequence[Outage],
    findings: Findings,
    *,
    no_majority: bool = False,
) -> None:
    """Measures the outage of the publisher around all faults together.

    Its messages were due at ``rate_per_s``, 0 if unknown. ``no_majority``: no confirms are possible until nodes are
    back.
    """
    from_s, to_s = found[0].from_s, max(o.to_s for o in found)
    measured = recovery(publishes, from_s, to_s)
    if measured is None:
        findings.inconclusive.append("no steady state before the fault to compare with")
        return
    findings.numbers["baseline_gap_ms"] = round(measured.baseline_s * 1000, 1)
    tried_until_s = max(o.t_s for o in publishes)
    if rate_per_s:
        share = availability_percent(publishes, from_s, tried_until_s, rate_per_s)
        findings.numbers["availability_percent"] = round(share, 2)
        _check_steadiness(publishes, from_s, findings)
    findings.numbers.update(measured.numbers())
    if math.isfinite(measured.outage_s):
        findings.numbers["rejoin_gap_ms"] = round(measured.rejoin_s * 1000, 1)
    after_s = first_after_s((o.t_s for o in publishes if o.outcome is Outcome.OK), to_s)
    if after_s is not None:
        findings.numbers["after_heal_ms"] = round(after_s * 1000, 1)
    if not (no_majority and math.isfinite(measured.outage_s)):
        # Without a majority the outage lasts as long as the fault and the nodes' boot, which measures the machine.
        _check_outage(measured, found, tried_until_s, findings)


def check_no_gap(seen: Sequence[Observation], found: Sequence[Outage], quiet_ms: float, findings: Findings) -> None:
    """Confirms may pause for ``quiet_ms``, or five times their usual gap if that is longer."""
    measured = recovery(only(seen, ops.PUBLISH), found[0].from_s, max(o.to_s for o in found))
    if measured is None or not math.isfinite(measured.outage_s):
        return  # check_service says so
    gap_ms, bound_ms = measured.outage_s * 1000, max(quiet_ms, 5 * measured.baseline_s * 1000)
    if gap_ms > bound_ms:
        line = f"{gap_ms:.0f} ms without a confirm, more than the {bound_ms:.0f} ms allowed as noise"
        findings.late(line, found[0].from_s, max(outage.to_s for outage in found))


def check_nothing_confirmed(publishes: Sequence[Observation], found: Sequence[Outage], findings: Findings) -> None:
    """Checks that no message was confirmed between the last fault's effect and the first healing."""
    from_s, to_s = max(o.effect_s for o in found), min(o.to_s for o in found)
    tried = [o for o in publishes if from_s < o.t_s and float(o.detail["intended_s"]) < to_s]
    confirmed = [o for o in publishes if o.outcome is Outcome.OK and from_s < o.t_s < to_s]
    findings.numbers["tried_without_majority"] = float(len(tried))
    findings.numbers["confirmed_without_majority"] = float(len(confirmed))
    if not tried:
        findings.inconclusive.append("nothing was published while the majority was down")
    if confirmed:
        ids = tuple(str(o.detail["id"]) for o in confirmed)
        findings.failures.append(f"{len(confirmed)} messages confirmed without a majority: {named(ids)}")


def check_resumed(seen: Sequence[Observation], found: Sequence[Outage], findings: Findings) -> None:
    """After all nodes were down, the deadline for a confirm counts from when the last of them served again."""
    healed = [o for o in only(seen, ops.FAULT) if o.detail.get("phase") == HEAL]
    served_s = max((o.t_s + float(o.detail.get("effect_after_s", 0.0)) for o in healed), default=math.inf)
    confirms_s = (o.t_s for o in only(seen, ops.PUBLISH) if o.outcome is Outcome.OK)
    after_s = first_after_s(confirms_s, served_s)
    if after_s is None:
        findings.inconclusive.append(f"no confirm was seen after {failed_servers(found)} served again")
    elif after_s > RECOVERY_DEADLINE_S:
        findings.late(
            f"no confirm within {RECOVERY_DEADLINE_S:g} s after all nodes served again: it took {after_s:.0f} s",
            served_s,
            served_s + after_s,
        )


def note_new_connections(
    publishes: Sequence[Observation], arrivals: Sequence[Observation], found: Sequence[Outage], findings: Findings
) -> None:
    """Measures recovery by new connections, if they were served earlier than the publisher's open connection.

    The time is accurate to the timeout of a new connection: those that succeeded may have been opened slightly too
    early. If the first one succeeded at once, it is unknown whether the service was away at all.
    """
    from_s, to_s = found[0].from_s, max(o.to_s for o in found)
    held, anew = recovery(publishes, from_s, to_s), recovery([*publishes, *arrivals], from_s, to_s)
    if held is None or anew is None:
        return
    came = sorted((o for o in arrivals if o.t_s > from_s), key=lambda o: float(o.detail["intended_s"]))
    uncertainties_s = [float(o.detail["latency_s"]) for o in came if o.outcome is not Outcome.OK]
    if came and came[0].outcome is Outcome.OK:
        uncertainties_s.append(anew.rto_s)
    anew = replace(anew, resolution_s=max([anew.resolution_s, *uncertainties_s]))
    if anew.rto_s + anew.resolution_s >= held.rto_s:
        return
    findings.numbers.update(anew.numbers())
    if math.isfinite(held.rto_s):
        findings.numbers["held_on_ms"] = to_ms(held.rto_s)
        findings.notes.append(
            f"a new connection was served after {lasted(to_ms(anew.rto_s))}; the publisher, which takes seconds "
            f"to give up a silent connection, after {lasted(to_ms(held.rto_s))}"
        )


def _check_outage(measured: Recovery, found: Sequence[Outage], tried_until_s: float, findings: Findings) -> None:
    victim = failed_servers(found)
    tried_s = tried_until_s - found[0].from_s
    if measured.outage_s > RECOVERY_DEADLINE_S and tried_s >= RECOVERY_DEADLINE_S:
        report = findings.late if math.isfinite(measured.outage_s) else findings.persists
        report(
            f"no confirm again within {RECOVERY_DEADLINE_S:g} s of {found[0].name} of {victim}",
            found[0].from_s,
            tried_until_s,
        )
    elif not math.isfinite(measured.outage_s):
        findings.inconclusive.append(
            f"no confirm came after the fault, and the publisher tried for {tried_s:.1f} s only"
        )


def _check_steadiness(publishes: Sequence[Observation], from_s: float, findings: Findings) -> None:
    """Checks that nearly all attempts were confirmed, both before the fault and at the end.

    This uses the share of attempts, not the rate: an overloaded rig sends less, which is not the platform's fault.
    """
    last_s = max(float(o.detail["intended_s"]) for o in publishes)
    before = share_confirmed(o for o in publishes if o.t_s < from_s)
    after = share_confirmed(o for o in publishes if float(o.detail["intended_s"]) >= last_s - _AFTER_SPAN_S)
    findings.numbers["steady_before_percent"] = round(100 * before, 1)
    findings.numbers["steady_after_percent"] = round(100 * after, 1)
    if before < STEADY_SHARE:
        findings.inconclusive.append(f"no steady state before the fault: {before:.0%} of the publishes were confirmed")
    elif after < STEADY_SHARE:
        findings.late(
            f"not steady again at the end: {after:.0%} of the publishes were confirmed", last_s - _AFTER_SPAN_S
        )
