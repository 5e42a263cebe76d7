"""Which deployments share a run of sim. This decides only how long the measure takes, and that none is starved."""

from __future__ import annotations

import math
from collections import defaultdict
from collections.abc import Callable, Iterator, Mapping, Sequence

from tests.bench.mistakes.sample import Candidate, Decision

_MAX_STARTING_PODS = 60
_MAX_LOAD = 14
_LOADS = {"wordpress": 4, "gitea": 3, "celery": 2, "shop": 3}
"""Estimates. sim sends requests and writes to all deployments at once, and a load of about 30 has swamped two cores."""
_LOAD_WITHOUT_WRITES = 1.5
_MAX_DEPLOYMENTS = 20
"""sim.toml has at most that many journeys."""


def batches_to_start(candidates: Sequence[Candidate]) -> list[list[Candidate]]:
    least_pods = _MAX_STARTING_PODS / _MAX_DEPLOYMENTS
    return _evenly(candidates, lambda candidate: max(candidate.pod_count, least_pods), _MAX_STARTING_PODS)


def batches_to_drill(candidates: Sequence[Candidate], decisions: Mapping[str, Decision]) -> Iterator[list[Candidate]]:
    """Shops stay among themselves: only they have CPU requests, and so would starve the others.

    Those that never worked come together too, since a whole batch waits for their timeouts.
    """

    def load_of(candidate: Candidate) -> float:
        return _LOAD_WITHOUT_WRITES if decisions[candidate.name].never_worked else _LOADS[candidate.application]

    groups = defaultdict(list)
    for candidate in candidates:
        groups[candidate.application == "shop", decisions[candidate.name].never_worked].append(candidate)
    for group in groups.values():
        yield from _evenly(group, load_of, _MAX_LOAD)


def _evenly(candidates: Sequence[Candidate], size: Callable[[Candidate], float], limit: int) -> list[list[Candidate]]:
    """As few batches as keep their mean size within the limit."""
    batches: list[list[Candidate]] = [[] for _ in range(math.ceil(sum(map(size, candidates)) / limit))]
    for candidate in sorted(candidates, key=size, reverse=True):
        min(batches, key=lambda batch: sum(map(size, batch))).append(candidate)
    return batches
