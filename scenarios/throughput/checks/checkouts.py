"""Checks the rates of a load of checkouts, and that they left orders.

Operation ``order-count``: the shoppers' orders after the load. The generator takes 409 for an answer, since a
product may be sold out; here none is, so only the orders show that anything was bought.
"""

from __future__ import annotations

from collections.abc import Container

from sim.checks import operations as ops
from sim.checks.findings import Findings
from sim.checks.statistics.load_history import MEASURED, WARM_UP, loads
from sim.documented.checks.flow_history import intended_flows
from sim.history import Outcome, only
from sim.scenario import Evidence
from sim.verdict import Verdict

from .gateway import check_gateway, pass_reason
from .rates import judge_rates

_CHECKOUT = "check out"


def judge_checkouts(evidence: Evidence) -> Verdict:
    if intended_flows(evidence.observations):
        return judge_rates(evidence, _check_orders)
    # Releases up to 0.7 sent one fixed rate. So short a run needs all of its samples.
    findings = check_gateway(evidence, longest_warm_up_s=0.0)
    _check_orders(evidence, findings, {WARM_UP, MEASURED})
    return findings.verdict(lambda numbers: f"{numbers['orders']:.0f} orders; {pass_reason(numbers)}")


def _check_orders(evidence: Evidence, findings: Findings, counted_after: Container[str] | None = None) -> None:
    """``counted_after``: the segments that were sent before the count; None for all."""
    measured = loads(evidence.observations).get(MEASURED)
    segments = {}
    for kind in only(evidence.observations, ops.KIND):
        if kind.target == _CHECKOUT and (counted_after is None or kind.detail["segment"] in counted_after):
            segments[kind.detail["segment"]] = kind.detail
    answered = {name: segment["count"] - segment["errors"] for name, segment in segments.items()}
    counts = [count for count in only(evidence.observations, ops.ORDER_COUNT) if count.outcome is Outcome.OK]
    if measured is None or not answered.get(MEASURED):
        findings.inconclusive.append("no checkout was answered")
        return
    if not counts:
        findings.inconclusive.append("the orders were not counted")
        return
    orders = findings.numbers["orders"] = counts[-1].detail["value"]
    findings.numbers["checkouts_per_s"] = round(answered[MEASURED] / measured.duration_s, 1)
    acknowledged = sum(segment.get("created", 0) for segment in segments.values())
    if counted_after is None:  # an overload may be refused
        checkouts, ordered = answered[MEASURED], segments[MEASURED]["created"]
    else:
        checkouts, ordered = sum(answered.values()), orders
    if orders < acknowledged:
        findings.data_fault(f"{acknowledged - orders} of {acknowledged} acknowledged checkouts left no order")
    elif ordered < checkouts:
        # An earlier order's event that comes seconds late empties the basket, and the checkout gets 409.
        findings.late(f"{checkouts - ordered} of {checkouts} answered checkouts left no order", *measured.span_s)
