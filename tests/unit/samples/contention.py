"""A quiet machine and a busy one, as a check gets them and as a history keeps them."""

from __future__ import annotations

from sim.checks.operations import CONTENTION
from sim.history import Observation, Outcome
from sim.support.contention import Contention, Period

QUIET = Contention((Period(-1000.0, 1000.0),))
BUSY = Contention((Period(-1000.0, 1000.0, cpu=0.5),))
BUSY_WORDS = "other processes took 50% of the CPU while the run waited for it"


def recorded(contention: Contention, scenario: str = "s", t_s: float = 1000.0) -> Observation:
    return Observation(t_s, scenario, "rig", CONTENTION, "", Outcome.OK, {"periods": contention.rows()})
