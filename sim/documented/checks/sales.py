"""Checks orders: each accepted checkout has one order, one delivery and one stock movement, and nothing is oversold.

Observations of a sale: ``checkout`` for each attempt; at the end one ``orders`` and one ``deliveries`` with everything
the shoppers can see; ``stock`` before and after, with its movements. A checkout without an answer may have succeeded,
until a later one with the same ``call`` ``settles`` it.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from sim.checks import operations as ops
from sim.checks.findings import DataFault, Findings, first_and_count
from sim.history import Observation, Outcome, only
from sim.scenario import Evidence
from sim.verdict import Status, Verdict

BEFORE, AFTER = "before", "after"
SOLD, RETURNED = "sold", "returned"
CONFIRMED, CANCELLED = "confirmed", "cancelled"
_MOST_NAMED = 8
_MOST_UNANSWERED = 0.1
"""Of the checkouts. With more, too few were seen to compete for the last items."""


@dataclass(frozen=True, slots=True)
class Sales:
    """Checkouts and their effects. ``deliveries`` and ``sold`` are counts per order, ``states`` the orders' states."""

    accepted: tuple[str, ...]
    unsure: int
    refused: Mapping[int, int]
    states: Mapping[str, str]
    deliveries: Mapping[str, int]
    sold: Mapping[str, int]
    returned: Mapping[str, int]
    on_hand_before: int
    on_hand_after: int
    reserved_after: int

    @property
    def standing(self) -> tuple[str, ...]:
        """Orders that were not cancelled."""
        return tuple(order for order, state in self.states.items() if state != CANCELLED)

    def numbers(self) -> dict[str, float]:
        return {
            "accepted": float(len(self.accepted)),
            "refused": float(sum(self.refused.values())),
            "unsure": float(self.unsure),
            "orders": float(len(self.states)),
            "deliveries": float(sum(self.deliveries.values())),
            "sold": float(sum(self.sold.values())),
            "on_hand_before": float(self.on_hand_before),
            "on_hand_after": float(self.on_hand_after),
            "reserved_after": float(self.reserved_after),
        }


def sales(observations: Sequence[Observation]) -> Sales | str:
    """The sales, or a sentence about what was not observed; a :class:`DataFault` if the platform did not give it."""
    checkouts = _settled(only(observations, ops.CHECKOUT))
    stock = {str(o.detail.get("phase")): o for o in only(observations, ops.STOCK) if o.outcome is Outcome.OK}
    listed = {op: only(observations, op) for op in (ops.ORDERS, ops.DELIVERIES)}
    if not checkouts:
        return "no checkout was attempted"
    for o in observations:
        if o.op in {ops.ORDERS, ops.DELIVERIES, ops.STOCK} and o.outcome is Outcome.FAILED:
            return DataFault(f"the {o.op} cannot be read: {o.detail.get('message', '')}")
    for op, seen in listed.items():
        if not seen or any(o.outcome is not Outcome.OK for o in seen):
            return f"the {op} were not seen"
    if missing := [phase for phase in (BEFORE, AFTER) if phase not in stock]:
        return f"the stock was not seen {missing[0]}"
    moved = list(stock[AFTER].detail["movements"])
    return Sales(
        accepted=tuple(str(o.detail["order_id"]) for o in checkouts if o.outcome is Outcome.OK),
        unsure=sum(o.outcome is Outcome.INDETERMINATE for o in checkouts),
        refused=Counter(int(o.detail["status"]) for o in checkouts if o.outcome is Outcome.FAILED),
        states={str(i["order_id"]): str(i["state"]) for o in listed[ops.ORDERS] for i in o.detail["items"]},
        deliveries=Counter(str(i["order_id"]) for o in listed[ops.DELIVERIES] for i in o.detail["items"]),
        sold=_by_order(moved, SOLD),
        returned=_by_order(moved, RETURNED),
        on_hand_before=int(stock[BEFORE].detail["on_hand"]),
        on_hand_after=int(stock[AFTER].detail["on_hand"]),
        reserved_after=int(stock[AFTER].detail["reserved"]),
    )


def _settled(checkouts: Sequence[Observation]) -> Sequence[Observation]:
    """Without those that had no clear answer and were asked for again."""
    last = {o.detail["call"]: o for o in checkouts if o.detail.get("settles")}
    return [o for o in checkouts if o.outcome is not Outcome.INDETERMINATE or last.get(o.detail.get("call"), o) is o]


def check_sales(
    observations: Sequence[Observation], findings: Findings, *, may_stay_reserved: int | None = None
) -> Sales | None:
    """Add everything that did not happen exactly once; None where the sales are not known.

    Unless told otherwise, each checkout that was not accepted may have left a reservation.
    """
    found = sales(observations)
    if isinstance(found, str):
        (findings.failures if isinstance(found, DataFault) else findings.inconclusive).append(found)
        return None
    cut_short = found.unsure + sum(found.refused.values()) if may_stay_reserved is None else may_stay_reserved
    findings.data_fault(*faults_of(found, may_stay_reserved=cut_short))
    return found


