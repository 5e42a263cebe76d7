"""Tells a slow start from one that is stuck, so that a busy machine makes a wait longer and not a failure."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable

from sim.clock import Clock
from sim.errors import RigError

LONGEST_IN_PATIENCES = 10
"""What keeps changing and never ends still fails, after this many times the patience."""

# Times, process ids, counters and request ids: a retry loop repeats its line with only these changed.
_VARYING = re.compile(r"[0-9a-f]*\d[0-9a-f]*")


class Stall:
    """Stalled after ``patience_s`` without progress."""

    def __init__(self, began_s: float, patience_s: float) -> None:
        self._patience_s = patience_s
        self._ends_s = began_s + LONGEST_IN_PATIENCES * patience_s
        self._seen: set[str] | None = None
        self.advanced_s = began_s

    def see(self, lines: Iterable[str], now_s: float) -> None:
        """A line of a kind not seen before is progress. The first call only learns what is there."""
        kinds = {_VARYING.sub("", line) for line in lines}
        if self._seen is not None and not kinds <= self._seen:
            self.advanced_s = now_s
        self._seen = kinds | (self._seen or set())

    def stalled(self, now_s: float) -> bool:
        return now_s > min(self.advanced_s + self._patience_s, self._ends_s)


class LogStall(Stall):
    """Progress is read from a server's log, a few times in each period of patience and only once it is late."""

    _READS = 12

    def __init__(self, began_s: float, patience_s: float, read_log: Callable[[], str]) -> None:
        super().__init__(began_s, patience_s)
        self._read_log = read_log
        self._next_read_s = began_s + 2 * patience_s / self._READS

    def stalled(self, now_s: float) -> bool:
        if now_s >= self._next_read_s or super().stalled(now_s):
            self.see(self._read_log().splitlines(), now_s)
            self._next_read_s = now_s + self._patience_s / self._READS
        return super().stalled(now_s)


def wait_while_advancing(
    condition: Callable[[], str | None], what: str, clock: Clock, *, patience_s: float, poll_s: float = 0.1
) -> None:
    """Poll until ``condition`` returns None. Raises RigError when its text has told nothing new for ``patience_s``."""
    began_s = clock.now_s()
    stall = Stall(began_s, patience_s)
    while (evidence := condition()) is not None:
        now_s = clock.now_s()
        stall.see([evidence], now_s)
        if stall.stalled(now_s):
            raise RigError(
                f"{what}: timed out after {now_s - began_s:.0f} s.", evidence=evidence, next_step="sim status"
            )
        clock.sleep_s(poll_s)
