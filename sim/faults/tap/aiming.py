"""In a sender's pod: lists what it sends to its servers, and holds one request of a write, or the answer to that."""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import asdict, dataclass
from typing import Any

from sim.engine.on_host import closing
from sim.faults.tap.segments import Segment

SIZE_TOLERANCE_BYTES = 3
"""A row's key may have gained a digit."""
_COMMIT = re.compile(rb"(?i)\bcommit(?:Transaction)?\b")
_MAX_LISTED = 10_000


@dataclass(frozen=True, slots=True, kw_only=True)
class Sent:
    """A segment with data. ``commits``: it ends a transaction that has had the write's id."""

    server: str
    local_port: int
    size_bytes: int
    has_id: bool = False
    commits: bool = False

    @property
    def is_marked(self) -> bool:
        return self.has_id or self.commits


@dataclass(frozen=True, slots=True, kw_only=True)
class Aim:
    """The marked segment to that server with this ``number``, from 1. Without one, the first of this size."""

    server: str
    number: int = 0
    size_bytes: int = 0
    holds_answer: bool = False


class Aiming:
    """``peers``: the servers' names by their addresses. Without an ``aim`` it only lists."""

    def __init__(self, peers: Mapping[str, str], write_id: str, aim: Mapping[str, Any] | None = None) -> None:
        self._peers = peers
        self._id = write_id.encode()
        self._aim = Aim(**aim) if aim else None
        self._sent: list[Sent] = []
        self._seen: set[tuple[str, int, int]] = set()
        self._tails: dict[int, bytes] = {}
        self._in_transaction: set[int] = set()
        self._marked = 0
        self._held_ports: set[int] = set()
        self._is_holding = False

    def delay_s(self, segment: Segment) -> float | None:
        is_outgoing = segment.destination in self._peers
        port = segment.source_port if is_outgoing else segment.destination_port
        if is_outgoing and segment.payload and segment.identity not in self._seen:
            self._seen.add(segment.identity)
            self._note(self._describe(segment))
        is_held_direction = self._aim is not None and is_outgoing != self._aim.holds_answer
        if is_held_direction and port in self._held_ports and segment.payload and not segment.resets:
            self._is_holding = True
            return None
        return 0.0

    def _describe(self, segment: Segment) -> Sent:
        port = segment.source_port
        stream = self._tails.get(port, b"") + segment.payload
        self._tails[port] = stream[1 - len(self._id) :]  # an id may be divided between two segments
        has_id = self._id in stream
        commits = not has_id and port in self._in_transaction and bool(_COMMIT.search(segment.payload))
        if has_id:
            self._in_transaction.add(port)
        elif commits:
            self._in_transaction.remove(port)
        server = self._peers[segment.destination]
        return Sent(server=server, local_port=port, size_bytes=len(segment.payload), has_id=has_id, commits=commits)

    def _note(self, sent: Sent) -> None:
        aim = self._aim
        if aim is None:
            if len(self._sent) < _MAX_LISTED:
                self._sent.append(sent)
        elif sent.server == aim.server:
            self._marked += sent.is_marked
            if aim.number:  # a later one is the sender's retry
                is_aimed_at = sent.is_marked and self._marked >= aim.number
            else:
                is_aimed_at = abs(sent.size_bytes - aim.size_bytes) <= SIZE_TOLERANCE_BYTES
            if is_aimed_at:
                self._held_ports.add(sent.local_port)

    def answer(self, question: dict[str, Any]) -> dict[str, Any]:
        """Returns what was sent since the last question. With ``reset``, it first ends the held connections."""
        is_reset = question.get("reset", False) and self._reset()
        sent, self._sent = self._sent, []
        return {"sent": list(map(asdict, sent)), "is_holding": self._is_holding, "is_reset": is_reset}

    def end(self) -> None:
        self._reset()

    def _reset(self) -> bool:
        """The kernel would go on sending for a process that has died, which a lost node does not."""
        ports = " or ".join(f"sport = :{port}" for port in sorted(self._held_ports))
        return not ports or closing.reset(f"( {ports} )")
