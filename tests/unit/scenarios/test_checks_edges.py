"""Verdicts on probed connections between pods, compared with what the network policies allow."""

from __future__ import annotations

import functools
from collections.abc import Callable, Sequence
from dataclasses import replace

import pytest
from sim.scenarios.isolation.checks.edge_observations import SILENT, edges_seen, found_detail, pods_detail, pods_seen
from sim.scenarios.isolation.checks.edge_selections import node_edges
from sim.scenarios.isolation.checks.edges import Claim, judge_edges, policies_of

from sim.checks.operations import CANARY, EDGES, PODS
from sim.history import Observation, Outcome
from sim.policies.objects import Direction, PolicyCluster, Protocol
from sim.policies.verdict import oracle_of
from sim.scenario import Evidence
from sim.stacks.probing.model import NO_GREETING, NO_REPLY, NODE, Edge, ProbeAnswer, Reach
from sim.topology.model import Topology
from sim.topology.plan.cluster import cluster_of
from sim.verdict import Status, Verdict
from tests.unit.samples.topologies.plan_sample import packaged, plan

_AUTH, _REDIS, _SAV = "e-commerce-dev/auth-service", "e-commerce-dev/redis", "e-commerce-dev/sav-service"
_OPEN = Edge(_AUTH, _REDIS, Protocol.TCP, 6379)
_CLOSED = Edge(_SAV, _REDIS, Protocol.TCP, 6379)
_ASKED = (_OPEN, _CLOSED)
_AT_NODE = Edge(NODE, _REDIS, Protocol.TCP, 6379)


def _selection(cluster: PolicyCluster, topology: Topology) -> Sequence[Edge]:
    del cluster, topology
    return _ASKED


_CLAIM = Claim(_selection)
Change = Callable[[dict[Edge, Reach | str]], None]


@functools.cache
def _cluster() -> PolicyCluster:
    return cluster_of(plan())


def _images() -> dict[str, object]:
    return {server.image.component: server.image for server in plan().servers}


def _observation(op: str, target: str = "", *, actor: str = "rig", **detail: object) -> Observation:
    return Observation(0.0, "isolation/edges", actor, op, target, Outcome.OK, detail)


def _history(change: Change | None = None, *, policed: bool = True, canary: bool = True) -> list[Observation]:
    """The history of a platform that conforms to its policies, with ``change`` applied to the probed edges."""
    pods = [pod.full_name for pod in _cluster().pods] if policed else []
    table: dict[Edge, Reach | str] = {_AT_NODE: Reach.CONNECTED, _OPEN: Reach.CONNECTED, _CLOSED: Reach.DROPPED}
    if change is not None:
        change(table)
    found = [_observation(PODS, **pods_detail(_cluster(), pods))]
    if canary:
        found += [_observation(CANARY, "x", phase="closed", reach="dropped", edge="c")]
        found += [_observation(CANARY, "x", phase="open", reach="connected", edge="c")]
    for edge, reach in table.items():
        place = f"{edge.protocol.value} {edge.port}"
        found.append(_observation(EDGES, edge.target, actor=edge.source, found={str(reach): [place]}))
    return found


def _verdict(history: Sequence[Observation], claim: Claim = _CLAIM) -> Verdict:
    return judge_edges(claim, Evidence(tuple(history), packaged(), "development", _images()))  # type: ignore[arg-type]


def _set(edge: Edge, reach: Reach | str) -> Change:
    return lambda table: table.update({edge: reach})


def _without(edge: Edge) -> Change:
    return lambda table: table.pop(edge) and None


def test_connections_that_match_the_policies_pass() -> None:
    verdict = _verdict(_history())
    assert verdict.status is Status.PASS, verdict
    assert verdict.numbers["edges_allowed"] == verdict.numbers["edges_denied"] == 1


def test_empty_history_is_unknown() -> None:
    assert _verdict(()).status is Status.UNKNOWN


@pytest.mark.parametrize(
    ("change", "message"),
    [
        (_set(_CLOSED, Reach.CONNECTED), "denied by the policies (egress and ingress), but connected"),
        (_set(_CLOSED, Reach.REFUSED), "denied by the policies (egress and ingress), but refused"),
        (_set(_CLOSED, SILENT), "denied by the policies (egress and ingress), but silent"),
        (_set(_OPEN, Reach.DROPPED), "allowed by the policies, but dropped; from the node: connected"),
    ],
)
def test_connection_contrary_to_the_policies_fails(change: Change, message: str) -> None:
    """A refused connection counts as reached: packets passed in both directions."""
    verdict = _verdict(_history(change))
    assert verdict.status is Status.FAIL
    assert message in verdict.reason


@pytest.mark.parametrize(
    ("change", "message"),
    [
        (_without(_CLOSED), "not probed"),
        (_without(_OPEN), "not probed"),
        (_without(_AT_NODE), "the node had no answer either (not probed)"),
        (_set(_AT_NODE, Reach.DROPPED), "the node had no answer either (dropped)"),
        (_set(_CLOSED, Reach.PROBER_FAILED), "prober failed"),
        (_set(_CLOSED, Reach.NO_ROUTE), "no route"),
        (_set(_OPEN, Reach.REFUSED), "the server is down (refused)"),
        (_set(_OPEN, SILENT), "the server is down (silent)"),
    ],
)
def test_inconclusive_probe_is_unknown(change: Change, message: str) -> None:
    verdict = _verdict(_history(change))
    assert verdict.status is Status.UNKNOWN
    assert message in "\n".join((verdict.reason, *verdict.evidence))


