"""Waits until a flow works again after its load, and collects the restarts that the load has caused."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from dataclasses import replace

from sim.checks.climb.stage import ContainerUse
from sim.history import Outcome
from sim.support.object_id import ObjectId
from sim.support.waiting import poll
from sim.verify.cluster.deployed import Deployed
from sim.verify.events.application_load import AfterLoad, ContainerRestart
from sim.verify.events.symptoms import OOM_KILLED, SymptomKind
from sim.verify.observers.load.flows import REQUEST_TIMEOUT_S, Flow, RejectedError, TurnedAwayError, first_failure
from sim.verify.observers.reconnection import reconnect_timeout_s

_REPORT_TIMEOUT_S = 15.0
"""Until the kubelet has reported a container's end."""
_TURNED_AWAY_TIMEOUT_S = 5.0


def await_recovery(platform: Deployed, flow: Flow, timeout_s: float | None = None) -> AfterLoad:
    """Raises SimError when sim's own means fail."""
    clock = platform.recorder.clock
    began_s = clock.now_s()
    after = AfterLoad(target=str(flow.entry.id), outcome=Outcome.OK, flow=flow.name)
    lasting = [each for each in platform.workloads if each.id in flow.reach and not each.runs_to_completion]
    timeout_s = timeout_s or reconnect_timeout_s(flow.entry)
    failure = None
    was_silent, has_rejected = not all(map(platform.view.is_complete, lasting)), False
    while not (causes := platform.wait_for(lasting, platform.view.is_complete, "after the load", goal="to recover")):
        asked_s = clock.now_s()
        if failure := first_failure(flow):
            has_timed_out = clock.now_s() - asked_s >= REQUEST_TIMEOUT_S
            was_silent, has_rejected = was_silent or has_timed_out, has_rejected or not has_timed_out
        is_turned_away = isinstance(failure, TurnedAwayError)
        allowed_s = _TURNED_AWAY_TIMEOUT_S if is_turned_away else timeout_s
        if failure is None or clock.now_s() - began_s > allowed_s * platform.patience():
            break
        platform.say(f"waiting until {flow.name} works again")
        if is_turned_away:
            flow.log_in_again()
        clock.sleep_s(1.0)
    if down := next((workload for workload in lasting if workload.id in causes), None):
        cause = platform.describe_failure(down, causes[down.id])
        after = replace(after, target=str(down.id), outcome=Outcome.FAILED, message=cause.reason, log=cause.log)
    elif failure:
        after = replace(
            after,
            outcome=Outcome.FAILED,
            message=failure.what,
            was_turned_away=isinstance(failure, TurnedAwayError),
            may_be_broken=isinstance(failure, RejectedError),
            log=platform.log_with_error(flow.entry),
        )
    after = replace(after, waited_s=round(clock.now_s() - began_s, 3), has_hung=was_silent and not has_rejected)
    return replace(after, contention=platform.contention(began_s), lost_s=platform.lost_s(began_s))


def restarts_since(
    platform: Deployed, began_s: float, reach: Collection[ObjectId], uses: Sequence[ContainerUse]
) -> tuple[ContainerRestart, ...]:
    """Returns one for each container that the load may reach. Only the kernel tells of a child process's OOM kill."""
    subjects = set(map(str, reach)) | {use.workload for use in uses if use.oom_kills}
    ended = {(use.workload, use.container) for use in uses if use.has_ended and use.workload in subjects}
    reported = poll(
        lambda: _reported_restarts(platform, began_s, subjects),
        platform.recorder.clock,
        deadline_s=_REPORT_TIMEOUT_S,
        satisfied=ended.issubset,
        poll_s=0.5,
    )
    for use in uses:
        if use.oom_kills:
            killed = ContainerRestart(workload=use.workload, container=use.container, reason=OOM_KILLED)
            reported[use.workload, use.container] = killed
    return tuple(reported.values())


def _reported_restarts(
    platform: Deployed, began_s: float, subjects: Collection[str]
) -> dict[tuple[str, str], ContainerRestart]:
    platform.symptoms.look()
    owners = platform.owners()
    restarts: dict[tuple[str, str], ContainerRestart] = {}
    for sighting in list(platform.symptoms.sightings):
        owner = owners.of(sighting.lineage)
        if sighting.ended_s < began_s or sighting.kind not in {SymptomKind.EXIT, SymptomKind.PROBE_KILL}:
            continue
        if owner and not owner.created and owner.subject in subjects:
            cause = sighting.cause
            reason = OOM_KILLED if cause.reason == OOM_KILLED else sighting.probe or f"exit code {sighting.exit_code}"
            restart = ContainerRestart(
                workload=owner.subject, container=cause.container, reason=reason, log=sighting.log
            )
            restarts.setdefault((owner.subject, cause.container), restart)
    return restarts
