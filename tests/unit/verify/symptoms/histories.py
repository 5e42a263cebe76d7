"""A run of 300 s with a web application, its database and an unrelated blog. All have started after 20 s."""

from __future__ import annotations

from dataclasses import replace

from sim.history import Observation, Outcome
from sim.verdict import Fidelity, Status
from sim.verify.checks.starts.running import Running
from sim.verify.events import operations as ops
from sim.verify.events.start import Start
from tests.unit.samples.verifications.verify_live_sample import deployment, env, inventory_of, service

WEB, DB, BLOG = (f"Deployment shop/{name}" for name in ("web", "db", "blog"))
INVENTORY = inventory_of(
    deployment("web", env=env(DB_HOST="db")),
    deployment("db", "mysql:8.0"),
    deployment("blog"),
    service("web", 80),
    service("db", 3306),
    service("blog", 80),
)
_START = Start(
    t_s=20,
    part=ops.STARTS,
    target=DB,
    outcome=Outcome.OK,
    wanted=1,
    after_s=9,
    restarts=0,
    fidelity=Fidelity.DOCUMENTED,
    own_program=True,
    stand_ins=(),
    versions={},
)


def history_of(*events, **of_web) -> list[Observation]:
    application = replace(_START, is_application=True)
    starts = [_START, replace(application, target=WEB, needs=(DB,), **of_web), replace(application, target=BLOG)]
    return [
        Observation(
            event.t_s, event.part or ops.SYMPTOMS, "rig", event.op, event.target, event.outcome, event.to_detail(str)
        )
        for event in (*starts, *events)
    ]


def running_in(history: list[Observation]) -> Running:
    return Running(history, INVENTORY)


def not_passed(results) -> str:
    words = []
    for result in results:
        if result.status is not Status.PASS:
            outcome = result.severity if result.status is Status.FAIL else result.status
            words.append(f"{'unchecked' if result.not_checked else outcome} {result.rule.name}")
    return ", ".join(words)
