"""The Redis cluster's plan, how its nodes' reports are read, and the steps by which empty nodes join."""

from __future__ import annotations

from dataclasses import replace

import pytest

from sim.clock import SteppedClock
from sim.documented.servers.planning.connections import stack_variables
from sim.documented.servers.redis_cluster.plan import KIND
from sim.documented.servers.redis_cluster.write_mode import WriteMode
from sim.history import Outcome
from sim.policies.objects import Protocol
from sim.policies.verdict import oracle_of
from sim.scenarios import SCENARIOS
from sim.servers.protocols.messaging_protocol import OperationResult
from sim.servers.redis.membership import (
    Command,
    NodeReport,
    joining_commands,
    parse_members,
    problems,
    shards_of,
    slot_of,
)
from sim.topology.model import Topology
from sim.topology.names import cache_of
from sim.topology.plan.cluster import cluster_of
from sim.topology.plan.zones import zones
from tests.unit.samples.topologies.plan_sample import file, packaged, plan

_ADDRESSES = {name: f"192.0.2.{number}" for number, name in enumerate("abcd", 1)}
_WHOLE = {"a": "- 0 0 1 connected 0-8191", "b": "- 0 0 2 connected 8192-16383"}
_WHOLE |= {"c": "b 0 0 2 connected", "d": "a 0 0 1 connected"}
_EMPTY = "- 0 0 0 connected"


def _report(name: str, roles: dict[str, str]) -> NodeReport:
    """``roles``: node id → the end of its line. An id begins with its server's name."""
    lines = (
        f"{node} {_ADDRESSES[node[0]]}:6379@16379 {'myself' if node[0] == name else 'noflags'} {role}"
        for node, role in roles.items()
    )
    return NodeReport(name, parse_members("\n".join(lines)), accepts_writes=True, synced=True, keys=0)


def _agreed(roles: dict[str, str]) -> list[NodeReport]:
    return [_report(node[0], roles) for node in roles]


def _next_step(reports: list[NodeReport]) -> list[Command]:
    return joining_commands(reports, _ADDRESSES, 6379, 2)


def _sized(masters: int | None, replicas: int | None) -> Topology:
    cache = cache_of(packaged()).model_copy(update={"planned_masters": masters, "planned_replicas": replicas})
    return packaged().model_copy(update={"cache": cache})


def test_stack_without_the_cluster_does_not_depend_on_its_size() -> None:
    assert plan(_sized(None, None)) == plan() == plan(_sized(300, 3))


def test_one_node_brings_all_and_each_has_the_single_server_s_users() -> None:
    planned = plan(only=("redis", "redis-cluster-4"))
    nodes = planned.of_kind(KIND)
    assert len({node.address for node in nodes}) == 6
    own = file(nodes[0], "/etc/redis/sim.conf").splitlines()
    for line in file(planned.server("redis"), "/etc/redis/sim.conf").splitlines():
        assert any(other.startswith(line) for other in own), line
    assert all(len(servers) == 2 for servers in zones(plan(only=(KIND,)), packaged().spread).values())


@pytest.mark.parametrize(("masters", "replicas", "met"), [(3, 3, True), (3, None, False), (2, 2, False), (4, 3, False)])
def test_drills_need_three_masters_with_a_replica_each(masters: int, replicas: int | None, *, met: bool) -> None:
    (required,) = SCENARIOS["recovery/redis-master-killed"].requires
    assert required.is_met(_sized(masters, replicas)) is met


def test_policies_admit_nodes_to_both_ports_and_the_cache_s_users_to_one() -> None:
    planned = plan(only=(KIND, "products", "questions"))
    oracle, namespace = oracle_of(cluster_of(planned)), planned.namespace
    allowed = {
        (source, port)
        for source in ("redis-cluster-1", "products-service", "questions-service", "redis")
        for port in (6379, 16379)
        if oracle.decide(f"{namespace}/{source}", f"{namespace}/redis-cluster-0", Protocol.TCP, port).allowed
    }
    assert allowed == {("redis-cluster-1", 6379), ("redis-cluster-1", 16379), ("products-service", 6379)}


def test_sim_env_maps_each_announced_address_to_its_published_port() -> None:
    planned = plan(only=(KIND,))
    found = stack_variables(planned, lambda name, _: 7000 + int(name[-1]), dict.fromkeys(planned.secret_names, "pw"))
    assert found["REDIS_CLUSTER_NODES"].split(",") == [f"127.0.0.1:{7000 + number}" for number in range(6)]
    assert f"{planned.server('redis-cluster-5').address}:6379=127.0.0.1:7005" in found["REDIS_CLUSTER_ADDRESS_MAP"]


def test_slot_is_that_of_the_specification_s_example() -> None:
    assert slot_of("123456789") == 0x31C3


def test_single_slots_are_read_and_slots_in_migration_are_skipped() -> None:
    (member,) = parse_members("a 192.0.2.1:6379@16379,host myself,master - 0 0 1 connected 0-9 11 [12->-b]\n")
    assert (member.address, member.slots) == ("192.0.2.1", (range(10), range(11, 12)))


def test_master_with_the_higher_epoch_has_the_slots_that_two_nodes_claim() -> None:
    elected = _WHOLE | {"a": "- 0 0 1 connected", "d": "- 0 0 3 connected 0-8191"}
    reports = [_report("a", _WHOLE), *(_report(name, elected) for name in "bcd")]
    found = shards_of(reports, {address: name for name, address in _ADDRESSES.items()})
    assert [(shard.master, shard.replicas) for shard in found] == [("d", ()), ("b", ("c",))]
    assert list(problems(reports))


def test_cluster_is_complete_only_when_every_replica_is_in_sync() -> None:
    *others, last = _agreed(_WHOLE)
    assert list(problems([*others, last])) == _next_step([*others, last]) == []
    assert list(problems([*others, replace(last, synced=False)])) == ["d reports master_link_status:down"]


def test_new_nodes_get_slots_then_meet_then_replicate_the_next_master() -> None:
    alone = [_report(name, {name: _EMPTY}) for name in _ADDRESSES]
    assert _next_step(alone) == [("a", ("ADDSLOTS", *range(8192))), ("b", ("ADDSLOTS", *range(8192, 16384)))]
    roles = _WHOLE | {"c": _EMPTY, "d": _EMPTY}
    assert ("c", ("MEET", "192.0.2.1", 6379)) in _next_step([_report(name, {name: roles[name]}) for name in roles])
    assert _next_step(_agreed(roles)) == [("c", ("REPLICATE", "b"))]
    assert _next_step(_agreed(_WHOLE | {"d": _EMPTY})) == [("d", ("REPLICATE", "a"))]


def test_empty_node_never_gets_the_slots_of_the_master_that_it_replaces() -> None:
    """Its replica would discard the only copy of the shard."""
    new = _report("a", {"a2": _EMPTY})
    assert _next_step([new, *_agreed(_WHOLE)[1:]]) == [("d", ("FAILOVER", "TAKEOVER"))]
    taken_over = _WHOLE | {"a": "- 0 0 1 disconnected", "d": "- 0 0 3 connected 0-8191"}
    assert _next_step([new, *_agreed(taken_over)[1:]]) == [(name, ("FORGET", "a")) for name in "bcd"]


def test_write_that_once_got_no_answer_is_not_reported_as_refused() -> None:
    outcomes = iter([Outcome.FAILED, Outcome.INDETERMINATE])
    result = WriteMode(retry_s=1.0).write(lambda: OperationResult("e", next(outcomes, Outcome.FAILED)), SteppedClock())
    assert result.outcome is Outcome.INDETERMINATE
