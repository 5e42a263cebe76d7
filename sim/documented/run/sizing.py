"""How many stacks shorten a batch, and what each is for, from the scenarios' expected durations."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Callable, Sequence

from sim.documented.run.durations import expected_s
from sim.scenario import Scenario

WHOLE = ""
"""In place of a group: a stack with all servers, which takes any scenario."""

_WORTH_A_START_S = 45.0
_MOST_SIDE_STACKS = 3


def side_groups(scenarios: Sequence[Scenario], jobs: int | None) -> list[str]:
    """For each stack beside the first, the most useful first: the group whose self-contained scenarios it takes.

    With ``jobs`` there are that many stacks in all, and a whole one where that ends the batch sooner. Without, there
    are side stacks only, as long as each saves more time than a start takes.
    """
    together = [scenario for scenario in scenarios if not scenario.exclusive]
    groups = [*dict.fromkeys(scenario.group for scenario in together if scenario.self_contained)]
    choices, chosen = [*groups, WHOLE] if jobs else groups, list[str]()
    while choices and len(chosen) < (jobs - 1 if jobs else _MOST_SIDE_STACKS):
        best = min(choices, key=lambda group: _duration_s(together, [*chosen, group]))
        if not jobs and _duration_s(together, chosen) - _duration_s(together, [*chosen, best]) < _WORTH_A_START_S:
            break
        chosen.append(best)
    return chosen


def _duration_s(scenarios: Sequence[Scenario], beside: Sequence[str]) -> float:
    return round(parallel_duration_s(scenarios, beside, expected_s))


def parallel_duration_s(
    scenarios: Sequence[Scenario], beside: Sequence[str], takes_s: Callable[[Scenario], float]
) -> float:
    """The least time in which one whole stack and these others can do the work."""
    stacks = Counter((WHOLE, *beside))
    work_s: dict[str, float] = defaultdict(float)
    for scenario in scenarios:
        work_s[scenario.group if scenario.self_contained and scenario.group in stacks else WHOLE] += takes_s(scenario)
    # The whole stacks share the work of each group whose side stacks would end after them.
    shared_s, sharing = work_s.pop(WHOLE, 0.0), stacks[WHOLE]
    for group in sorted(work_s, key=lambda group: -work_s[group] / stacks[group]):
        if work_s[group] / stacks[group] > shared_s / sharing:
            shared_s, sharing = shared_s + work_s[group], sharing + stacks[group]
    return max((shared_s / sharing, *map(takes_s, scenarios)))
