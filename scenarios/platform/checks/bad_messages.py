"""Checks a flood of malformed messages: all answered or dead-lettered, queues empty, no restarts, the shop working."""

from __future__ import annotations

from collections.abc import Callable, Mapping

from sim.checks import operations as ops
from sim.documented.checks.sales import verdict_of
from sim.history import Outcome, only
from sim.scenario import Evidence
from sim.topology.names import deployment_names, pod_names
from sim.verdict import Verdict

DEAD, ANSWERED, IGNORED = "to_die", "to_be_answered", "to_be_passed_over"
"""Expected results by the senders' count: dead letters, replies, and ignored messages (events of other services)."""
BEFORE, AFTER = "before", "after"


def judge_flood(messages: int) -> Callable[[Evidence], Verdict]:
    """At least ``messages`` messages must have reached the queues."""

    def judge(evidence: Evidence) -> Verdict:
        sent = sum(int(o.detail.get("ok", 0)) for o in only(evidence.observations, ops.FLOOD))
        refused = sum(int(o.detail.get("failed", 0)) for o in only(evidence.observations, ops.FLOOD))
        doubts: list[str] = []
        if sent < messages:
            doubts.append(f"only {sent} of {messages} messages are known to be in a queue")
        drained = only(evidence.observations, ops.DRAINED)
        dead = sum(int(o.detail.get("dead", 0)) for o in drained)
        faults, unseen_queues = _leftovers(evidence)
        doubts += unseen_queues
        replies = only(evidence.observations, ops.REPLIES)
        answered = sum(int(o.detail.get("replies", 0)) for o in replies)
        if not replies or any(o.outcome is not Outcome.OK for o in replies):
            doubts.append("the replies were not counted")
        expected = _expected_counts(evidence)
        if not expected[DEAD] or not expected[ANSWERED]:
            doubts.append("the expected numbers of replies and dead letters were not recorded")
        if drained and dead < expected[DEAD]:
            faults.append(
                f"{expected[DEAD] - dead} of {expected[DEAD]} malformed messages were lost instead of dead-lettered"
            )
        if replies and answered < expected[ANSWERED]:
            faults.append(f"{expected[ANSWERED] - answered} of {expected[ANSWERED]} requests were never answered")
        restarted, unseen = _restarts(evidence)
        faults += restarted
        doubts += unseen
        well = only(evidence.observations, ops.WELL)
        if not well:
            doubts.append("whether the shop still works was not observed")
        faults += [f"{o.target} did not answer any more" for o in well if o.outcome is not Outcome.OK]
        numbers = {
            "sent": float(sent),
            "refused_by_the_broker": float(refused),
            "dead_letters": float(dead),
            "answered": float(answered),
            "events_of_others": float(expected[IGNORED]),
        }
        holds = (
            f"{sent} malformed messages: {dead} became dead letters, {answered} were answered, "
            f"{expected[IGNORED]} were events for other services"
        )
        return verdict_of(faults, doubts, holds, numbers)

    return judge


def _leftovers(evidence: Evidence) -> tuple[list[str], list[str]]:
    """The faults and the doubts about queues that should have been emptied."""
    drained = only(evidence.observations, ops.DRAINED)
    if not drained:
        return [], ["whether the queues were emptied was not observed"]
    faults, doubts = [], []
    for queue in drained:
        left = int(queue.detail.get("messages", -1))
        if queue.outcome is not Outcome.OK or left < 0:
            doubts.append(f"{queue.target}: not seen: {queue.detail.get('message', 'there is no such queue')}")
        elif left:
            faults.append(f"{queue.target}: {left} messages were never consumed")
    return faults, doubts


def _expected_counts(evidence: Evidence) -> Mapping[str, int]:
    floods = only(evidence.observations, ops.FLOOD)
    return {result: sum(int(o.detail.get(result, 0)) for o in floods) for result in (DEAD, ANSWERED, IGNORED)}


def _restarts(evidence: Evidence) -> tuple[list[str], list[str]]:
    """Pods that were restarted, and pods that were not observed both before and after."""
    replicas = next(e.replicas for name, e in evidence.topology.environments.items() if name == evidence.environment)
    seen: dict[str, dict[str, str]] = {}
    for o in only(evidence.observations, ops.POD):
        if o.outcome is Outcome.OK:
            state = f"{o.detail.get('state')} since {o.detail.get('started_at')}"
            seen.setdefault(o.target, {})[str(o.detail.get("phase"))] = state
    pods = [pod for name in deployment_names(evidence.topology) for pod in pod_names(name, replicas)]
    unseen = [f"{pod}: not seen before and after" for pod in pods if len(seen.get(pod, {})) < 2]
    restarted = [
        f"{pod}: {phases[BEFORE]}, then {phases[AFTER]}"
        for pod, phases in seen.items()
        if len(phases) == 2 and phases[BEFORE] != phases[AFTER]
    ]
    return restarted, unseen