def test_target_unreachable_even_from_the_node_is_unknown() -> None:
    """Policies do not apply to the node, so the server may simply be down."""
    verdict = _verdict(_history(lambda t: t.update({_OPEN: Reach.DROPPED, _AT_NODE: Reach.DROPPED})))
    assert verdict.status is Status.UNKNOWN
    assert "blocked or down" in "\n".join(verdict.evidence)


def test_violation_outweighs_an_inconclusive_probe() -> None:
    history = _history(lambda t: (t.update({_CLOSED: Reach.CONNECTED}), t.pop(_OPEN))[0])
    assert _verdict(history).status is Status.FAIL


def test_stack_without_policies_or_without_a_canary_is_unknown() -> None:
    opened = _set(_CLOSED, Reach.CONNECTED)
    assert "--no-policies" in _verdict(_history(opened, policed=False)).reason
    assert _verdict(_history(opened, policed=False)).status is Status.UNKNOWN
    assert _verdict(_history(opened, canary=False)).status is Status.UNKNOWN


def test_pod_without_policies_in_an_old_history_is_unknown() -> None:
    """Earlier versions enforced the policies just before probing, so this was a fault of the rig."""
    history = _history()
    some = [pod.full_name for pod in _cluster().pods if pod.full_name != _REDIS]
    history[0] = _observation(PODS, **pods_detail(_cluster(), some))
    verdict = _verdict(history)
    assert verdict.status is Status.UNKNOWN
    assert _REDIS in verdict.reason


def _found(*without: str, enforced: bool = True) -> Observation:
    """The pods as observed in the stack, with policies enforced in all but those named."""
    some = [pod.full_name for pod in _cluster().pods if pod.full_name not in without]
    return _observation(PODS, **pods_detail(_cluster(), some, enforced=enforced))


def test_pod_without_its_required_policies_fails() -> None:
    """Scenarios that probe no edge of that pod are not affected."""
    verdict = _verdict([_found(_REDIS), *_history()[1:]])
    assert verdict.status is Status.FAIL
    assert f"{_REDIS}: policies select it, but none is enforced" in verdict.reason
    elsewhere = _verdict([_found("e-commerce-dev/sav-service-mysql"), *_history()[1:]])
    assert elsewhere.status is Status.PASS, "the claim speaks of no edge of that pod"


def test_stack_whose_policies_were_all_removed_fails() -> None:
    """A stack that was started with ``--no-policies`` is UNKNOWN instead."""
    all_pods = [pod.full_name for pod in _cluster().pods]
    rest = _history(_set(_CLOSED, Reach.CONNECTED))[1:]
    assert _verdict([_found(*all_pods), *rest]).status is Status.FAIL
    assert "--no-policies" in _verdict([_found(*all_pods, enforced=False), *rest]).reason


def test_documented_server_without_a_pod_is_unknown() -> None:
    history = _history()
    part = replace(_cluster(), pods=tuple(pod for pod in _cluster().pods if pod.name != "sav-service-mysql"))
    history[0] = _observation(PODS, **pods_detail(part, [pod.full_name for pod in part.pods]))
    verdict = _verdict(history)
    assert verdict.status is Status.UNKNOWN
    assert "sav-service-mysql" in verdict.reason


def test_scenario_with_only_denied_connections_is_unknown() -> None:
    """A network that is down would look the same."""
    history = _history()
    verdict = _verdict(history, Claim(lambda *_: (_CLOSED,)))
    assert verdict.status is Status.UNKNOWN


def test_ingress_and_egress_policies_can_be_tested_separately() -> None:
    for direction in Direction:
        policies = policies_of(packaged(), "development", {}, direction)
        oracle = oracle_of(_cluster().with_policies(policies))
        decision = oracle.decide(_SAV, _REDIS, Protocol.TCP, 6379)
        assert decision.denied == (direction,)
        assert {policy.policy_types for policy in policies} == {(direction,)}


def test_recorded_pods_and_edges_are_read_back_unchanged() -> None:
    """If an edge was probed twice, the probe that got further counts."""
    cluster = _cluster()
    seen = pods_seen([_observation(PODS, **pods_detail(cluster, [_REDIS]))])
    assert seen is not None
    assert seen[0] == replace(cluster, policies=())
    assert seen[1] == {_REDIS}
    answers = {
        _OPEN: ProbeAnswer(Reach.CONNECTED, 1.0, NO_GREETING),
        replace(_OPEN, protocol=Protocol.UDP): ProbeAnswer(Reach.CONNECTED, 1.0, NO_REPLY),
        replace(_OPEN, port=1): ProbeAnswer(Reach.PROBER_FAILED, 0.0, "it died"),
    }
    written = _observation(EDGES, _REDIS, actor=_AUTH, **found_detail(answers))
    assert written.detail["evidence"] == "it died"
    table = edges_seen([written, _observation(EDGES, _REDIS, actor=_AUTH, found={"dropped": ["TCP 6379"]})])
    assert table == {
        _OPEN: SILENT,
        replace(_OPEN, protocol=Protocol.UDP): SILENT,
        replace(_OPEN, port=1): "prober failed",
    }
    assert node_edges([_OPEN, _CLOSED]) == [_AT_NODE]
