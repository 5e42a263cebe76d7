"""A journey's loss goes with the fix of the server that has lost the data, once the proof has shown that."""

from __future__ import annotations

import pytest

from sim.facts import Facts, Problem
from sim.verify.checks.rules import rules_by_name
from sim.verify.checks.survives.journeys.rules import LOSES_WRITES
from sim.verify.fixes.candidates import Candidate
from sim.verify.fixes.trial import removed_consequences

_DATABASE, _BROKER = "StatefulSet shop/db", "Deployment shop/broker"
_ROWS_LOST = rules_by_name()["writes-lost"].failed(_DATABASE, "4 of 4 rows were lost.", numbers={"lost": 4})


def _orders_lost(subject: str):
    facts = Facts(problem=Problem.STORED_DATA_LOST)
    return LOSES_WRITES.failed(subject, "9 orders were lost.", aspect="journey order", facts=facts)


def _orders_kept(subject: str):
    return LOSES_WRITES.passed(subject, "None is lost.", aspect="journey order")


@pytest.mark.parametrize(
    ("after", "removed"),
    [
        ([_orders_kept(_DATABASE), _orders_kept(_BROKER)], [_DATABASE]),
        ([_orders_lost(_DATABASE), _orders_kept(_BROKER)], []),
        ([], []),
    ],
    ids=["kept", "still lost", "not measured"],
)
def test_a_fix_removes_the_loss_of_orders_on_its_own_server(after, removed):
    before = [_ROWS_LOST, _orders_lost(_DATABASE), _orders_lost(_BROKER)]
    candidate = Candidate("Mount the PVC", [_ROWS_LOST])

    assert [result.subject for result in removed_consequences(candidate, before, after)] == removed
