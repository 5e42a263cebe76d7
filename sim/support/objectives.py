"""What step 6 of ``sim verify`` holds a server or a Service to: ``objectives`` in the project's settings."""

from __future__ import annotations

import math
from collections.abc import Mapping
from dataclasses import dataclass

ANY = "*"
OBJECTIVES_EXAMPLE = (
    "{db = {p99_ms = 50, rate_per_s = 100, error_share = 0.01}}; only p99_ms is needed, and a rate is 5 to 2000"
)
_BOUNDS = {"p99_ms": (0.001, math.inf), "rate_per_s": (5, 2000), "error_share": (0, 0.99)}
"""At a lower rate a 99th percentile would take minutes; a higher one is more than one Python process sends."""


@dataclass(frozen=True, slots=True)
class Objective:
    """At ``rate_per_s``, 99 % are answered within ``p99_ms``. Without a rate, sim chooses one."""

    p99_ms: float
    rate_per_s: float | None = None
    error_share: float = 0.01


def are_objectives(value: object) -> bool:
    def is_one(given: object) -> bool:
        if not isinstance(given, dict) or "p99_ms" not in given or not given.keys() <= _BOUNDS.keys():
            return False
        return all(
            type(each) in {int, float} and math.isfinite(each) and _BOUNDS[key][0] <= each <= _BOUNDS[key][1]
            for key, each in given.items()
        )

    return isinstance(value, dict) and all(map(is_one, value.values()))


def keys_for(name: str, namespace: str) -> tuple[str, ...]:
    """Under which the objective of a workload or Service may stand, the most specific first."""
    return f"{namespace}/{name}", name, ANY


def objective_of(objectives: Mapping[str, Objective], name: str, namespace: str) -> Objective | None:
    return next((objectives[key] for key in keys_for(name, namespace) if key in objectives), None)
