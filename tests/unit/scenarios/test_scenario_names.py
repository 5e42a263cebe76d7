"""The table of all scenarios."""

from __future__ import annotations

from collections import Counter

from sim.scenarios import table

_GROUPS = [group for group in vars(table).values() if hasattr(group, "SCENARIOS")]


def test_scenario_names_are_unique() -> None:
    """In the table by name, the second of two would silently replace the first."""
    names = Counter(scenario.name for group in _GROUPS for scenario in group.SCENARIOS)
    assert not [name for name, count in names.items() if count > 1]
    assert set(table.SCENARIOS) == set(names)
