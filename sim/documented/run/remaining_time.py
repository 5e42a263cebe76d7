"""Estimates the time that a run still takes: the expected durations of what is left, times the run's pace so far."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, field

from sim.documented.run.batches import Batch
from sim.documented.run.durations import START_S, cost_s
from sim.documented.run.sizing import parallel_duration_s
from sim.scenario import Scenario

_PRIOR_S = 60.0
"""The pace starts as if this much had run as expected, so that one slow short scenario does not multiply it."""


@dataclass(slots=True)
class RemainingTime:
    batches: Sequence[Batch]
    _began_s: dict[str, float] = field(default_factory=dict)
    _ended: set[str] = field(default_factory=set)
    _spent_s: dict[int, float] = field(default_factory=dict)
    """For each batch, since its first scenario began: an image build before it says nothing about the pace."""
    _done_s: dict[int, float] = field(default_factory=dict)
    """For each batch, what the work that is done was expected to take."""

    def begin(self, name: str, now_s: float) -> None:
        self._began_s[name] = now_s

    def end(self, name: str, now_s: float) -> float:
        """Returns the seconds that remain after this scenario."""
        self._ended.add(name)
        number = next(n for n, batch in enumerate(self.batches) if any(one.name == name for one in batch.scenarios))
        batch = self.batches[number]
        left_s = self._left_s(batch, now_s)
        self._spent_s[number] = now_s - min(self._began_s.get(one.name, now_s) for one in batch.scenarios)
        self._done_s[number] = _duration_s(batch, _costs_s(batch)) - left_s
        for later in self.batches[number + 1 :]:
            left_s += max(START_S[one.cluster] for one in later.scenarios) + _duration_s(later, _costs_s(later))
        return left_s * self._pace()

    def _pace(self) -> float:
        return (_PRIOR_S + sum(self._spent_s.values())) / (_PRIOR_S + sum(self._done_s.values()))

    def _left_s(self, batch: Batch, now_s: float) -> float:
        costs_s, pace = _costs_s(batch) | dict.fromkeys(self._ended, 0.0), self._pace()
        # What runs on another stack is partly done. Not so in a concurrent step, which is announced as a whole.
        for name in (step[0].name for step in batch.steps if len(step) == 1):
            costs_s[name] = max(0.0, costs_s[name] - (now_s - self._began_s.get(name, now_s)) / pace)
        return _duration_s(batch, costs_s)


def _costs_s(batch: Batch) -> dict[str, float]:
    return {one.name: cost_s(one, concurrent=len(step) > 1) for step in batch.steps for one in step}


def _duration_s(batch: Batch, costs_s: dict[str, float]) -> float:
    def takes_s(scenario: Scenario) -> float:
        return costs_s[scenario.name]

    together = [one for one in batch.scenarios if not one.exclusive]
    alone_s = sum(takes_s(one) for one in batch.scenarios if one.exclusive)
    return parallel_duration_s(together, [stack.group for stack in batch.stacks[:-1]], takes_s) + alone_s
