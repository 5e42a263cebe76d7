"""Compares two builds on one platform by alternating their runs, so that both see the same machine load.

Every run starts new containers: effects of a single process (memory layout, hash salts) then count as noise between
repeats, not as a difference between the builds. Which build of a pair goes first is random, each equally often, so that
neither always finds warm caches. Both runs of a pair use the same seed, and so the same load.

Source: T. Kalibera and R. Jones, "Rigorous Benchmarking in Reasonable Time", ISMM 2013.
"""

from __future__ import annotations

import random
from collections.abc import Callable
from dataclasses import dataclass, replace

from sim.documented.backends.stack_under_test import StackUnderTest
from sim.documented.run.execution import Run

BEFORE, AFTER = "before", "after"


@dataclass(frozen=True, slots=True)
class BuildUnderTest:
    """One build.

    ``name`` is its folder; ``stack`` is the platform with this build's plan; ``put`` starts new containers of it.
    """

    name: str
    stack: StackUnderTest
    put: Callable[[], None]


def second_goes_first(repeats: int, rng: random.Random) -> tuple[bool, ...]:
    """For each pair, whether the second build goes first: true for half of the pairs, rounded down."""
    drawn = [bool(number % 2) for number in range(repeats)]
    rng.shuffle(drawn)
    return tuple(drawn)


def run_interleaved(
    run: Run, sides: tuple[BuildUnderTest, BuildUnderTest], repeats: int, tell: Callable[[int, BuildUnderTest], None]
) -> None:
    """Alternate the runs. Each is an ordinary run in ``<run's folder>/<side's name>/<number>``."""
    rng = random.Random(f"{run.seed}/turns")  # noqa: S311 - repeatable, not secret
    for number, second_first in enumerate(second_goes_first(repeats, rng), start=1):
        for side in reversed(sides) if second_first else sides:
            tell(number, side)
            side.put()
            directory = run.directory / side.name / f"{number:03d}"
            directory.mkdir(parents=True)
            replace(run, directory=directory, seed=run.seed + number).on(side.stack, {})
