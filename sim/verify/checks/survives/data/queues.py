"""Step 5: the user's own queues, as the running broker has them."""

from __future__ import annotations

import math
from collections.abc import Iterator, Sequence

from sim.checks.recovery import lasted
from sim.history import Observation
from sim.manifests.discover.inventory import Inventory
from sim.not_checked import NotChecked
from sim.result import Details, Result, Rule, Severity, Step, measured
from sim.servers.discovered.clustering import Queue, Queues
from sim.support.wording import counted
from sim.verify.checks.outcome import not_checked
from sim.verify.checks.predicted.queues import NOT_DURABLE, ON_ONE_NODE
from sim.verify.checks.subjects import Subjects, fidelity_of
from sim.verify.checks.survives.drill_runs import by_workload, drills_in
from sim.verify.events.servers import QueueModel, QueuesRead

FEW_MEMBERS = Rule(
    "queue-under-replicated",
    Step.SURVIVES,
    Severity.WARNING,
    "A replicated queue has too few members",
    finds="A quorum queue has fewer than three members, although the running RabbitMQ cluster has three nodes or more.",
    reason="A quorum queue needs a majority of its members. With one or two, it is unavailable as soon as one of "
    "their pods restarts.",
    fix="Add members with `rabbitmq-queues grow`, and declare queues only after all nodes have joined.",
)
"""A warning: it depends on how many nodes had joined when the queue was declared, which may differ in your cluster."""

_ON_ONE_NODE, _NOT_DURABLE = measured(ON_ONE_NODE), measured(NOT_DURABLE)
_MIN_FAULT_TOLERANT_MEMBERS = 3
"""The fewest members of which a majority is left when one is lost."""


def judge_queues(observations: Sequence[Observation], inventory: Inventory) -> Iterator[Result]:
    subjects = Subjects(inventory)
    for subject, history in by_workload(observations).items():
        reads = QueuesRead.all_in(history)
        if not reads or not (broker := subjects.servers[subject].store.clustering.queues):
            continue
        details: Details = {"place": subjects.place(subject), "fidelity": fidelity_of(subject, history)}
        successful = [read for read in reads if read.is_ok]
        if not successful:
            yield _ON_ONE_NODE.unknown(
                subject, "Its queues were not read.", reads[0].message, **details | not_checked(NotChecked.NO_ACCESS)
            )
            continue
        for queue in _as_first_seen(successful):
            yield from _judge_queue(queue, successful[0].pods, broker, history, details | {"aspect": queue.label})


def _as_first_seen(reads: Sequence[QueuesRead]) -> list[Queue]:
    """Each queue as it was first read, in the order of their labels. A drill changes where it is."""
    by_label = {queue.label: queue for read in reversed(reads) for queue in read.queues}
    return [by_label[label] for label in sorted(by_label)]


def _judge_queue(
    queue: Queue, pods: int, broker: Queues, history: Sequence[Observation], details: Details
) -> Iterator[Result]:
    subject = history[0].target
    named = f"The {queue.type} queue {queue.label}"
    nodes = f"on {', '.join(queue.nodes)}"
    if not queue.is_durable:
        yield _NOT_DURABLE.failed(subject, f"{named} is transient: a restart deletes its messages.", nodes, **details)
    elif pods > 1 and not queue.is_replicated:
        details = details | {"severity": Severity.ERROR, "fix": broker.fix}
        message = f"{named} is on a single node of {pods}, and unavailable without it."
        yield _ON_ONE_NODE.failed(subject, message, nodes, *_downtime_of_test_queue(queue, history), **details)
    elif pods > 1:
        yield _ON_ONE_NODE.passed(subject, f"{named} is of a replicated type.", nodes, **details)
        if not queue.replication and 0 < len(queue.nodes) < _MIN_FAULT_TOLERANT_MEMBERS <= pods:
            message = f"{named} has {counted(len(queue.nodes), 'member')} on {pods} nodes, and stops when one is lost."
            yield FEW_MEMBERS.failed(subject, message, nodes, **details | {"fix": broker.grow_fix})


def _downtime_of_test_queue(queue: Queue, history: Sequence[Observation]) -> list[str]:
    """The evidence of its longest downtime, if sim's own queue was of the same type."""
    if not any(model.type == queue.type for model in QueueModel.all_in(history)):
        return []
    drills = [drill for drill in drills_in(history) if drill.took_place and not drill.facts.stops_all_pods]
    outages = [(outage_s, drill.name) for drill in drills if (outage_s := drill.outage_s) and math.isfinite(outage_s)]
    if not outages:
        return []
    longest_s, name = max(outages)
    return [f"a test queue with the same settings had {lasted(longest_s * 1000)} of downtime ({name})"]
