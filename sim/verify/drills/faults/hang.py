"""A server hangs for longer than its clients' timeouts and probes wait: it accepts connections and answers nothing."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import AbstractContextManager, contextmanager
from functools import partial

from sim.cluster.inspection.pod_status import container_statuses
from sim.cluster.resources import Object, name_of, uid_of
from sim.errors import RigError
from sim.manifests.discover.model import Workload
from sim.support.waiting import poll
from sim.verify.cluster.deployed import Deployed
from sim.verify.drills.drill import Attempt, Drill, Hits
from sim.verify.drills.faults.dependency import select_in_turns, stands_alone
from sim.verify.drills.faults.holding import hold
from sim.verify.drills.survey import Survey
from sim.verify.events.drill_facts import DrillFacts
from sim.verify.events.drill_names import HANG

_STATUS_UPDATE_TIMEOUT_S = 10.0
MIN_DURATION_S = 35.0
"""Longer than the usual timeout of 30 s. What an application does then is seldom tested."""


def _has_clients(survey: Survey, workload: Workload) -> bool:
    """Whether it is a lone server with lasting clients.

    A hang in a replicated server is a failover, which other drills try.
    """
    return stands_alone(survey, workload) and any(
        not client.runs_to_completion for client in survey.clients_of(workload)
    )


def first_ready_pod(platform: Deployed, workload: Workload) -> Object:
    pod = next(iter(platform.view.ready_pods(workload)), None)
    if pod is None:
        raise RigError("It had no ready pod.")
    return pod


def frozen(platform: Deployed, workload: Workload) -> AbstractContextManager[str]:
    """Stops the processes of the workload's server for the block, and yields the evidence."""
    servers = platform.servers_in(workload)
    container = servers[0].container if servers else workload.containers[0]
    return container_frozen(platform, workload, first_ready_pod(platform, workload), container.name)


@contextmanager
def container_frozen(platform: Deployed, workload: Workload, pod: Object, container: str) -> Iterator[str]:
    def status_in(live_pod: Object) -> Object:
        return container_statuses(live_pod)[container]

    def has_ended() -> bool:
        statuses = [status_in(live_pod) for live_pod in platform.view.pods(workload) if uid_of(live_pod) == uid_of(pod)]
        running = [status for status in statuses if "running" in status["state"]]
        return not any(status["containerID"] == frozen_status["containerID"] for status in running)

    frozen_status = status_in(pod)
    try:
        platform.cluster.freeze(pod, frozen_status, frozen=True)
        yield f"{name_of(pod)} was stopped with SIGSTOP"
    finally:
        try:
            platform.cluster.freeze(pod, frozen_status, frozen=False)
        except RigError:  # its own liveness probe may have had it killed
            if not poll(has_ended, platform.recorder.clock, deadline_s=_STATUS_UPDATE_TIMEOUT_S):
                raise


def _freeze(attempt: Attempt) -> Hits:
    return hold(attempt, partial(frozen, attempt.platform), min_duration_s=MIN_DURATION_S)


DRILL = Drill(
    name=HANG,
    option="hang",
    usual_turn_s=38,
    facts=DrillFacts("it hung", replaces_pod=False, stops_all_pods=True),
    does="Stops the server's processes for 35 s, or until its clients' liveness probes have had time to act",
    suits=_has_clients,
    select_targets=select_in_turns,
    inject=_freeze,
    restarts_targets=False,
    fills_gaps=True,
    tests_clients=True,
    hits_supplied_servers=True,
    needs_own_nodes=True,
)
