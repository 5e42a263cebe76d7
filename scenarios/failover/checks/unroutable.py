"""Checks that RabbitMQ returns every unroutable message, and only those, although it confirms them all.

RabbitMQ also confirms what it could not route (RabbitMQ, "Reliability Guide", mandatory). A ledger based on confirms
alone would count such a message as acknowledged and then as lost.
"""

from __future__ import annotations

from sim.checks import operations as ops
from sim.checks.findings import Findings
from sim.checks.ledger import ledger, named
from sim.history import Outcome, only
from sim.scenario import Evidence
from sim.verdict import Verdict

_RETURNED = "returned"


def judge_unroutable(evidence: Evidence) -> Verdict:
    """FAIL when an unroutable message was not returned, or a routable one was; UNKNOWN when one kind was not sent."""
    seen = evidence.observations
    findings = Findings.of(evidence)
    routable, unroutable = only(seen, ops.PUBLISH), only(seen, ops.PUBLISH_NOWHERE)
    tally = ledger(routable, only(seen, ops.CONSUME))
    findings.numbers.update({**tally.numbers(), "rto_ms": 0.0, "rpo_ms": 0.0})
    findings.numbers["unroutable"] = float(len(unroutable))
    confirmed = tuple(str(o.detail["id"]) for o in unroutable if o.outcome is Outcome.OK)
    unclear = [o for o in unroutable if o.outcome is Outcome.INDETERMINATE]
    refused = tuple(str(o.detail["id"]) for o in routable if o.outcome is Outcome.FAILED)
    returned = [o for o in unroutable if _RETURNED in str(o.detail.get("message", ""))]
    findings.numbers["returned"] = float(len(returned))
    if confirmed:
        findings.failures.append(
            f"{len(confirmed)} unroutable messages were confirmed and not returned: {named(confirmed)}"
        )
    if refused:
        findings.failures.append(f"{len(refused)} routable messages were refused: {named(refused)}")
    ends = {str(o.detail.get("of")) for o in only(seen, ops.LOAD) if o.outcome is Outcome.OK}
    findings.inconclusive += [
        f"the load of {op} did not finish cleanly" for op in (ops.PUBLISH, ops.PUBLISH_NOWHERE) if op not in ends
    ]
    if not unroutable or not tally.acknowledged:
        findings.inconclusive.append("routable and unroutable messages were not both sent")
    if unclear:
        findings.inconclusive.append(f"{len(unclear)} unroutable messages got no answer")
    if any(o.outcome is Outcome.OK for o in only(seen, ops.DRAIN)):
        if tally.lost:
            findings.data_fault(f"{len(tally.lost)} acknowledged messages lost: {named(tally.lost)}")
    else:
        findings.inconclusive.append("the queue was not fully drained")
    findings.notes.append(
        f"a count based on confirms alone would have counted {len(returned)} as acknowledged and then lost"
    )
    return findings.verdict(
        lambda _: f"{len(returned)} of {len(unroutable)} unroutable messages returned, all {len(routable)} others kept"
    )
