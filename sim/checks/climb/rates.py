"""Whether a rate has held, and which one to try next."""

from __future__ import annotations

import math
from collections.abc import Sequence

from sim.checks.climb.stage import Stage
from sim.checks.recovery import GOOD_WITHIN_S
from sim.support.settings.objectives import Objective

_MAX_ERROR_SHARE = 0.01
_MAX_SLOWDOWN = 0.1
"""Seconds of delay for each second of load. A rate that is a tenth too high gives that."""
_JITTER_SHARE = 0.5
_PRECISION = 1.2
_SAFE_SHARE = 0.9
_MAX_REFINEMENTS = 3
MIN_RATE_PER_S = 0.1
MIN_ANSWERS = 100
"""With fewer, no objective is met."""


def has_errors(stage: Stage, allowed_share: float = _MAX_ERROR_SHARE) -> bool:
    return not stage.acknowledged or stage.failed > allowed_share * (stage.acknowledged + stage.failed)


def has_killed(stage: Stage) -> bool:
    return any(use.has_ended or use.oom_kills for use in stage.containers)


def is_behind(stage: Stage) -> bool:
    """Whether acknowledged writes have piled up on their way."""
    return stage.queue_delay_s > _MAX_SLOWDOWN * stage.duration_s


def is_slowing(stage: Stage) -> bool:
    """Whether requests have piled up. In so short a time, that shows long before they are slow."""
    allowed_s = _MAX_SLOWDOWN * max(1.0, stage.duration_s - 0.5) + _JITTER_SHARE * stage.usual_median_s
    has_stalled = stage.p99_s > GOOD_WITHIN_S + 2 * stage.usual_median_s
    return has_stalled or stage.last_median_s - stage.usual_median_s > allowed_s


def has_held(stage: Stage) -> bool:
    return not (has_errors(stage) or has_killed(stage) or is_behind(stage) or is_slowing(stage))


def meets(stage: Stage, objective: Objective) -> bool:
    is_in_time = stage.p99_s * 1000 <= objective.p99_ms and not is_behind(stage)
    return is_in_time and not has_errors(stage, objective.error_share)


def highest_held(stages: Sequence[Stage]) -> Stage | None:
    return max(filter(has_held, stages), key=lambda stage: stage.rate_per_s, default=None)


def held_rate_per_s(stages: Sequence[Stage]) -> float:
    return held.rate_per_s if (held := highest_held(stages)) else 0.0


def usual_error_share(stages: Sequence[Stage]) -> float:
    """Of all requests at the rates that held."""
    held = list(filter(has_held, stages))
    failed = sum(stage.failed for stage in held)
    return failed / (failed + sum(stage.acknowledged for stage in held)) if held else 0.0


def overloads(stages: Sequence[Stage]) -> list[Stage]:
    """Returns those above the highest rate that held, the lowest first."""
    held_per_s = held_rate_per_s(stages)
    return sorted((stage for stage in stages if stage.rate_per_s > held_per_s), key=lambda stage: stage.rate_per_s)


def next_rate_per_s(stages: Sequence[Stage], max_rate_per_s: float) -> float | None:
    """Doubles the rate until one does not hold, and then narrows the gap. None once it is narrow enough."""
    held_per_s = held_rate_per_s(stages)
    too_high = overloads(stages)
    if not too_high:
        return min(2 * held_per_s, max_rate_per_s) if held_per_s < max_rate_per_s else None
    lowest = too_high[0]
    refinements = len(stages) - 1 - min(map(stages.index, too_high))
    if refinements >= _MAX_REFINEMENTS or lowest.rate_per_s <= max(_PRECISION * held_per_s, MIN_RATE_PER_S):
        return None
    if not held_per_s:
        return max(MIN_RATE_PER_S, lowest.rate_per_s / 2)
    # What only queues its requests works at its capacity meanwhile.
    if not has_errors(lowest) and lowest.carried_per_s >= _SAFE_SHARE * held_per_s:
        is_near = lowest.carried_per_s <= _PRECISION * held_per_s
        return None if is_near else _SAFE_SHARE * min(lowest.carried_per_s, lowest.rate_per_s)
    return math.sqrt(held_per_s * lowest.rate_per_s)


def rounded(number: float) -> str:
    return f"{number:.0f}" if number >= 10 else f"{number:.2g}"
