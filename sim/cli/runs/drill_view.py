"""Live view of a drill: faults, the current leader, results of operations, and the current outage."""

from __future__ import annotations

import threading
import time
from collections import deque
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, field

from rich.console import Console
from rich.live import Live
from rich.text import Text

from sim.checks import leadership
from sim.checks.operations import CONSUME, EVICTION, FAULT, REQUESTED, ROLLED, ROUND_SUMMARY
from sim.history import Observation, Outcome
from sim.report.printable import shortened
from sim.report.runbook_sections import braced, since_start_s

_OPERATIONS = frozenset({*REQUESTED, CONSUME})
"""Operations of the platform's users; everything else in a history is about the drill itself."""

_WINDOW_S = 2.0
_GAP_S = 0.5
_MOST_EVENTS = 12
_MARKS = {Outcome.OK: "✓", Outcome.INDETERMINATE: "?", Outcome.FAILED: "✗"}


@dataclass(slots=True)
class DrillState:
    """The state shown to the user. Times are the run's, in seconds; ``now_s`` is that of the last observation."""

    now_s: float = 0.0
    began_s: float | None = None
    faults: dict[str, float] = field(default_factory=dict)
    leader: str = ""
    term: int = 0
    recent: deque[tuple[float, Outcome]] = field(default_factory=deque)
    counts: dict[Outcome, int] = field(default_factory=lambda: dict.fromkeys(Outcome, 0))
    last_ok_s: float | None = None
    longest_gap_s: float = 0.0
    in_gap: bool = False
    events: deque[tuple[float, str]] = field(default_factory=lambda: deque(maxlen=_MOST_EVENTS))

    def see(self, o: Observation) -> list[tuple[float, str]]:
        """Processes one observation. Returns the events to print, each with the time at which it happened.

        That can be long before it is known, as with an election that is read from a log. The runbook has the same.
        """
        self.began_s = o.t_s if self.began_s is None else self.began_s
        self.now_s = max(self.now_s, o.t_s)
        lines: list[str] = []
        if o.op == FAULT:
            lines += self._fault(o)
        elif o.op in leadership.OPS and o.outcome is Outcome.OK and o.detail.get("leader"):
            lines += self._lead(str(o.detail["leader"]), int(o.detail.get("term") or 0))
        elif o.op in _OPERATIONS:
            lines += self._operation(o)
        elif o.op == ROLLED:
            lines.append(f"{o.target} was restarted in {float(o.detail.get('down_s', 0.0)):.1f} s")
        elif o.op == ROUND_SUMMARY:
            lines.append(f"ROUND {o.detail['number']}  {o.detail['verdict']}: {o.detail['reason']}")
        elif o.op == EVICTION:
            lines.append(f"{o.target} evicted" if o.outcome is Outcome.OK else f"{o.target} eviction blocked")
        timed = [(o.t_s, line) for line in lines]
        if o.op not in _OPERATIONS:  # operations are recorded late and in bursts, others evenly
            timed += self._outage_start()
        events = [(since_start_s(t_s, self.began_s), line) for t_s, line in timed]
        self.events.extend(events)
        return events

    def _lead(self, leader: str, term: int) -> list[str]:
        """Ignores a node that still reports the former leader, without a term, just after a partition."""
        is_newer = term > self.term if term else not self.term
        self.term = max(self.term, term)
        if not is_newer or leader == self.leader:
            return []
        former, self.leader = self.leader, leader
        return [f"{leader} leads" + (f", previous leader {former}" if former else "")]

    def _fault(self, o: Observation) -> list[str]:
        name = f"{o.detail.get('name', 'fault')} of {braced(o.target)}"
        evidence = str(o.detail.get("evidence", ""))
        if o.detail.get("phase") == "inject":
            if o.outcome is not Outcome.OK:
                return [f"NO EFFECT: {name}: {evidence}"]
            self.faults[name] = o.t_s
            return [f"FAULT ON   {name}: {evidence}"]
        lasted_s = o.t_s - self.faults.pop(name, o.t_s)
        word = "FAULT OFF " if o.outcome is Outcome.OK else "NOT HEALED"
        return [f"{word} {name} after {lasted_s:.1f} s: {evidence}"]

    def _operation(self, o: Observation) -> list[str]:
        self.counts[o.outcome] += 1
        self.recent.append((o.t_s, o.outcome))
        while self.recent and self.recent[0][0] < self.now_s - _WINDOW_S:
            self.recent.popleft()
        if o.op == CONSUME or o.outcome is not Outcome.OK:
            return []
        gap_s = o.t_s - self.last_ok_s if self.last_ok_s is not None else 0.0
        self.last_ok_s = max(o.t_s, self.last_ok_s or 0.0)
        self.longest_gap_s = max(self.longest_gap_s, gap_s)
        if self.in_gap:
            self.in_gap = False
            return [f"RECOVERED after {gap_s:.2f} s"]
        return []

    def _outage_start(self) -> list[tuple[float, str]]:
        if self.last_ok_s is not None and not self.in_gap and self.now_s - self.last_ok_s > _GAP_S and self.faults:
            self.in_gap = True
            return [(self.last_ok_s, f"UNAVAILABLE for {self.now_s - self.last_ok_s:.2f} s so far")]
        return []

    @property
    def gap_s(self) -> float:
        """The time since the last success."""
        return 0.0 if self.last_ok_s is None else max(0.0, self.now_s - self.last_ok_s)

    def rate_per_s(self, outcome: Outcome) -> float:
        return sum(found is outcome for _, found in self.recent) / _WINDOW_S


