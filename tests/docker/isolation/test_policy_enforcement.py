"""Policies in force in real pods, and the prober that looks at them from inside."""

from __future__ import annotations

import os
import re
import subprocess
from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import Any

import pytest
from sim.scenarios.isolation.edges import SCENARIOS as EDGES

from sim.documented.backends.preparing import StackOptions, prepare
from sim.documented.containers.lifecycle import start_stack
from sim.documented.containers.pod.pod_containers import PodContainers
from sim.documented.containers.pod.pods import PodEngine
from sim.documented.containers.stack import DocumentedStack
from sim.documented.run.attempts import images_of
from sim.documented.run.scenario_runner import ScenarioRunner
from sim.engine.connection import connect
from sim.history import History
from sim.policies.objects import Direction, NetworkPolicy, Pod, Protocol
from sim.scenario import Evidence
from sim.stacks.network.pod_network import EnginePodNetwork
from sim.stacks.network.policy_enforcement import MISSING
from sim.stacks.probing.model import NODE, Edge, Listener, ProbeQuestion, Reach
from sim.stacks.saved import active_faults
from sim.topology.load import load_topology, read_topology_file
from sim.topology.plan.model import ServerSpec
from sim.verdict import Status, Verdict
from tests.docker.isolation.bare_room import bare_room
from tests.docker.readiness import is_ready

_PODS = (Pod("a", "x", {"pod": "a"}), Pod("b", "x", {"pod": "b"}), Pod("c", "y", {"pod": "c"}))
_DENY_X = NetworkPolicy("deny", "x", policy_types=tuple(Direction))
_LISTENERS = [Listener(f"{p.namespace}/{p.name}", kind, 80) for p in _PODS for kind in (Protocol.TCP, Protocol.UDP)]
_OWN_TABLE = "sim_policy"
_ANSWER_S = 30.0
"""A probe ends with its answer: only one that is expected to get none must be brief."""


class _Silent:
    def server(self, *_: object) -> None:
        """Nobody watches."""


def _raise(**options: Any) -> Iterator[DocumentedStack]:
    client = connect()
    wanted = StackOptions(only=("redis",), **options)
    with start_stack(client, prepare(client, read_topology_file(None), wanted, lambda _: None), _Silent()) as standing:
        yield standing


@pytest.fixture(scope="module")
def seen_at_start() -> list[str]:
    """The tables of each pod at the moment its server was about to be made."""
    return []


@pytest.fixture(scope="module")
def stack(seen_at_start: list[str]) -> Iterator[DocumentedStack]:
    create, make = PodEngine.create, PodContainers.server
    engines: list[PodEngine] = []

    def creating(engine: PodEngine, server: ServerSpec) -> None:
        engines.append(engine)
        create(engine, server)

    def watched(containers: PodContainers, server: ServerSpec) -> object:
        seen_at_start.append(engines[0].in_network(server.name, ("nft", "list", "tables"))[1])
        return make(containers, server)

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(PodEngine, "create", creating)
        patch.setattr(PodContainers, "server", watched)
        yield from _raise()


@pytest.fixture(scope="module")
def room() -> Iterator[EnginePodNetwork]:
    with bare_room("test-policies", _PODS) as made:
        yield made


def _reaches(room: EnginePodNetwork, *edges: Edge, within_s: float = _ANSWER_S) -> list[Reach]:
    return [answer.reach for answer in room.probe([ProbeQuestion(edge) for edge in edges], within_s)]


def _are_dropped(room: EnginePodNetwork, *edges: Edge) -> bool:
    return _reaches(room, *edges, within_s=0.4) == [Reach.DROPPED] * len(edges)


def _tcp(source: str, target: str, port: int = 80) -> Edge:
    return Edge(source, target, Protocol.TCP, port)


