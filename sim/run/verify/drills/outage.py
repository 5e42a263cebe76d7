"""A dependency goes away for longer than its clients' liveness probes tolerate, and returns."""

from __future__ import annotations

from functools import partial

from sim.checks.verify.live.drill_facts import DrillFacts
from sim.manifests.discover.model import Workload
from sim.run.verify.drills.dependency import hold, in_turns, may_ask_others, refusing
from sim.run.verify.drills.drill import Attempt, Drill, Hits
from sim.run.verify.drills.survey import Survey


def _is_needed(survey: Survey, workload: Workload) -> bool:
    """Every other drill takes a program's pods away too, but not for long enough to fail a liveness probe."""
    clients = [each for each in survey.clients_of(workload) if not each.runs_to_completion]
    if survey.server_of(workload):
        return bool(clients)
    return any(may_ask_others(container) for each in clients for container in each.containers)


def _take_away(attempt: Attempt) -> Hits:
    return hold(attempt, partial(refusing, attempt.platform))


DRILL = Drill(
    name="outage",
    option="outage",
    facts=DrillFacts("its clients' connections were reset", replaces_pod=False, stops_all_pods=True),
    does="Refuses and resets the programs' connections to it, for longer than their liveness probes tolerate",
    suits=_is_needed,
    aim=in_turns,
    inject=_take_away,
)
