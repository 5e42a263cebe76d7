"""Symptoms, and the faults that may explain them."""

from __future__ import annotations

from dataclasses import replace

from sim.history import Outcome
from sim.verify.events.clients import ServiceRequest
from sim.verify.events.journeys import JourneyTried, JourneyWrite
from sim.verify.events.symptoms import Disturbed, Symptom, SymptomKind, WatchEnded
from tests.unit.verify.symptoms.histories import BLOG, DB, WEB

END = WatchEnded(t_s=300, target="", outcome=Outcome.OK, step=3, pods=3, succeeded=("Pod shop/mail-*",))
ANY = Symptom(t_s=110, target=WEB, outcome=Outcome.FAILED, kind=SymptomKind.EXIT, name="web-0", container="main")
CRASH = replace(ANY, exit_code=1, ran_s=90, log="connected to db\nKeyError: 'total'")
CUT_OFF = replace(CRASH, log="OperationalError: MySQL server has gone away")
OOM = replace(CRASH, exit_code=137, reason="OOMKilled", log="")
UNREADY = replace(ANY, kind=SymptomKind.UNREADY, reason="Unhealthy", probe="readinessProbe", duration_s=4)
SLOW = replace(UNREADY, timeout_s=3)
KILL = replace(UNREADY, kind=SymptomKind.PROBE_KILL, probe="livenessProbe", duration_s=0)
STUCK = replace(ANY, kind=SymptomKind.NOT_STARTED, created="Pod shop/job-*", reason="FailedMount", lasts=True)
FAILED = replace(ANY, kind=SymptomKind.FAILED, created="Job shop/job-*", reason="BackoffLimitExceeded")
REQUEST = ServiceRequest(
    target="Service shop/web",
    outcome=Outcome.FAILED,
    port=80,
    path="/",
    probe=False,
    status=500,
    failure="",
    latency_s=0.01,
    kept_alive=False,
    retried=False,
)
_WRITE = JourneyWrite(t_s=30, target="Journey a", outcome=Outcome.OK, id="1", latency_s=0.1, intended_s=0)
JOURNEY = [JourneyTried(target="Journey a", outcome=Outcome.OK, entries=(WEB,)), _WRITE]
REFUSED = replace(_WRITE, t_s=40, outcome=Outcome.INDETERMINATE)


def fault(*hit: str, is_routine: bool = False) -> Disturbed:
    return Disturbed(
        t_s=130, target="", outcome=Outcome.OK, began_s=100, hit=hit, near=(WEB, DB, BLOG), is_routine=is_routine
    )


def at(event, *times_s: float) -> list:
    return [replace(event, t_s=t_s) for t_s in times_s]
