"""The causes of a shop's faults are the same in any order of the drills, on any number of copies."""

from __future__ import annotations

import random

import pytest

from sim.history import Outcome
from sim.result import Step
from sim.verify.checks.judge import VerifyEvidence, judge_step
from sim.verify.checks.survives.attempts import part_of
from sim.verify.events.drills import AttemptEnd
from tests.unit.verify.journeys.shop import CACHE, INVENTORY, READ, STORE, WEB, WORKER, Drilled, Shop

_TURNS = (
    ("pod killed", [WORKER]),
    ("pod killed", [CACHE, STORE]),
    ("node drained", [CACHE, STORE, WEB, WORKER]),
    ("pod deleted", [WEB]),
    ("rollout", [WEB]),
    ("outage", [CACHE]),
    ("hang", [STORE]),
    ("memory filled", [CACHE]),
)
_CAUSES = {
    "no volume": ("journey-loses-writes", STORE),
    "early acknowledgement": ("journey-loses-writes", WORKER),
    "no time-out": ("journey-writes-stuck", WORKER),
}


def _attempt(drilled, defects, turn, number):
    drill, hit = _TURNS[turn]

    def fault(shop):
        if "early acknowledgement" in defects and WORKER in hit:
            del shop.jobs[:2]
        if "no volume" in defects and STORE in hit and drill != "hang":
            shop.orders.clear()
        shop.is_stalled |= "no time-out" in defects and drill == "hang"

    if drilled.has_stopped:
        drilled.restore()
    began_s = drilled.shop.time_s
    drilled.drill(part_of(drill, number), hit, fault)
    end = AttemptEnd(target="", outcome=Outcome.OK, drill=drill, turn=turn, number=number, began_s=began_s)
    drilled.recorder.record(end)
    drilled.shop.sleep_s(1)


@pytest.mark.parametrize("seed", range(48))
def test_the_causes_depend_only_on_the_defects(seed):
    chance = random.Random(seed)  # noqa: S311 - it must be repeatable
    defects = {defect for bit, defect in enumerate(_CAUSES) if seed >> bit & 1}
    settings = chance.choice([{"read": READ}, {}])
    copies = [Drilled(Shop(), copy=number + 1, **settings) for number in range(chance.randint(1, 4))]
    turns = chance.sample(range(len(_TURNS)), len(_TURNS))

    for turn in turns:
        _attempt(chance.choice(copies), defects, turn, 1)
    for turn in chance.sample(turns, chance.randint(0, 3)):
        _attempt(copies[0], defects, turn, 2)

    history = [seen for drilled in copies for seen in drilled.recorder.history]
    results = judge_step(
        Step.SURVIVES, [Step.SURVIVES], VerifyEvidence.from_history(history, INVENTORY, None), finished=False
    )
    of_journey = [result for result in results if result.rule.name.startswith("journey-")]
    assert of_journey
    not_passed = {(result.rule.name, result.subject) for result in of_journey if result.status != "PASS"}
    assert not_passed == {_CAUSES[defect] for defect in defects}
