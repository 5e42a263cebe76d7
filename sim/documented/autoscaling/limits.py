"""Limits for one scaling step: minimum and maximum, the fixed limit without a ``behavior``, or its policies."""

from __future__ import annotations

import math
from collections.abc import Sequence
from dataclasses import dataclass, field

from sim.documented.autoscaling.model import Behaviour, Rules, Select, Spec

OLD_FACTOR = 2
OLD_LEAST = 4
"""Without a ``behavior``, one step scales up at most to twice the replicas, or to 4 if that is more."""


@dataclass(frozen=True, slots=True)
class ScaleEvent:
    """The number of replicas added or removed, and when."""

    at_s: float
    replicas: int


@dataclass(slots=True)
class Log:
    """The scaling steps so far, up and down."""

    ups: list[ScaleEvent] = field(default_factory=list)
    downs: list[ScaleEvent] = field(default_factory=list)

    def replicas_at(self, then_s: float, current: int) -> int:
        """The number of replicas at ``then_s``, calculated back from the current one."""
        return current - _since(self.ups, then_s) + _since(self.downs, then_s)


@dataclass(frozen=True, slots=True)
class Bounded:
    """``reason`` is the controller's name for what limited the step; ``DesiredWithinRange`` when nothing did."""

    replicas: int
    reason: str


def limited_without_behavior(current: int, desired: int, spec: Spec) -> Bounded:
    """Limit a step without a ``behavior``: minimum, maximum and twice the replicas. Earlier steps do not count."""
    least, most = spec.min_replicas, spec.max_replicas
    up_limit = max(OLD_FACTOR * current, OLD_LEAST)
    if desired < least:
        return Bounded(least, "TooFewReplicas")
    if desired > min(most, up_limit):
        return Bounded(min(most, up_limit), "TooManyReplicas" if most <= up_limit else "ScaleUpLimit")
    return Bounded(desired, "DesiredWithinRange")


def limited_by_behavior(current: int, desired: int, spec: Spec, log: Log, *, now_s: float) -> Bounded:
    """Limit a step by the policies of ``behaviour`` (the defaults if there is none), minimum and maximum."""
    behaviour = spec.behaviour or Behaviour()
    least, most = spec.min_replicas, spec.max_replicas
    if desired > current:
        limit = max(current, up_limit(current, behaviour.up, log, now_s))
        if desired > min(most, limit):
            return Bounded(min(most, limit), "ScaleUpLimit" if limit < most else "TooManyReplicas")
    elif desired < current:
        limit = min(current, down_limit(current, behaviour.down, log, now_s))
        if desired < max(least, limit):
            return Bounded(max(least, limit), "ScaleDownLimit" if limit > least else "TooFewReplicas")
    return Bounded(desired, "DesiredWithinRange")


def up_limit(current: int, rules: Rules, log: Log, now_s: float) -> int:
    """The most replicas the policies allow now; may be below the current number."""
    if rules.select is Select.DISABLED:
        return current
    proposals = []
    for policy in rules.policies:
        began = log.replicas_at(now_s - policy.period_s, current)
        if policy.pods is not None:
            proposals.append(began + policy.pods)
        if policy.percent is not None:
            # Floating-point arithmetic as in Kubernetes: 100 pods plus 10 % is slightly more than 110, and so 111.
            proposals.append(math.ceil(began * (1 + policy.percent / 100)))
    return max(proposals) if rules.select is Select.MAX else min(proposals)


def down_limit(current: int, rules: Rules, log: Log, now_s: float) -> int:
    """The fewest replicas the policies allow now; may be above the current number, or negative."""
    if rules.select is Select.DISABLED:
        return current
    proposals = []
    for policy in rules.policies:
        began = log.replicas_at(now_s - policy.period_s, current)
        if policy.pods is not None:
            proposals.append(began - policy.pods)
        if policy.percent is not None:
            proposals.append(math.trunc(began * (1 - policy.percent / 100)))
    # Select "Max" allows the greatest change, which is the lowest limit.
    return min(proposals) if rules.select is Select.MAX else max(proposals)


def _since(changes: Sequence[ScaleEvent], cutoff_s: float) -> int:
    return sum(change.replicas for change in changes if change.at_s > cutoff_s)
