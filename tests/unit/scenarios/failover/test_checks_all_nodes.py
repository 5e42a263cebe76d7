"""After all RabbitMQ nodes were down, confirms have a minute from when the nodes serve again."""

from __future__ import annotations

from dataclasses import replace

import pytest
from sim.scenarios.failover.checks.broker_drills import Promise, judge_broker_drill

from sim.history import Observation
from sim.verdict import Status
from tests.unit.samples.histories.drill_histories import KILLED_S, evidence, failover

_JUDGE = judge_broker_drill(Promise(all_down=True))


def _restart(*, boot_s: float, silence_s: float) -> list[Observation]:
    """The nodes are started a second after the fault; all else after the fault comes ``silence_s`` later."""

    def moved(o: Observation) -> Observation:
        if o.detail.get("phase") == "heal":
            return replace(o, t_s=KILLED_S + 1.0, detail={**o.detail, "effect_after_s": boot_s})
        return replace(o, t_s=o.t_s + silence_s) if o.t_s > KILLED_S else o

    return sorted(map(moved, failover()), key=lambda o: o.t_s)


@pytest.mark.parametrize(
    ("boot_s", "silence_s", "status", "words"),
    [
        (90.0, 100.0, Status.PASS, ""),
        (10.0, 100.0, Status.FAIL, "no confirm within 60 s after all nodes served again"),
        (200.0, 100.0, Status.UNKNOWN, "no confirm was seen after"),
    ],
    ids=["slow boot", "late confirms", "nothing published afterwards"],
)
def test_only_the_boot_is_excused(boot_s: float, silence_s: float, status: Status, words: str) -> None:
    verdict = _JUDGE(evidence(_restart(boot_s=boot_s, silence_s=silence_s)))
    assert verdict.status is status, verdict.reason
    assert words in verdict.reason
