"""The memory budget: what a plan needs, whether the machine has it, and the message if it has not."""

from __future__ import annotations

from dataclasses import replace

from sim.documented.servers.planning.budget import budget, does_not_fit, expected_memory_bytes
from sim.topology.plan.model import Limits
from tests.unit.samples.topologies.plan_sample import plan, server

_MIB = 2**20


def test_expected_memory_is_the_usual_usage_not_the_request() -> None:
    reserved = server("r", requests=Limits(memory_bytes=999 * _MIB))
    assert expected_memory_bytes(reserved) == 16 * _MIB


def test_expected_memory_never_exceeds_the_limit() -> None:
    assert expected_memory_bytes(server("r", limits=Limits(memory_bytes=5 * _MIB))) == 5 * _MIB


def test_budget_counts_every_server_once_by_kind() -> None:
    full_plan = plan()
    found = budget(full_plan, 64 * 2**30, 2)
    assert sum(row.count for row in found.rows) == len(full_plan.servers)
    assert found.memory_bytes == sum(expected_memory_bytes(s) for s in full_plan.servers)
    assert {row.kind for row in found.rows} == {s.kind for s in full_plan.servers}


def test_whole_platform_needs_less_than_6_gib() -> None:
    assert budget(plan(), 0, 2).memory_bytes < 6 * 2**30


def test_plan_fits_if_exactly_the_reserve_stays_free() -> None:
    """The reserve of 512 MiB is for the container engine and sim itself."""
    one = replace(plan(), servers=(server("r"),))
    edge_bytes = (16 + 512) * _MIB
    assert budget(one, edge_bytes, 2).fits
    assert not budget(one, edge_bytes - 1, 2).fits


def test_message_for_a_plan_that_does_not_fit_states_the_missing_memory() -> None:
    found = budget(replace(plan(), servers=(server("r"),)), 100 * _MIB, 2)
    assert does_not_fit(found) == (
        "The stack needs about 16 MiB and 512Mi must stay free, but this host can give 100 MiB: 428 MiB short."
    )
    assert [line.split()[0] for line in found.table().splitlines()] == ["servers", "redis", "together", "this"]


def test_several_stacks_need_their_memory_each_but_only_one_reserve() -> None:
    one = replace(plan(), servers=(server("r"),))
    edge_bytes = (2 * 16 + 512) * _MIB
    assert budget(one, edge_bytes, 2, beside=[one]).fits
    short = budget(one, edge_bytes - _MIB, 2, beside=[one])
    assert not short.fits
    assert [row.count for row in short.rows] == [2]
    assert does_not_fit(short).startswith("2 stacks need about 32 MiB")
