"""The turns that are still to run, which the tracks of all copies take."""

from __future__ import annotations

import math
import threading
from collections import Counter
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, field

from sim.support.object_id import ObjectId
from sim.verify.drills.drill import Drill, DrillTarget
from sim.verify.drills.learned import Learned
from sim.verify.events.copies import FIRST_COPY
from sim.verify.events.event import TrackId


@dataclass(frozen=True, slots=True, eq=False)
class ScheduledTurn:
    """One drill on some of its targets. Each drill group numbers its own turns."""

    drill: Drill
    targets: Sequence[DrillTarget]
    drill_group: int
    number: int
    is_spare: bool = False
    """It runs only in the time that all others leave."""

    def may_run_in(self, track: TrackId) -> bool:
        """A drain is planned by where the first copy's pods are."""
        targets_a_node = any(target.node for target in self.targets)
        return track.drill_group == self.drill_group and (track.copy == FIRST_COPY or not targets_a_node)


def longest_group_s(turns: Iterable[ScheduledTurn]) -> float:
    """Estimates how long one copy would need for them."""
    durations_s: Counter[int] = Counter()
    for turn in turns:
        durations_s[turn.drill_group] += turn.drill.usual_turn_s
    return max(durations_s.values(), default=0)


@dataclass(slots=True)
class Losses:
    """The workloads that have stayed down, and the servers that have lost their data."""

    dropped_out: set[ObjectId] = field(default_factory=set)
    lost_with_its_pod: set[str] = field(default_factory=set)


@dataclass(slots=True)
class Schedule:
    """Safe to share between threads. It also has what one copy has found out, and no other need wait for again."""

    has_copies: bool = False
    may_get_copies: bool = False
    further_copies: set[int] = field(default_factory=set)
    """Those that take CPU time: from before their start until they have stopped."""
    losses: dict[ScheduledTurn, Losses] = field(default_factory=dict)
    do_not_reconnect: set[ObjectId] = field(default_factory=set)
    turns: list[ScheduledTurn] = field(default_factory=list)
    """All but those that had no target left."""
    done: list[ScheduledTurn] = field(default_factory=list)
    learned: Learned = field(default_factory=Learned)
    time_left_s: Callable[[], float] = lambda: math.inf
    _taken: set[ScheduledTurn] = field(default_factory=set)
    _numbers: dict[ScheduledTurn, int] = field(default_factory=dict)
    _lock: threading.Lock = field(default_factory=threading.Lock)

    def add(self, turns: Iterable[ScheduledTurn]) -> None:
        with self._lock:
            self.turns += turns

    def waiting(self) -> list[ScheduledTurn]:
        """Those that there is still time for."""
        with self._lock:
            return self._waiting()

    def _waiting(self) -> list[ScheduledTurn]:
        """The first turn runs in any case: a run without a drill would show nothing."""
        left_s = self.time_left_s() if self._taken.intersection(self.turns) else math.inf
        return [turn for turn in self.turns if turn not in self._taken and turn.drill.usual_turn_s <= left_s]

    def left_for_time(self) -> list[ScheduledTurn]:
        with self._lock:
            return [turn for turn in self.turns if turn not in self._taken and not turn.is_spare]

    def take(self, track: TrackId, *, has_a_gap: bool = False) -> ScheduledTurn | None:
        """Returns the next turn. A track that ``has_a_gap`` gets one that leaves its targets as they were.

        So does a further copy while pods restart elsewhere. A time budget has its own order.
        """
        with self._lock:
            candidates = [turn for turn in self._waiting() if turn.may_run_in(track)]
            running = self._taken.intersection(self.turns).difference(self.done)
            others_restart = track.copy != FIRST_COPY and any(turn.drill.restarts_targets for turn in running)
            if (has_a_gap or others_restart) and math.isinf(self.time_left_s()):
                candidates.sort(key=lambda turn: not turn.drill.fills_gaps)
            self._taken.update(candidates[:1])
            return next(iter(candidates), None)

    def number_of(self, turn: ScheduledTurn) -> int:
        """Counts the turns as they begin, on whichever copy."""
        with self._lock:
            return self._numbers.setdefault(turn, len(self._numbers) + 1)

    def losses_before(self, turn: ScheduledTurn) -> Losses:
        """Returns those of the plan's earlier turns, so that a turn has the same targets as on a single copy."""
        earlier = Losses()
        for other, losses in self.losses.copy().items():
            if other.number < turn.number:
                earlier.dropped_out |= losses.dropped_out
                earlier.lost_with_its_pod |= losses.lost_with_its_pod
        return earlier

    def give_back(self, turn: ScheduledTurn) -> None:
        with self._lock:
            self._taken.discard(turn)

    def skip(self, turn: ScheduledTurn) -> None:
        with self._lock:
            self.turns.remove(turn)
