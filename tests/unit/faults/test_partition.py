"""Partition fault: which servers it separates, the packet counters that prove it, and no rules left behind."""

from __future__ import annotations

import pytest

from sim.faults.partition import Partition
from sim.faults.partition_shapes import halves, isolated, majorities_ring
from sim.history import Outcome
from tests.unit.samples.contexts import phases, platform_context

_NODES = tuple(f"rabbitmq-cluster-server-{n}" for n in range(3))
_OK = [("inject", Outcome.OK), ("heal", Outcome.OK)]


def test_partition_blocks_both_directions_between_its_sides_only() -> None:
    context, platform = platform_context()
    filters = platform.control.filters
    with Partition(_NODES[:1], _NODES[1:]).inject(context) as effective:
        assert effective
        assert not filters.passes(_NODES[0], _NODES[1])
        assert not filters.passes(_NODES[2], _NODES[0])
        assert filters.connected(_NODES[1], _NODES[2])
        assert filters.connected(_NODES[0], "redis")
    assert filters.connected(_NODES[0], _NODES[1])
    assert phases(context) == _OK
    assert not any(filters.tables.values())


def test_one_way_partition_blocks_only_packets_of_the_first_side() -> None:
    context, platform = platform_context()
    with Partition(_NODES[:1], _NODES[1:], one_way=True).inject(context) as effective:
        assert effective
        assert not platform.control.filters.passes(_NODES[0], _NODES[1])
        assert platform.control.filters.passes(_NODES[1], _NODES[0])


def test_healing_one_of_two_partitions_leaves_the_other_in_force() -> None:
    context, platform = platform_context()
    with Partition(_NODES[:1], _NODES[1:2]).inject(context):
        with Partition(_NODES[1:2], _NODES[2:]).inject(context):
            assert not platform.control.filters.connected(_NODES[1], _NODES[2])
        assert platform.control.filters.connected(_NODES[1], _NODES[2])
        assert not platform.control.filters.connected(_NODES[0], _NODES[1])


def test_partition_is_removed_after_an_exception() -> None:
    context, platform = platform_context()
    with pytest.raises(KeyboardInterrupt), Partition(_NODES[:1], _NODES[1:]).inject(context):
        raise KeyboardInterrupt
    assert not any(platform.control.filters.tables.values())
    assert platform.control.active_faults == []


def test_partition_whose_rules_match_no_packet_is_recorded_as_failed() -> None:
    context, platform = platform_context()
    platform.control.filters.deaf.update(_NODES)
    with Partition(_NODES[:1], _NODES[1:]).inject(context) as effective:
        assert not effective
    assert phases(context) == [("inject", Outcome.FAILED), ("heal", Outcome.OK)]


def test_recorded_undo_steps_of_a_partition_alone_restore_the_network() -> None:
    """Another process needs them if this one dies."""
    context, platform = platform_context()
    with Partition(_NODES[:1], _NODES[1:]).inject(context):
        for step in platform.control.active_faults[0].undo_steps:
            step.apply(platform.control)
        assert platform.control.filters.connected(_NODES[0], _NODES[1])
    assert platform.control.active_faults == []


def test_partition_shapes_split_nodes_as_in_jepsen() -> None:
    """Halves, one isolated node, and a ring in which every node sees another majority."""
    context, _ = platform_context()
    side, other = halves(_NODES, context.rng)
    assert sorted((*side, *other)) == list(_NODES)
    assert {len(side), len(other)} == {1, 2}
    assert isolated(_NODES, _NODES[1]) == ((_NODES[1],), (_NODES[0], _NODES[2]))
    five = tuple("abcde")
    visible = {node: set(five) - set(deaf) for node, deaf in majorities_ring(five, context.rng).items()}
    assert all(len(seen) == 3 and node in seen for node, seen in visible.items())
    assert len({frozenset(seen) for seen in visible.values()}) == 5
