"""Plain text in columns."""

from __future__ import annotations

from sim.support.columns import aligned


def test_each_column_is_as_wide_as_its_widest_cell_and_the_last_is_not_padded() -> None:
    assert aligned([("a", "long", "x"), ("wide", "", "longer")]) == ["a     long  x", "wide        longer"]


def test_no_rows_are_no_lines() -> None:
    assert aligned([]) == []
