"""Compares two single runs by the noise within each, second by second. The noise between runs is larger."""

from __future__ import annotations

import random
from collections.abc import Sequence

from sim.checks.operations import PUBLISH
from sim.checks.statistics.load_history import MEASURED, loads
from sim.checks.statistics.percentiles import percentile
from sim.checks.statistics.ratios import Ratio, block_ratio
from sim.documented.checks.judging import grouped
from sim.documented.comparison.runs import Repeat
from sim.history import Outcome, last_attempt, only

_SHARES = {"p50_ms": 0.5, "p95_ms": 0.95, "p99_ms": 0.99}


def ratio_within(before: Repeat, after: Repeat, scenario: str, metric: str, rng: random.Random) -> Ratio | None:
    """The ratio of a latency percentile, from both histories; None for other figures or without data."""
    share = _SHARES.get(metric)
    if share is None:
        return None

    def statistic(ordered: Sequence[float]) -> float:
        return percentile(ordered, share)

    blocks = [_latencies_by_second(repeat, scenario) for repeat in (before, after)]
    try:
        return block_ratio(blocks[0], blocks[1], statistic, rng)
    except ValueError:  # too little data to estimate the noise
        return None


def _latencies_by_second(repeat: Repeat, scenario: str) -> list[list[float]]:
    if not repeat.history.is_file():
        return []
    observations = last_attempt(grouped(repeat.history, [scenario])[scenario])
    if measured := loads(observations).get(MEASURED):
        return [second.latencies.ordered_s() for second in measured.seconds if second.latencies.count]
    blocks: dict[int, list[float]] = {}
    for o in only(observations, PUBLISH):  # the broker's messages, in reports up to 0.7
        due_s = o.detail.get("intended_s")
        if o.outcome is Outcome.OK and isinstance(due_s, int | float):
            blocks.setdefault(int(due_s), []).append(o.t_s - due_s)
    return list(blocks.values())
