"""A dependency goes away until its clients' probes have shown what they do, and returns."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace
from functools import partial

from sim.errors import RigError
from sim.manifests.discover.model import Workload
from sim.manifests.discover.probes import LIVENESS, may_ask_others
from sim.support.waiting import poll
from sim.verify.cluster.deployed import Deployed
from sim.verify.drills.drill import Attempt, Drill, Hits
from sim.verify.drills.faults.dependency import (
    can_be_scaled_to_zero,
    has_stopped,
    is_a_server,
    refusing,
    scale,
    select_in_turns,
    stands_alone,
)
from sim.verify.drills.faults.holding import hold
from sim.verify.drills.survey import Survey
from sim.verify.events.drill_facts import DrillFacts, Reason

_SCALE_TIMEOUT_S = 30.0


def _is_needed(survey: Survey, workload: Workload) -> bool:
    """Whether it is a server with lasting clients, or an application whose client has a Service or a liveness probe.

    Other drills take an application's pods away too, but not for long enough to fail a probe or a client's other paths.
    """
    clients = [client for client in survey.clients_of(workload) if not client.runs_to_completion]
    if is_a_server(survey, workload):
        return bool(clients)
    serves = any(service.leads_to(client) for service in survey.inventory.services for client in clients)
    return serves or any(may_ask_others(container, LIVENESS) for client in clients for container in client.containers)


def _refuse_clients(attempt: Attempt) -> Hits:
    return hold(attempt, partial(refusing, attempt.platform), tries_paths=True)


def _must_keep_running(survey: Survey, workload: Workload) -> Reason | None:
    server = survey.server_of(workload)
    is_cache = server and server.store.often_a_cache and stands_alone(survey, workload) and workload.id.kind != "Pod"
    if is_cache or can_be_scaled_to_zero(survey, workload):
        return None
    return Reason("it cannot be stopped without a failover or a loss, and blocking its clients needs sim's own nodes")


@contextmanager
def _scaled_to_zero(platform: Deployed, workload: Workload) -> Iterator[str]:
    wanted = platform.view.wanted(workload)
    try:
        scale(platform, workload, 0)
        if platform.wait_for([workload], partial(has_stopped, platform), "outage", goal="to stop"):
            raise RigError("Its pods did not stop.")
        yield "it was scaled to 0"
    finally:
        scale(platform, workload, wanted)
        poll(lambda: platform.view.wanted(workload) == wanted, platform.recorder.clock, deadline_s=_SCALE_TIMEOUT_S)


_REFUSAL = Drill(
    name="outage",
    option="outage",
    usual_turn_s=10,
    facts=DrillFacts("its clients' connections were reset", replaces_pod=False, stops_all_pods=True),
    does="Refuses and resets the applications' connections to it, until their liveness probes have had time to act",
    suits=_is_needed,
    select_targets=select_in_turns,
    inject=_refuse_clients,
    restarts_targets=False,
    fills_gaps=True,
    tests_clients=True,
    hits_supplied_servers=True,
)
_STOP = replace(
    _REFUSAL,
    facts=DrillFacts("it was scaled to 0", replaces_pod=False, stops_all_pods=True),
    does="Scales it to 0, for longer than its clients' liveness probes tolerate",
    skip_reason=_must_keep_running,
    inject=lambda attempt: hold(attempt, partial(_scaled_to_zero, attempt.platform), tries_paths=True),
    restarts_targets=True,
    writes_per_s=0.0,
)
DRILL = replace(_REFUSAL, without_own_nodes=_STOP)
