"""Reads the Raft state of quorum queues from RabbitMQ 3.12 to 4.3, whose formats differ.

- Members: ``GET /api/queues/quorum/<vhost>/<queue>/status`` from 3.13.7 on, else ``rabbitmq-queues quorum_status``.
- A member's last entry: ``Log Index`` in 3.12, ``Last Log Index`` later.
- One node's metrics: ``raft_term_total`` and ``raft_log_commit_index``; from 4.2 on ``raft_term``…

The format is recognised by the fields present, not by the version.
"""

from __future__ import annotations

import json
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from typing import Any

from sim.errors import Unreachable
from sim.servers.exposition import samples
from sim.servers.protocols.messaging_protocol import RaftLog

_PREFIX = "rabbitmq_detailed_raft_"
_TERM = ("term", "term_total")
_COMMITTED = ("commit_index", "log_commit_index")
_LAST_ENTRY = ("Last Log Index", "Log Index")


@dataclass(frozen=True, slots=True)
class RaftMember:
    """``node`` is the Erlang node name. A member whose node is down has neither ``term`` nor ``last_entry``."""

    node: str
    term: int | None
    last_entry: int | None


def read_members(items: Iterable[Mapping[str, Any]]) -> tuple[RaftMember, ...]:
    return tuple(
        RaftMember(str(item["Node Name"]), _number(item, ("Term",)), _number(item, _LAST_ENTRY)) for item in items
    )


def read_quorum_status(output: str) -> tuple[RaftMember, ...]:
    """Parses ``rabbitmq-queues quorum_status --formatter json``. Raises Unreachable when it lists no members."""
    try:
        return read_members(json.loads(output[output.index("[") : output.rindex("]") + 1]))
    except (ValueError, KeyError, TypeError) as error:
        raise Unreachable("rabbitmq-queues quorum_status named no members.", evidence=output[-300:]) from error


def read_raft_log(metrics: str, queue: str) -> RaftLog | None:
    """Parses ``/metrics/detailed?family=ra_metrics``; None when the queue is not in it."""
    found = {
        sample.name.removeprefix(_PREFIX): int(sample.value)
        for sample in samples(metrics, _PREFIX)
        if sample.labels.get("queue") == queue
    }
    term, committed = _number(found, _TERM), _number(found, _COMMITTED)
    return None if term is None or committed is None else RaftLog(term, committed)


def _number(found: Mapping[str, Any], names: Iterable[str]) -> int | None:
    """The first of these fields that holds a number; RabbitMQ writes ``""`` or ``undefined`` when there is none."""
    return next((int(found[name]) for name in names if str(found.get(name, "")).isdigit()), None)