def test_policies_are_there_before_the_server_and_outlive_it(
    stack: DocumentedStack, seen_at_start: Sequence[str]
) -> None:
    """Nothing of a server, not its first packet, is ever outside its pod's policies."""
    assert seen_at_start
    assert all(_OWN_TABLE in tables for tables in seen_at_start)
    before = stack.control.in_network("redis", ("nft", "list", "table", "inet", _OWN_TABLE))[1]
    stack.control.kill("redis")
    assert _OWN_TABLE in stack.control.in_network("redis", ("nft", "list", "tables"))[1]
    stack.control.start("redis")
    stack.wait_ready("redis")
    after = stack.control.in_network("redis", ("nft", "list", "table", "inet", _OWN_TABLE))[1]
    assert before.count("comment") == after.count("comment") > 2


def test_a_pod_that_is_shut_still_answers_the_node(stack: DocumentedStack) -> None:
    """Kubelet's probes and the rig's own clients come from there: ready, and never started anew."""
    before = stack.control.state("redis").started_at
    with stack.control.network() as network:
        network.enforce(network.cluster.with_policies([NetworkPolicy("shut", "e-commerce-dev")]))
        assert _reaches_node(network) is Reach.CONNECTED
        assert is_ready(stack, "redis")
    assert stack.control.state("redis").started_at == before


def _reaches_node(network: EnginePodNetwork) -> Reach:
    (answer,) = network.probe([ProbeQuestion(_tcp(NODE, "e-commerce-dev/redis", 6379), "PING\r\n")], _ANSWER_S)
    return answer.reach


def test_what_a_trial_put_in_force_is_taken_back(stack: DocumentedStack) -> None:
    """The stack's own policies again, to the letter."""
    listed = ("nft", "-s", "list", "table", "inet", _OWN_TABLE)  # without the counts
    before = stack.control.in_network("redis", listed)
    with stack.control.network() as network:
        network.remove_policies()
        assert stack.control.in_network("redis", listed)[0] != 0
    assert stack.control.in_network("redis", listed) == before


def _cache_edges(stack: DocumentedStack) -> Verdict:
    """The scenario as the rig plays it, on a stack of fewer servers than it asks for."""
    scenario = next(one for one in EDGES if one.name == "isolation/cache-edges")
    document, history = load_topology(), History()
    runner = ScenarioRunner(document, stack, stack.clock, 1, history, stack.clock.now_s())
    runner.run([replace(scenario, needs=())], lambda *_: None)
    return scenario.judge(Evidence(history.of(scenario.name), document, "development", images_of(stack.plan)))


def test_deleted_policies_are_found_open_each_time_until_they_are_put_back(stack: DocumentedStack) -> None:
    """A scenario measures what is there: it neither repairs the table before it probes nor behind its probes."""
    assert stack.engine.networking.changed_pods() == {}
    assert stack.control.in_network("redis", ("nft", "delete", "table", "inet", _OWN_TABLE))[0] == 0
    for _ in range(2):
        verdict = _cache_edges(stack)
        assert verdict.status is Status.FAIL, verdict
        assert "default/stranger → e-commerce-dev/redis TCP 6379: denied by the policies" in "\n".join(verdict.evidence)
    assert stack.engine.networking.changed_pods() == {"redis": MISSING}
    assert active_faults.load(stack.id) == (), "nothing is left to undo"
    stack.engine.networking.restore()
    assert stack.engine.networking.changed_pods() == {}
    assert _cache_edges(stack).status is Status.UNKNOWN, "all that is missing now is the rest of the platform"


def test_a_rule_that_was_added_by_hand_is_measured_and_told(stack: DocumentedStack) -> None:
    """The pod keeps it while visitors come and go."""
    rule = ("nft", "insert", "rule", "inet", _OWN_TABLE, "ingress", "tcp", "dport", "6379", "accept")
    assert stack.control.in_network("redis", rule)[0] == 0
    assert _cache_edges(stack).status is Status.FAIL
    assert "0 gone, 1 new" in stack.engine.networking.changed_pods()["redis"]
    stack.engine.networking.restore()


