"""Makes all nodes write to disk what they buffer about their queues, before their data directories are copied."""

from __future__ import annotations

from collections.abc import Sequence

from sim.errors import RigError
from sim.servers.endpoint import Exec

_FLUSH = (
    "Flush = fun() -> catch mnesia:sync_log(), [dets:sync(Table) || Table <- dets:all()], flushed end,"
    " length([ok || flushed <- element(1, rpc:multicall(erlang, apply, [Flush, []], 20000))])."
)
"""Returns how many nodes have flushed. Mnesia does not run where Khepri holds the metadata."""


def flush_metadata(nodes: Sequence[str], execute: Exec) -> None:
    """Raises RigError unless every node has done so.

    RabbitMQ confirms a declaration before Mnesia's log and Ra's list of members are written. In a copy without them, a
    new queue is missing or never elects a leader.
    """
    code, said = execute(nodes[0], ("rabbitmqctl", "eval", _FLUSH), {})
    if code != 0 or said.strip() != str(len(nodes)):
        raise RigError(
            f"Not all {len(nodes)} broker nodes wrote their queues to disk.",
            evidence=f"rabbitmqctl eval on {nodes[0]} answered: {said.strip()[-300:]}",
            next_step="sim status",
        )
