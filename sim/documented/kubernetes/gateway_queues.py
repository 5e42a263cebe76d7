"""Each gateway pod has a queue with its name, and on a cluster a new pod has a new name."""

from __future__ import annotations

from collections.abc import Sequence

from sim.servers.rabbitmq.contents import Definitions
from sim.services.contract.queues import broadcasts_queue

_QUEUE_FIELDS = {"queues": "name", "bindings": "destination"}


def for_gateway_pods(recorded: Definitions, pods: Sequence[str]) -> Definitions:
    """The definitions with a queue and its binding for each of ``pods``, in place of those of the earlier pods.

    Without this a reset would delete the queues on which the present pods hear of revoked tokens.
    """
    earlier = [queue["name"] for queue in recorded["queues"] if queue["name"].endswith(broadcasts_queue(""))]
    if not earlier or not pods:
        return recorded
    changed = dict(recorded)
    for kind, field in _QUEUE_FIELDS.items():
        patterns = [item for item in recorded[kind] if item[field] == earlier[0]]
        changed[kind] = [
            *(item for item in recorded[kind] if item[field] not in earlier),
            *({**item, field: broadcasts_queue(pod)} for pod in pods for item in patterns),
        ]
    return changed