def test_visitors_come_and_go(stack: DocumentedStack) -> None:
    """Pods that no plan has, on the stack's network, ruled by its policies; nothing of them stays."""
    for _ in range(2):
        with stack.control.network([Pod("guest", "default", {"app": "guest"})]) as network:
            (answer,) = network.probe([ProbeQuestion(_tcp("default/guest", "e-commerce-dev/redis", 6379))], 0.5)
            assert answer.reach is Reach.DROPPED
    running = connect().containers.list(filters={"label": f"sim.stack={stack.id}"})
    assert not [container.name for container in running if "guest" in container.name]


@pytest.mark.parametrize("name", ["guest", "other"])
def test_a_visitor_is_independent_of_the_pods_of_a_test_network(stack: DocumentedStack, name: str) -> None:
    """The test network outlives its scenario, and a later one may give its own pod the same name."""
    try:
        with stack.control.bare_network([Pod(name, "default"), Pod("peer", "default")]) as separate:
            with stack.control.network([Pod("guest", "default")]) as network:
                assert _are_dropped(network, _tcp("default/guest", "e-commerce-dev/redis", 6379))
            assert _reaches(separate, _tcp(f"default/{name}", "default/peer")) == [Reach.REFUSED]
    finally:
        stack.control.release()


def test_neither_the_engines_rules_nor_the_hosts_are_touched(stack: DocumentedStack) -> None:
    """In the pod the engine's own address translation stays; on the host nothing changes at all."""
    listed = ("nft", "-s", "list", "table", "ip", "nat")
    before = stack.control.in_network("redis", listed)
    assert "127.0.0.11" in before[1]
    host_before = _host_rules()
    with stack.control.network() as network:
        network.enforce(network.cluster)
        network.remove_policies()
    assert stack.control.in_network("redis", listed) == before
    assert _host_rules() == host_before


def _host_rules() -> list[str]:
    """Its tables but the engine's, which change with each container of a test beside this one."""
    if os.geteuid() != 0:
        pytest.skip("only root may list the host's rules")
    listed = subprocess.run(["nft", "-s", "list", "ruleset"], capture_output=True, text=True, check=True).stdout
    tables = re.findall(r"^table .*?^}$", listed, re.DOTALL | re.MULTILINE)
    return [table for table in tables if not re.match(r"table ip6? (filter|nat|raw|docker-bridges) ", table)]


def test_without_policies_no_pod_has_a_table() -> None:
    """--no-policies leaves every pod as the engine made it."""
    for stack in _raise(enforce_policies=False):
        assert _OWN_TABLE not in stack.control.in_network("redis", ("nft", "list", "tables"))[1]
        with stack.control.network() as network:
            assert not network.counters()


def test_audited_policies_close_nothing_and_tell_what_they_would_deny() -> None:
    """Each connection once, from the side of the stack's pod; what was noted is no change of the rules."""
    redis, guest = "e-commerce-dev/redis", Pod("guest", "default", {"app": "guest"})
    for stack in _raise(audit_policies=True):
        assert stack.engine.networking.denied() == ()
        with (
            stack.control.network([guest]) as network,
            network.listening([Listener("default/guest", Protocol.TCP, 80)]),
        ):
            asked = [ProbeQuestion(_tcp("default/guest", redis, 6379)), ProbeQuestion(_tcp(redis, "default/guest", 80))]
            for _ in range(2):
                assert {answer.reach for answer in network.probe(asked, _ANSWER_S)} == {Reach.CONNECTED}
            address = network.cluster.pod("default/guest").addresses[0]
            found = stack.engine.networking.denied()
            assert {(d.source, d.destination, d.port, d.times) for d in found} == {
                (address, redis, 6379, 2),
                (redis, address, 80, 2),
            }
            assert all(d.isolated_by for d in found)
            assert stack.engine.networking.changed_pods() == {}
            network.enforce(network.cluster)  # a trial closes
            assert {answer.reach for answer in network.probe(asked, 0.5)} == {Reach.DROPPED}


