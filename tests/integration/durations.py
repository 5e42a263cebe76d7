"""How long the long tests take. ``durations.json`` has only what was measured; the other tests get a default."""

from __future__ import annotations

import json
from collections import defaultdict
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from pathlib import Path

from tests.integration.groups import LongTest

DURATIONS_FILE = Path("tests", "integration", "durations.json")
DEFAULT_TEST_S = 5
"""For a test that has no recorded duration."""
DEFAULT_START_S = 240
"""Once for a group with such a test, which may be the one that starts its stack or cluster."""


@dataclass(frozen=True, slots=True)
class Group:
    """``unmeasured``: how many of its tests have no recorded duration."""

    name: str
    measured_s: float
    unmeasured: int

    @property
    def assumed_s(self) -> float:
        return DEFAULT_START_S + self.unmeasured * DEFAULT_TEST_S if self.unmeasured else 0

    @property
    def expected_s(self) -> float:
        return self.measured_s + self.assumed_s


def read_durations_s(root: Path) -> dict[str, float]:
    return json.loads((root / DURATIONS_FILE).read_text(encoding="utf-8"))


def update_durations(root: Path, tests: Iterable[LongTest], measured_s: Mapping[str, float]) -> int:
    """Records what was measured, keeps the other durations and drops those of removed tests.

    Returns the number of tests that have one.
    """
    known_s = {**read_durations_s(root), **measured_s}
    kept_s = {test.id: round(known_s[test.id], 1) for test in tests if test.id in known_s}
    (root / DURATIONS_FILE).write_text(json.dumps(kept_s, indent=0, sort_keys=True) + "\n", encoding="utf-8")
    return len(kept_s)


def longest_first(tests: Iterable[LongTest], durations_s: Mapping[str, float]) -> list[Group]:
    """The groups of these tests."""
    members = defaultdict(list)
    for test in tests:
        members[test.group].append(test.id)
    groups = (
        Group(name, sum(durations_s.get(test, 0) for test in ids), len(set(ids) - durations_s.keys()))
        for name, ids in members.items()
    )
    return sorted(groups, key=lambda group: (-group.expected_s, group.name))
