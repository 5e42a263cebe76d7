"""What a running RabbitMQ would lose, from what its management API says of the node and the queues."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from typing import Any
from urllib.parse import quote

from sim.errors import Unreachable
from sim.servers.discovered.persistence import Persistence, Risk, RunningPod
from sim.servers.rabbitmq.discovered.inspecting import lasting
from sim.servers.scratch import SCRATCH

QueueRow = Mapping[str, Any]


def read_persistence(get: Callable[[str], Any], pod: RunningPod) -> Persistence:
    """``get`` returns the JSON at a path. Raises Unreachable while statistics are missing, as just after a start."""
    node = get("/api/overview")["node"]
    directory = get(f"/api/nodes/{quote(node)}").get("db_dir")
    if directory is None:
        raise Unreachable("RabbitMQ's management API has no statistics of the node.")
    queues = [queue for queue in get("/api/queues") if not queue["name"].startswith(SCRATCH)]
    transient = _risk_of_transient_messages(queues) or _risk_of_transient_queues(queues)
    return Persistence(
        directories=(directory,),
        settings=f"the node name {node}, the data directory {directory}",
        in_crash=transient,
        with_pod=_risk_of_node_name(node, pod) or transient,
    )


def _risk_of_node_name(node: str, pod: RunningPod) -> Risk | None:
    host = node.partition("@")[2]
    has_the_pods_address = host == pod.address or host.startswith(f"{pod.address.replace('.', '-')}.")
    has_the_pods_name = host.partition(".")[0] == pod.hostname
    if has_the_pods_address or (has_the_pods_name and not pod.keeps_hostname):
        why = "RabbitMQ keeps its data under the node's name, and a new pod has another"
        return Risk(why, "Make it a StatefulSet, or set its hostname, and name the node after that hostname.")
    return None


def _risk_of_transient_messages(queues: Sequence[QueueRow]) -> Risk | None:
    """An exclusive queue does not count: it ends with any connection of its client."""
    for queue in queues:
        if not queue.get("exclusive") and _has_transient_messages(queue):
            fix = "Declare it as durable, and publish its messages as persistent."
            return Risk(f"the queue {queue['name']} holds transient messages", fix, is_by_design=True)
    return None


def _has_transient_messages(queue: QueueRow) -> bool:
    if queue.get("type", "classic") != "classic":  # quorum queues and streams store every message
        return False
    if "messages" not in queue:
        raise Unreachable(f"RabbitMQ's management API has no statistics of the queue {queue['name']}.")
    if not queue["messages"]:
        return False
    return not queue["durable"] or bool(queue["messages"] > queue["messages_persistent"])


def _risk_of_transient_queues(queues: Sequence[QueueRow]) -> Risk | None:
    for row in queues:
        for queue in lasting(row):
            if not queue.is_durable:
                return Risk(f"a restart deletes the transient queue {queue.label}, with its bindings")
    return None
