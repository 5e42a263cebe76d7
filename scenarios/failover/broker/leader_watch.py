"""Records the leader of a queue: polled by a thread during a drill, and read from the nodes' logs at the end.

While the leader is unreachable its cluster cannot answer the query; the logs have each election to the millisecond.
"""

from __future__ import annotations

import re
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field

from sim.checks import operations as ops
from sim.errors import SimError
from sim.history import Outcome
from sim.scenario import ScenarioContext
from sim.servers.protocols.messaging_protocol import BrokerCluster

_PERIOD_S = 0.25
_JOIN_TIMEOUT_S = 20.0
_DECLARED_S = 90.0
"""The maximum time since the queue was declared and its first leader elected."""
_READING_SHARE = 0.1


@dataclass(slots=True)
class LeaderWatch:
    """``leader`` is the last one seen, empty for none; ``seen_s`` is the time, by the context's clock."""

    stop: threading.Event = field(default_factory=threading.Event)
    leader: str = ""
    seen_s: float = 0.0


class _Elections:
    """The queue's elections in the nodes' logs, each recorded once. Only Raft-based queues have elections."""

    def __init__(self, context: ScenarioContext, broker: BrokerCluster, queue: str) -> None:
        self._context = context
        self._nodes = broker.nodes
        self._queue = queue
        self._line = re.compile(rf"queue '{re.escape(queue)}' in vhost .* -> leader in term: (\d+)")
        self._since_s = context.clock.now_s() - _DECLARED_S
        self._reported: set[int] = set()
        self._due_s = self._since_s

    def record_if_due(self) -> None:
        """Reads for a small share of the time at most: nodes that are starting need the cores."""
        began_s = self._context.clock.now_s()
        if began_s >= self._due_s:
            self.record_new()
            self._due_s = began_s + (self._context.clock.now_s() - began_s) / _READING_SHARE

    def record_new(self) -> None:
        """Record the new elections in order of time."""
        found: list[tuple[float, str, int]] = []
        for node in self._nodes:
            try:
                lines = self._context.control.log_lines_since(node, self._since_s)
            except SimError as error:
                self._context.record(ops.ELECTION, self._queue, Outcome.INDETERMINATE, actor=node, message=error.what)
                continue
            found += [(written_s, node, int(won[1])) for written_s, line in lines if (won := self._line.search(line))]
        for written_s, node, term in sorted(found):
            if term not in self._reported:
                self._reported.add(term)
                self._context.record_at(
                    written_s, ops.ELECTION, self._queue, Outcome.OK, actor=node, leader=node, term=term
                )


@contextmanager
def watching(context: ScenarioContext, broker: BrokerCluster, queue: str) -> Iterator[LeaderWatch]:
    """Poll the leader about four times a second while the block runs; record every election of the queue."""
    watch = LeaderWatch()
    elections = _Elections(context, broker, queue)
    thread = threading.Thread(
        target=_sample, args=(context, broker, queue, watch, elections), name=f"watch {queue}", daemon=True
    )
    thread.start()
    try:
        yield watch
    finally:
        watch.stop.set()
        thread.join(_JOIN_TIMEOUT_S)
    elections.record_new()


def _sample(
    context: ScenarioContext, broker: BrokerCluster, queue: str, watch: LeaderWatch, elections: _Elections
) -> None:
    leader_with_term = ""
    while not watch.stop.is_set():
        began_s = context.clock.now_s()
        try:
            leader = str((broker.queue(queue) or {}).get("leader", ""))
        except SimError as error:
            context.record(ops.LEADER, queue, Outcome.INDETERMINATE, actor="observer", message=error.what)
            elections.record_if_due()
        else:
            seen_s = context.clock.now_s()
            changed, watch.leader, watch.seen_s = leader != watch.leader, leader, seen_s
            if leader and changed:
                elections.record_new()  # first, so that the live view shows the election's own time
            term = _term(broker, queue) if leader and leader != leader_with_term else {}
            leader_with_term = leader if term else leader_with_term
            context.record_at(seen_s, ops.LEADER, queue, Outcome.OK, actor="observer", leader=leader, **term)
        context.clock.sleep_s(_PERIOD_S - (context.clock.now_s() - began_s))


def _term(broker: BrokerCluster, queue: str) -> dict[str, int]:
    """The Raft term, queried only when the leader changed.

    Empty for other queues, and possibly right after an election.
    """
    try:
        term = broker.term(queue)
    except SimError:
        return {}
    return {"term": term} if term else {}