def _by_order(movements: Sequence[Mapping[str, Any]], kind: str) -> Mapping[str, int]:
    """Counts the movements, not the quantities: two movements of one item are a fault, one movement of two is not."""
    return Counter(str(m["reference"]) for m in movements if m["kind"] == kind)


def faults_of(found: Sales, *, may_stay_reserved: int = 0) -> list[str]:
    """Everything that did not happen exactly once.

    An interrupted checkout leaves a reservation that expires later; up to ``may_stay_reserved`` of them are no fault.
    """
    lines = [f"accepted, yet there is no such order: {o}" for o in found.accepted if o not in found.states]
    lines += [f"order {o} is {found.states[o]}, not confirmed" for o in found.standing if found.states[o] != CONFIRMED]
    lines += [
        f"order {o} has {found.deliveries.get(o, 0)} deliveries" for o in found.standing if found.deliveries.get(o) != 1
    ]
    lines += [f"order {o} moved stock {found.sold.get(o, 0)} times" for o in found.standing if found.sold.get(o) != 1]
    for order, state in found.states.items():
        sold, returned = found.sold.get(order, 0), found.returned.get(order, 0)
        if state == CANCELLED and (sold != returned or sold > 1):
            lines.append(f"order {order} was cancelled: its stock was sold {sold} and returned {returned} times")
    lines += [f"{what} of an order that does not exist: {o}" for what, o in _orphans(found)]
    extra = len(set(found.states) - set(found.accepted))
    if extra > found.unsure:
        lines.append(
            f"{extra} orders without an accepted checkout, and only {found.unsure} checkouts without an answer"
        )
    twice = [order for order, times in Counter(found.accepted).items() if times > 1]
    lines += [f"order {o} was accepted for two checkouts" for o in twice]
    if found.reserved_after > may_stay_reserved:
        lines.append(
            f"{found.reserved_after} items are still reserved, and {may_stay_reserved} checkouts were interrupted"
        )
    return lines


def _orphans(found: Sales) -> list[tuple[str, str]]:
    return [
        (what, order)
        for what, table in (("a delivery", found.deliveries), ("a sale", found.sold))
        for order in table
        if order not in found.states
    ]


def verdict_of(
    faults: Sequence[str], doubts: Sequence[str], holds: str, numbers: Mapping[str, float], *evidence: str
) -> Verdict:
    """FAIL if there is a fault, else UNKNOWN if there is a doubt (missing or unclear evidence), else PASS."""
    lines = (*faults[:_MOST_NAMED], *doubts[:_MOST_NAMED], *evidence)
    if faults:
        data_fault = any(isinstance(fault, DataFault) for fault in faults)
        return Verdict(Status.FAIL, first_and_count(faults), lines, numbers, data_fault=data_fault)
    if doubts:
        return Verdict(Status.UNKNOWN, first_and_count(doubts), lines, numbers)
    return Verdict(Status.PASS, holds, lines, numbers)


def judge_last_items(attempts: int, items: int) -> Any:
    """For ``attempts`` concurrent checkouts of the last ``items``: exactly that many succeed, the others get 409.

    A checkout that never got a clear answer is settled by the orders that were read back.
    """

    def judge(evidence: Evidence) -> Verdict:
        findings = Findings.of(evidence)
        found = check_sales(evidence.observations, findings, may_stay_reserved=0)
        faults, doubts = findings.failures, findings.inconclusive
        if found is None:
            return verdict_of(faults, doubts, "", {})
        gone = found.on_hand_before - found.on_hand_after
        if gone > items or len(found.standing) > items:
            faults.insert(0, DataFault(f"{max(gone, len(found.standing))} were sold of {items}"))
        elif gone < items and not found.unsure:
            faults.insert(0, f"only {gone} of {items} were sold, and all other checkouts were refused")
        elif gone < items:
            doubts.append(f"only {gone} of {items} were sold, and {found.unsure} checkouts got no clear answer")
        faults += [f"{count} were refused with {s}, not 409" for s, count in found.refused.items() if s != 409]
        tried = len(found.accepted) + found.unsure + sum(found.refused.values())
        if tried < attempts:
            doubts.append(f"only {tried} of {attempts} checkouts were tried")
        if found.on_hand_before != items:
            doubts.append(f"there were {found.on_hand_before} to sell, not {items}")
        if found.unsure > _MOST_UNANSWERED * attempts:
            doubts.append(f"{found.unsure} of {attempts} checkouts got no clear answer")
        holds = f"exactly {items} sold in {attempts} concurrent checkouts, the others refused with 409"
        if found.unsure:
            ordered = len(set(found.states) - set(found.accepted))
            holds += f"; {found.unsure} got no clear answer, and the orders show that {ordered} of them went through"
        return verdict_of(faults, doubts, holds, found.numbers())

    return judge
