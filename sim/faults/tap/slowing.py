"""In a server's pod: counts its clients' calls, and delays its answers."""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Mapping
from typing import Any

from sim.faults.tap.segments import Segment


class Slowing:
    """``peers``: the clients' names by their addresses. Handshakes and acknowledgements pass, as a slow server's do."""

    def __init__(self, peers: Mapping[str, str], ports: Collection[int]) -> None:
        self._peers = peers
        self._ports = ports
        self._delay_s = 0.0
        self._counted: set[tuple[str, int, int]] = set()
        self._connections: Counter[str] = Counter()
        self._segments: Counter[str] = Counter()

    def delay_s(self, segment: Segment) -> float:
        if segment.source not in self._peers:
            is_an_answer = segment.source_port in self._ports and (segment.payload or segment.closes)
            return self._delay_s if is_an_answer else 0.0
        is_a_call = segment.destination_port in self._ports and (segment.payload or segment.opens)
        if is_a_call and segment.identity not in self._counted:
            self._counted.add(segment.identity)
            counter = self._connections if segment.opens else self._segments
            counter[self._peers[segment.source]] += 1
        return 0.0

    def answer(self, question: dict[str, Any]) -> dict[str, Any]:
        """Sets the delay, and returns by client what has arrived since the last question."""
        self._delay_s = question["delay_s"]
        counts = {"connections": self._connections, "segments": self._segments}
        self._connections, self._segments = Counter(), Counter()
        return counts

    def end(self) -> None:
        pass
