"""Step 5: the user's own queues, as the running broker has them."""

from __future__ import annotations

import math
from collections.abc import Iterator, Sequence

from sim.checks.recovery import lasted
from sim.history import Observation, Outcome, only
from sim.manifests.discover.inventory import Inventory
from sim.result import Details, Origin, Result, Rule, Severity, Step, measured
from sim.servers.clustering import Queue, Queues
from sim.support.wording import counted
from sim.verify.checks.predicted.queues import NOT_DURABLE, ON_ONE_NODE
from sim.verify.checks.subjects import Subjects, fidelity_of
from sim.verify.checks.survives.drill_runs import by_workload, drills_in
from sim.verify.events import operations as ops

FEW_MEMBERS = Rule(
    "queue-under-replicated",
    Step.SURVIVES,
    Severity.WARNING,
    "A replicated queue has too few members",
    finds="A quorum queue has fewer than three members, although the running RabbitMQ cluster has three nodes or more.",
    reason="A quorum queue needs a majority of its members. With one or two, it is unavailable as soon as one of "
    "their pods restarts.",
    mend="Add members with `rabbitmq-queues grow`, and declare queues only after all nodes have joined.",
)
"""A warning: it depends on how many nodes had joined when the queue was declared, which may differ in your cluster."""

_ON_ONE_NODE, _NOT_DURABLE = measured(ON_ONE_NODE), measured(NOT_DURABLE)
_OUTLASTS_ONE = 3
"""The fewest members of which a majority is left when one is lost."""


def judge_queues(observations: Sequence[Observation], inventory: Inventory) -> Iterator[Result]:
    """Each as it was first seen: a drill changes where it is."""
    subjects = Subjects(inventory)
    for subject, seen in by_workload(observations).items():
        if not (reads := only(seen, ops.QUEUES)) or not (kind := subjects.servers[subject].store.clustering.queues):
            continue
        details: Details = {"place": subjects.place(subject), "fidelity": fidelity_of(subject, seen)}
        if not (read := [each.detail for each in reads if each.outcome is Outcome.OK]):
            details |= {"origin": Origin.SIM, "beyond_fidelity": True}
            yield _ON_ONE_NODE.unknown(subject, "Its queues were not read.", reads[0].detail["message"], **details)
            continue
        found = (Queue(**row) for each in reversed(read) for row in each["queues"])
        for label, queue in sorted({each.label: each for each in found}.items()):
            yield from _of_queue(queue, read[0]["pods"], kind, seen, details | {"aspect": label})


def _of_queue(queue: Queue, pods: int, kind: Queues, seen: Sequence[Observation], details: Details) -> Iterator[Result]:
    subject, named, nodes = seen[0].target, f"The {queue.type} queue {queue.label}", f"on {', '.join(queue.nodes)}"
    if not queue.is_durable:
        yield _NOT_DURABLE.failed(subject, f"{named} is transient: a restart deletes its messages.", nodes, **details)
    elif pods > 1 and not queue.is_replicated:
        details |= {"severity": Severity.ERROR, "mend": kind.fix}
        message = f"{named} is on a single node of {pods}, and unavailable without it."
        yield _ON_ONE_NODE.failed(subject, message, nodes, *_downtime(queue, seen), **details)
    elif pods > 1:
        yield _ON_ONE_NODE.passed(subject, f"{named} is of a replicated type.", nodes, **details)
        if not queue.replication and 0 < len(queue.nodes) < _OUTLASTS_ONE <= pods:
            message = f"{named} has {counted(len(queue.nodes), 'member')} on {pods} nodes, and stops when one is lost."
            yield FEW_MEMBERS.failed(subject, message, nodes, **details | {"mend": kind.grow_fix})


def _downtime(queue: Queue, seen: Sequence[Observation]) -> Iterator[str]:
    if any(each.detail["type"] == queue.type for each in only(seen, ops.QUEUE_MODEL)):
        of_one_pod = (each for each in drills_in(seen) if each.took_place and not each.facts.stops_all_pods)
        gaps = [(gap_s, each.name) for each in of_one_pod if (gap_s := each.outage_s) and math.isfinite(gap_s)]
        for gap_s, name in sorted(gaps)[-1:]:
            yield f"a test queue with the same settings had {lasted(gap_s * 1000)} of downtime ({name})"
