"""Patterns of resource names are compared by the names they match."""

from __future__ import annotations

import pytest
from sim.scenarios.isolation.checks.name_patterns import alternatives


@pytest.mark.parametrize(
    ("one", "other"),
    [
        (r"^(a\-b|a\-b\.events)$", r"^a-b(\.events)?$"),
        (r"^((a|b)(\.x|\.y)?|c)$", r"^(a|a\.x|a\.y|b|b\.x|b\.y|c)$"),
        (r"^(ab?)$", r"^a$|^ab$"),
        (r"^(pod\-\d+\.own)$", r"^pod-\d+\.own$"),
    ],
)
def test_patterns_that_match_the_same_names_are_equal(one: str, other: str) -> None:
    assert alternatives(one) == alternatives(other)


@pytest.mark.parametrize(
    ("one", "other"),
    [
        ("^(a|b)$", "^a|b$"),
        (r"^a\.b$", "^a.b$"),
        ("^(a|b)$", "^(a|b|c)$"),
        ("^a$", "a"),
        ("^$", ""),
        ("^ab$", "^(ab)+$"),
        (r"^\d+$", r"^(\d+)?$"),
        ("^a$", "^(?!a)$"),
        ("^a$", "^(a$"),
        ("^a$", "^a$)"),
        ("^a$", "^a$\\"),
        ("^a$", "(a|b)?" * 40),
        ("^a$", "(" * 5000),
    ],
)
def test_patterns_that_differ_or_are_too_complex_are_not_equal(one: str, other: str) -> None:
    """A pattern that is no plain list of names equals only itself."""
    assert alternatives(one) != alternatives(other) == alternatives(other)
