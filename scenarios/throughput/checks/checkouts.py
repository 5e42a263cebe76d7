"""Checks a load of checkouts against the gateway's objectives, and that they left orders.

Operation ``order-count``: the shoppers' orders after the measured segment. The generator takes 409 for an answer, since
a product may be sold out; here none is, so only the orders show that anything was bought.
"""

from __future__ import annotations

from sim.checks import operations as ops
from sim.checks.statistics.load_history import MEASURED, WARM_UP, loads
from sim.history import Outcome, only
from sim.scenario import Evidence
from sim.verdict import Verdict

from .gateway import check_gateway, pass_reason

_CHECKOUT = "check out"


def judge_checkouts(evidence: Evidence) -> Verdict:
    findings = check_gateway(evidence, longest_warm_up_s=0.0)  # so short a run needs all of its samples
    measured = loads(evidence.observations).get(MEASURED)
    segments = [
        kind.detail
        for kind in only(evidence.observations, ops.KIND)
        if kind.target == _CHECKOUT and kind.detail["segment"] in {WARM_UP, MEASURED}
    ]
    answered = {segment["segment"]: segment["count"] - segment["errors"] for segment in segments}
    acknowledged = sum(segment.get("created", 0) for segment in segments)
    counts = [count for count in only(evidence.observations, ops.ORDER_COUNT) if count.outcome is Outcome.OK]
    if measured is None or not answered.get(MEASURED):
        findings.inconclusive.append("no checkout was answered")
    elif not counts:
        findings.inconclusive.append("the orders were not counted")
    else:
        orders = counts[-1].detail["value"]
        checkouts = sum(answered.values())
        findings.numbers["orders"] = orders
        findings.numbers["checkouts_per_s"] = round(answered[MEASURED] / measured.duration_s, 1)
        if orders < acknowledged:
            findings.data_fault(f"{acknowledged - orders} of {acknowledged} acknowledged checkouts left no order")
        elif orders < checkouts:
            # An earlier order's event that comes seconds late empties the basket, and the checkout gets 409.
            findings.late(f"{checkouts - orders} of {checkouts} answered checkouts left no order", *measured.span_s)
    return findings.verdict(lambda numbers: f"{numbers['orders']:.0f} orders; {pass_reason(numbers)}")