def test_each_outcome_is_told_apart(room: EnginePodNetwork) -> None:
    """Connected, refused by nobody listening, dropped by a policy."""
    with room.listening(_LISTENERS):
        room.enforce(room.cluster.with_policies(()))
        udp = [Edge("y/c", "x/a", Protocol.UDP, port) for port in (80, 81)]
        open_ = _reaches(room, _tcp("y/c", "x/a"), _tcp("y/c", "x/a", 81), *udp)
        assert open_ == [Reach.CONNECTED, Reach.REFUSED, Reach.CONNECTED, Reach.REFUSED]
        room.enforce(room.cluster.with_policies([_DENY_X]))
        assert _are_dropped(room, _tcp("y/c", "x/a"), _tcp("y/c", "x/a", 81), *udp)
        assert _are_dropped(room, _tcp("x/a", "y/c"), _tcp("x/a", "x/b"))
        assert _reaches(room, _tcp(NODE, "x/a")) == [Reach.CONNECTED]
    room.close()


def test_counters_tell_which_rule_decided(room: EnginePodNetwork) -> None:
    """A packet that is let through, or taken, is counted where it was."""
    room.enforce(room.cluster.with_policies([_DENY_X]))
    assert _are_dropped(room, _tcp("y/c", "x/a"), _tcp("x/b", "y/c"))
    counters = room.counters()
    assert counters["x/a"].dropped[Direction.INGRESS].packets > 0
    assert counters["x/b"].dropped[Direction.EGRESS].packets > 0
    assert not counters["y/c"].dropped


# Other tests have probers too. This room's is the one that holds the network namespace in which the script runs.
_KILL_THE_PROBER = """
namespace=$(readlink /proc/self/ns/net)
for process in /proc/[0-9]*; do
  grep -qs 'sim[.]services[.]prober' $process/cmdline || continue
  if readlink $process/fd/* | grep -qxF "$namespace"; then kill -KILL ${process#/proc/} && echo killed; fi
done
"""


def test_a_prober_that_is_killed_has_failed_and_blocked_nothing(room: EnginePodNetwork) -> None:
    """Every question it was asked is answered so; the next one has a new prober."""
    room.enforce(room.cluster.with_policies(()))
    assert _reaches(room, _tcp("y/c", "x/a")) == [Reach.REFUSED]
    assert room._networks.run("bare-x-a", ("sh", "-c", _KILL_THE_PROBER)) == (0, "killed\n")
    assert _reaches(room, _tcp("y/c", "x/a"), _tcp("y/c", "x/b")) == [Reach.PROBER_FAILED] * 2
    assert _reaches(room, _tcp("y/c", "x/a")) == [Reach.REFUSED]


def test_a_container_is_isolated_from_its_first_packet(room: EnginePodNetwork) -> None:
    """Started under the policies, it never gets out; started without, it does."""
    for policies, within_s, reach in (((), _ANSWER_S, Reach.REFUSED), ([_DENY_X], 0.5, Reach.DROPPED)):
        room.enforce(room.cluster.with_policies(policies))
        (answer,) = room.first_packets("x/a", [ProbeQuestion(_tcp("x/a", "y/c"))], within_s)
        assert answer.reach is reach, answer


def test_link_addresses_made_known_are_taken_back(room: EnginePodNetwork) -> None:
    """Each pod knows the others while a prober is there, and nothing of it stays behind it."""
    listed = ("cat", "/proc/net/arp")
    _reaches(room, _tcp("y/c", "x/a"), within_s=0.4)
    permanent = [line.split()[2] for line in room._networks.run("bare-x-a", listed)[1].splitlines()[1:]]
    assert permanent.count("0x6") == len(_PODS) - 1
    room.close()
    assert "0x6" not in room._networks.run("bare-x-a", listed)[1]
