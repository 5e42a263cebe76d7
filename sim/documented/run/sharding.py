"""Splits the scenarios of a run into shards of about the same duration, one for each machine.

Every machine computes the split by itself, so it follows only from the topology and the packaged durations:
never from a machine's own runs, its cores, or what it can do.
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Iterator, Sequence
from typing import NamedTuple

from sim.documented.record import Shard
from sim.documented.run.durations import START_S, cost_s
from sim.documented.run.placement import promised
from sim.scenario import Scenario
from sim.topology.model import Topology

_MS_PER_S = 1000
"""The split adds whole milliseconds, because sums of floats differ between versions of Python."""


class _Batch(NamedTuple):
    """Scenarios that agree in this run on the same stack."""

    cluster: str
    other_environment: bool
    own_stack: bool


class _Work(NamedTuple):
    name: str
    batch: _Batch
    duration_ms: int


def split(scenarios: Sequence[Scenario], count: int, topology: Topology, environment: str) -> tuple[Shard, ...]:
    """Each scenario is in exactly one shard. A shard is empty only if there are fewer scenarios than shards.

    A shard pays for the start of each batch that it has a scenario of. So the batches are laid end to end and cut,
    which shares few of them, and single scenarios then move only where that shortens the longest shard.
    """
    work = [
        _Work(one.name, _Batch(one.cluster, not promised(one, topology, environment), one.own_stack), _weight_ms(one))
        for one in scenarios
    ]
    in_line = sorted(work, key=lambda one: one.batch)
    limit_ms = bisect_left(range(_duration_ms(in_line)), True, key=lambda ms: _fits(in_line, ms, count))  # noqa: FBT003
    parts = _cut(in_line, limit_ms)
    parts += [[] for _ in range(count - len(parts))]
    while _fill_an_empty_part(parts) or _relieve_the_longest(parts):
        pass
    return tuple(
        Shard(number, tuple(one.name for one in work if one in members))
        for number, members in enumerate(map(set, parts), start=1)
    )


def _weight_ms(scenario: Scenario) -> int:
    return round(_MS_PER_S * cost_s(scenario, concurrent=bool(scenario.lane)))


def _duration_ms(part: Sequence[_Work]) -> int:
    starts_ms = _MS_PER_S * sum(START_S[batch.cluster] for batch in {one.batch for one in part})
    return starts_ms + sum(one.duration_ms for one in part)


def _fits(work: Sequence[_Work], limit_ms: int, count: int) -> bool:
    parts = _cut(work, limit_ms)
    return len(parts) <= count and all(_duration_ms(part) <= limit_ms for part in parts)


def _cut(work: Sequence[_Work], limit_ms: int) -> list[list[_Work]]:
    parts: list[list[_Work]] = [[]]
    for one in work:
        if parts[-1] and _duration_ms([*parts[-1], one]) > limit_ms:
            parts.append([])
        parts[-1].append(one)
    return parts


def _fill_an_empty_part(parts: Sequence[list[_Work]]) -> bool:
    """Its machine would stand idle."""
    giving = max((part for part in parts if len(part) > 1), key=_duration_ms, default=None)
    empty = next((part for part in parts if not part), None)
    if giving is None or empty is None:
        return False
    half_ms = sum(one.duration_ms for one in giving) / 2
    while not empty or (len(giving) > 1 and sum(one.duration_ms for one in (*empty, giving[-1])) <= half_ms):
        empty.append(giving.pop())
    return True


def _relieve_the_longest(parts: Sequence[list[_Work]]) -> bool:
    """Makes the move after which the two shards end first, if that is sooner than now."""
    longest = max(parts, key=_duration_ms)
    ends_ms, position, target = min(_moves(longest, parts), default=(_duration_ms(longest), 0, 0))
    if ends_ms >= _duration_ms(longest):
        return False
    parts[target].append(longest.pop(position))
    return True


def _moves(giving: list[_Work], parts: Sequence[list[_Work]]) -> Iterator[tuple[int, int, int]]:
    """When the later of the two shards would end, the scenario's position, and the shard that takes it."""
    # Of scenarios that weigh the same, the last stands for all.
    for position in {(one.batch, one.duration_ms): position for position, one in enumerate(giving)}.values():
        rest_ms = _duration_ms([*giving[:position], *giving[position + 1 :]])
        for target, part in enumerate(parts):
            if part is not giving:
                yield max(rest_ms, _duration_ms([*part, giving[position]])), position, target