class PlainView:
    """Prints one line per event, for logs."""

    def __init__(self, say: Callable[[str], None]) -> None:
        self.state = DrillState()
        self._say = say
        self._lock = threading.Lock()

    def see(self, o: Observation) -> None:
        with self._lock:
            events = self.state.see(o)
        with suppress(OSError):  # a closed output pipe must not end the drill
            for at_s, line in events:
                self._say(f"{at_s:7.1f} s  {line}")

    def close(self) -> None:
        """Does nothing: there is no live display to stop."""


class LiveView:
    """Redraws the state on a terminal, with the latest events below it.

    ``before_drawing`` is called at the first observation, to clear what was shown until then.
    """

    def __init__(self, target: Console, before_drawing: Callable[[], None] = lambda: None) -> None:
        self._before_drawing = before_drawing
        self.state = DrillState()
        self._target = target
        self._lock = threading.Lock()
        self._live: Live | None = None
        self._last_seen_s = time.monotonic()

    def see(self, o: Observation) -> None:
        with self._lock:
            self.state.see(o)
            self._last_seen_s = time.monotonic()
            if self._live is not None:
                return
            self._live = live = Live(self, console=self._target, refresh_per_second=8, transient=False)
        self._before_drawing()
        live.start()

    def close(self) -> None:
        """Leaves the last state on the screen, so that later output appears below it."""
        if self._live is not None:
            self._live.stop()

    def __rich__(self) -> Text:
        with self._lock:
            return self._drawn(self.state, time.monotonic() - self._last_seen_s)

    def _drawn(self, state: DrillState, since_s: float) -> Text:
        """The state ``since_s`` after the last observation: without new observations time and outages continue."""
        width = max(40, self._target.width)
        text = Text(no_wrap=True, overflow="ellipsis")
        elapsed_s = state.now_s - (state.began_s or 0.0)
        if state.faults:
            for name, from_s in state.faults.items():
                text.append(shortened(f"● {name}", width - 10), "bold red").append(
                    f" {state.now_s + since_s - from_s:5.1f} s\n", "red"
                )
        else:
            text.append("○ no active fault", "green").append(f"  {elapsed_s:5.1f} s\n", "dim")
        if state.leader:  # only the drills of RabbitMQ watch one
            text.append("leader  ").append(state.leader, "bold").append("\n")
        for outcome, style in ((Outcome.OK, "green"), (Outcome.INDETERMINATE, "yellow"), (Outcome.FAILED, "red")):
            rate = state.rate_per_s(outcome)
            text.append(f"{_MARKS[outcome]} {outcome.value:<7}", style).append(f"{rate:7.1f}/s  ")
            text.append("█" * min(width - 40, round(rate / 5)), style).append(f"  {state.counts[outcome]}\n", "dim")
        gap = f"{state.gap_s + since_s:6.2f} s without success, longest {state.longest_gap_s:.2f} s\n"
        text.append("gap     ").append(gap, "bold red" if state.in_gap else "dim")
        for at_s, line in sorted(state.events, key=lambda event: event[0]):
            text.append(f"{at_s:7.1f} s  ", "dim").append(f"{shortened(line, width - 12)}\n")
        return text
