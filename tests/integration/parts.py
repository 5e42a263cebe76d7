"""Splits the long tests into parts of at most an hour."""

from __future__ import annotations

from collections.abc import Iterable, Mapping

from tests.integration.durations import Group, longest_first
from tests.integration.groups import SMOKE, LongTest

PART_LIMIT_S = 3600
"""For the sum of a part's durations, so it holds even where the second worker saves nothing."""


def split(tests: Iterable[LongTest], durations_s: Mapping[str, float]) -> list[list[Group]]:
    """Each group goes into the first part that has room, the longest first. One beyond the limit is a part alone."""
    parts: list[list[Group]] = []
    for group in longest_first((test for test in tests if test.group != SMOKE), durations_s):
        for part in parts:
            if sum(member.expected_s for member in part) + group.expected_s <= PART_LIMIT_S:
                part.append(group)
                break
        else:
            parts.append([group])
    return parts
