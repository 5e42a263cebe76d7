"""An HTTP service outside answers every request with an error: it limits the rate, or is unavailable."""

from __future__ import annotations

from functools import partial
from http import HTTPStatus

from sim.manifests.discover.model import Workload
from sim.verify.cluster.stubs import answering_all_with, is_stub
from sim.verify.drills.drill import Attempt, Drill, Hit, Hits
from sim.verify.drills.faults.dependency import select_in_turns
from sim.verify.drills.faults.holding import hold
from sim.verify.drills.survey import Survey
from sim.verify.events.drill_facts import DrillFacts


def _has_clients(survey: Survey, workload: Workload) -> bool:
    return is_stub(workload) and any(not client.runs_to_completion for client in survey.clients_of(workload))


def _drill(status: HTTPStatus) -> Drill:
    def inject(attempt: Attempt) -> Hits:
        fault = partial(answering_all_with, status.value, attempt.platform)
        if attempt.watch:
            return hold(attempt, fault)
        lasting = attempt.until_judged  # a fault by itself, which the user ends
        return {stub.id: Hit(0.0, lasting.enter_context(fault(stub)), lambda: True) for stub in attempt.workloads}

    return Drill(
        name=f"answers of {status.value}",
        option=str(status.value),
        usual_turn_s=10,
        facts=DrillFacts(
            f"it answered {status.value}",
            replaces_pod=False,
            stops_all_pods=True,
            reconnect_fix=f"Treat {status.value} as passing: keep the work, and try again after Retry-After.",
        ),
        does=f"Answers {status.value} in place of a host's canned answers",
        suits=_has_clients,
        select_targets=select_in_turns,
        inject=inject,
        restarts_targets=False,
        fills_gaps=True,
        tests_clients=True,
        hits_supplied_servers=True,
        writes_per_s=0.0,
        needs_own_nodes=True,
    )


DRILLS = (_drill(HTTPStatus.TOO_MANY_REQUESTS), _drill(HTTPStatus.SERVICE_UNAVAILABLE))
