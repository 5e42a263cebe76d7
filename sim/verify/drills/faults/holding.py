"""Holds a fault on a dependency until its clients' probes have shown what they do."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import AbstractContextManager, ExitStack
from datetime import datetime

from sim.cluster.inspection.pod_status import is_running, statuses_after_init
from sim.errors import SimError
from sim.history import Outcome
from sim.manifests.discover.model import Workload
from sim.manifests.discover.probes import LIVENESS, may_ask_others, probe_number, tolerated_s
from sim.servers.discovered.container import Container
from sim.support.waiting import poll
from sim.verify.cluster.deployed import Deployed
from sim.verify.drills.drill import Attempt, DrillTarget, Hit, Hits
from sim.verify.drills.faults.dependency import NoOpenPortError
from sim.verify.events.drills import Held
from sim.verify.observers.collateral import CollateralWatch
from sim.verify.observers.liveness import LivenessProbe, LivenessWatch
from sim.verify.observers.readiness import ReadinessWatch

_MAX_FAULT_DURATION_S = 120.0
MIN_FAULT_DURATION_S = 7.0
"""Longer than sim's own requests wait, so that an application without a time-out shows."""
_MARGIN_S = 3.0
_POLL_S = 0.5


def begin_fault(
    attempt: Attempt, fault: Callable[[Workload], AbstractContextManager[str]], workload: Workload, faults: ExitStack
) -> Hit:
    """``fault`` yields its evidence, and raises SimError unless it has taken effect. It ends with ``faults``."""
    began_s = attempt.recorder.clock.now_s()
    try:
        return Hit(began_s, faults.enter_context(fault(workload)), is_over=lambda: True)
    except SimError as error:
        refusal = f"{error.what} {error.evidence}".strip()
        return Hit.refused(began_s, refusal, left_out=isinstance(error, NoOpenPortError))


def hold(
    attempt: Attempt,
    fault: Callable[[Workload], AbstractContextManager[str]],
    *,
    min_duration_s: float = MIN_FAULT_DURATION_S,
    tries_paths: bool = False,
    then: Callable[[], None] = lambda: None,
) -> Hits:
    """Keeps ``fault`` on all targets until their clients' liveness probes have acted, or are seen not to.

    With ``tries_paths`` it also lasts until it is known which of the failing paths would work without the dependency.
    In any case it lasts until ``then`` returns.
    """
    running = {workload.id for workload in attempt.platform.running()}
    with ExitStack() as faults:
        hits = {workload.id: begin_fault(attempt, fault, workload, faults) for workload in attempt.workloads}
        held = [target for target in attempt.targets if not hits[target.workload.id].refusal]
        clients = {client.id: client for target in held for client in target.clients if client.id in running}
        _wait_and_record(attempt, held, list(clients.values()), min_duration_s, then, tries_paths=tries_paths)
    return hits


def _wait_and_record(
    attempt: Attempt,
    held: Sequence[DrillTarget],
    clients: Sequence[Workload],
    min_duration_s: float,
    then: Callable[[], None],
    *,
    tries_paths: bool,
) -> None:
    """Lets the fault last, and records for how long."""
    platform, recorder = attempt.platform, attempt.recorder
    times_to_kill_s = {client.id: _times_to_liveness_kill_s(platform, client) for client in clients}
    from_s, min_duration_s = recorder.clock.now_s(), attempt.fault_duration_s or min_duration_s
    probes = [probe for client in clients for probe in _probes_of(platform, client, times_to_kill_s[client.id])]
    liveness = LivenessWatch(platform, probes)
    if attempt.takes_shortcuts:
        liveness.start()

    def is_answered() -> bool:
        attempt.check()
        held_s = recorder.clock.now_s() - from_s
        return held_s >= min_duration_s and liveness.have_answered(held_s)

    longest_s = attempt.fault_duration_s or max([min_duration_s, *(probe.fault_s for probe in probes)])
    platform.say(f"{recorder.part}: for up to {longest_s:.0f} s")
    poll(is_answered, recorder.clock, deadline_s=longest_s if held else 0.0, poll_s=_POLL_S)
    if tries_paths:
        _try_paths(attempt, clients, from_s)
        _learn_who_serves(attempt, held, from_s)
    then()
    for target in held:
        recorder.record(
            Held(
                target=str(target.workload.id),
                outcome=Outcome.OK,
                held_s=round(recorder.clock.now_s() - from_s, 2),
                kept_passing=liveness.kept_passing(),
                clients={
                    str(client.id): times_to_kill_s[client.id]
                    for client in target.clients
                    if client.id in times_to_kill_s
                },
            )
        )


def _try_paths(attempt: Attempt, clients: Sequence[Workload], from_s: float) -> None:
    platform, recorder, routes = attempt.platform, attempt.recorder, attempt.routes
    cut_off = ReadinessWatch(platform, recorder, routes, from_s, _MAX_FAULT_DURATION_S, attempt.check).follow(clients)
    if attempt.watch:
        others = [client for client in clients if client not in cut_off]
        CollateralWatch(platform, recorder, routes, from_s, attempt.watch.silence, attempt.check).follow(others)


def _learn_who_serves(attempt: Attempt, held: Sequence[DrillTarget], from_s: float) -> None:
    serving = attempt.serving_since(from_s)
    for target in held:
        for client in target.clients:
            serves = any(flow.works for flow in serving.flows_of(client))
            attempt.learned.serves_without[client.id, target.workload.id] = serves


def _probes_of(platform: Deployed, client: Workload, times_to_kill_s: Mapping[str, float]) -> Iterator[LivenessProbe]:
    """Yields its liveness probes that may depend on others, and that act within the longest time allowed."""
    for container in client.containers:
        time_to_kill_s = times_to_kill_s.get(container.name, 0.0)
        fault_s = time_to_kill_s + _MARGIN_S
        if time_to_kill_s and fault_s <= _MAX_FAULT_DURATION_S:
            further_failures = probe_number(container, LIVENESS, "failureThreshold") - 1
            yield LivenessProbe(
                client=client.id,
                container=container.name,
                pods=[pod for pod in platform.view.pods(client) if is_running(pod)],
                fault_s=fault_s,
                first_failure_s=fault_s - further_failures * probe_number(container, LIVENESS, "periodSeconds"),
            )


def _times_to_liveness_kill_s(platform: Deployed, client: Workload) -> dict[str, float]:
    """Returns, by container: how long a fault must last for its liveness probe to act.

    A young one is not probed yet.
    """
    age_s = _youngest_container_age_s(platform, client)

    def time_to_kill_s(container: Container) -> float:
        if not may_ask_others(container, LIVENESS):  # it is watched too, but no fault is held longer for it
            return 0.0
        delay_s = max(0, probe_number(container, LIVENESS, "initialDelaySeconds") - age_s)
        return round(tolerated_s(container, LIVENESS) + delay_s, 1)

    provided = platform.provided.get(client.id, {})
    return {
        container.name: time_to_kill_s(container)
        for container in client.containers
        if container.spec.get(LIVENESS) and provided.get(container.name)
    }


def _youngest_container_age_s(platform: Deployed, workload: Workload) -> float:
    """Returns for how long the container that started last has run; 0 if none runs."""
    statuses = [status for pod in platform.view.pods(workload) for status in statuses_after_init(pod)]
    timestamps = [status["state"].get("running", {}).get("startedAt") for status in statuses]
    starts = [datetime.fromisoformat(timestamp) for timestamp in timestamps if timestamp]
    return time.time() - max(starts).timestamp() if starts else 0.0
