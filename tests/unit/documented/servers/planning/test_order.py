"""The order in which servers start: by dependencies, then the slowest first; what cannot be ordered is refused."""

from __future__ import annotations

import pytest
from hypothesis import given
from hypothesis import strategies as st

from sim.documented.topology.plan.order import start_order, with_dependencies
from sim.errors import BadInput
from tests.unit.samples.topologies.plan_sample import server


def test_dependency_starts_first_even_if_its_dependent_takes_longer_to_start() -> None:
    ordered = start_order([server("dear", "cheap", cost_s=9.0), server("cheap", cost_s=0.1)])
    assert [s.name for s in ordered] == ["cheap", "dear"]


def test_slowest_server_starts_first_among_independent_ones() -> None:
    """Equally slow ones are ordered by name, so the same topology always gives the same plan."""
    ordered = start_order([server("b", cost_s=1.0), server("dear", cost_s=4.0), server("a", cost_s=1.0)])
    assert [s.name for s in ordered] == ["dear", "a", "b"]


def test_dependency_cycle_is_refused_and_named() -> None:
    with pytest.raises(BadInput, match=r"wait for each other: (a -> b -> a|b -> a -> b)"):
        start_order([server("a", "b"), server("b", "a"), server("c")])


def test_server_that_depends_on_itself_is_refused() -> None:
    with pytest.raises(BadInput, match="wait for each other: a -> a"):
        start_order([server("a", "a")])


def test_unknown_dependency_is_refused_with_the_server_that_needs_it() -> None:
    """Otherwise the stack would wait for it until the deadline."""
    with pytest.raises(BadInput, match="orders must start after ghost"):
        start_order([server("orders", "ghost")])


def test_two_servers_with_the_same_name_are_refused() -> None:
    """One of them would silently not be started."""
    with pytest.raises(BadInput, match="two servers are called twin"):
        start_order([server("twin"), server("twin")])


def test_indirect_dependencies_are_included_and_nothing_else() -> None:
    after = {"a": ("b",), "b": ("c",), "c": (), "d": ("a",)}
    assert with_dependencies(["a"], after) == {"a", "b", "c"}


@given(st.lists(st.tuples(st.integers(0, 9), st.integers(0, 9)), max_size=25), st.lists(st.floats(0, 9), min_size=10))
def test_any_acyclic_graph_is_ordered_with_dependencies_first(edges: list[tuple[int, int]], costs: list[float]) -> None:
    after = {n: tuple({f"s{low}" for low, high in edges if high == n and low < n}) for n in range(10)}
    ordered = [s.name for s in start_order([server(f"s{n}", *after[n], cost_s=costs[n]) for n in range(10)])]
    assert sorted(ordered) == sorted(f"s{n}" for n in range(10))
    assert all(ordered.index(needed) < ordered.index(f"s{n}") for n in range(10) for needed in after[n])
