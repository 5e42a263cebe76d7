"""Which workloads are drilled side by side, and how their threads share nodes and cores."""

from __future__ import annotations

from contextlib import ExitStack, contextmanager
from dataclasses import replace

import pytest

from sim.cluster.resources import PODS
from sim.engine.host_facts import HostLoad
from sim.history import Outcome
from sim.verify.cluster.shared_nodes import NodeUse, SharedNodes
from sim.verify.deployment.placement import fits_on_any_node
from sim.verify.drills.groups import Grouping, group_name
from sim.verify.drills.restart_limit import RestartLimit
from sim.verify.events.clients import WorksAgain
from tests.unit.samples.verifications.verify_cluster_sample import Sample, Time, pod_of
from tests.unit.samples.verifications.verify_live_sample import deployment, env, inventory_of, known, service

_APART, _TOGETHER = ["blog", "shop"], ["blog, shop"]
_BLOG = deployment("blog") | {"metadata": {"name": "blog", "namespace": "blog"}}
_CLOSED = "TIME-WAIT 0 0 10.0.0.0:40000 10.0.1.1:80"


def _two_namespaces(*, shared=False, **variables):
    """``sample.listing`` is what ``ss`` gives in the pod of web."""
    sample = Sample(shared=shared)
    web = deployment("web", env=env(**variables))
    platform = sample.run(web, deployment("neighbour"), _BLOG, service("blog", 80, namespace="blog"))
    pod = pod_of(_BLOG, 0, podIP="10.0.1.1")
    pod["metadata"]["namespace"] = "blog"
    sample.put(PODS, pod)
    sample.listing = 0, ""
    sample.in_network = lambda pod, _argv: sample.listing if pod["metadata"]["name"] == "web-0" else (0, "")
    return sample, platform


def _names(platform, journey_paths=()):
    return list(map(group_name, Grouping.predict(platform).observed(journey_paths)))


def test_namespaces_are_apart_unless_a_manifest_or_a_journey_joins_them():
    assert _names(_two_namespaces()[1]) == _APART
    assert _names(_two_namespaces(BLOG_URL="http://blog.blog")[1]) == _TOGETHER
    assert _names(_two_namespaces()[1], [{known(_BLOG), known(deployment("web"))}]) == _TOGETHER


def test_nothing_is_split_in_the_users_cluster_or_beside_an_operator():
    assert _names(_two_namespaces(shared=True)[1]) == _TOGETHER
    assert _names(replace(_two_namespaces()[1], operators={known(_BLOG): ()})) == _TOGETHER


@pytest.mark.parametrize(
    ("before", "after", "groups"),
    [
        pytest.param((0, ""), (0, _CLOSED), _TOGETHER, id="a call during sim's first requests"),
        pytest.param((0, _CLOSED), (0, _CLOSED), _APART, id="a probe of step 4"),
        pytest.param((0, "ESTAB 0 0 [::ffff:10.0.0.0]:80 [::ffff:10.0.1.1]:4000"), (0, ""), _TOGETHER, id="a pool"),
        pytest.param((1, ""), (0, ""), _TOGETHER, id="no evidence before"),
        pytest.param((0, ""), (1, ""), _TOGETHER, id="no evidence after"),
    ],
)
def test_a_connection_joins_what_no_manifest_does(before, after, groups):
    sample, platform = _two_namespaces()
    sample.listing = before
    grouping = Grouping.predict(platform)
    sample.listing = after
    assert list(map(group_name, grouping.observed(()))) == groups


@pytest.mark.parametrize(
    ("pod", "replicas", "fits"),
    [
        ({}, 2, True),
        ({"affinity": {"podAntiAffinity": {"preferredDuringSchedulingIgnoredDuringExecution": [{}]}}}, 2, True),
        ({"affinity": {"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [{}]}}}, 2, False),
        ({"topologySpreadConstraints": [{"whenUnsatisfiable": "ScheduleAnyway"}]}, 2, True),
        ({"topologySpreadConstraints": [{"whenUnsatisfiable": "DoNotSchedule"}]}, 2, False),
        ({"volumes": [{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}]}, 1, True),
        ({"volumes": [{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}]}, 2, False),
    ],
)
def test_whose_pods_another_groups_cordon_cannot_strand(pod, replicas, fits):
    workloads = inventory_of(deployment("web", replicas=replicas, pod=pod)).workloads
    assert fits_on_any_node(workloads[0], workloads) is fits


@pytest.mark.parametrize(
    ("first", "second", "waits"),
    [
        (NodeUse.CORDONED, NodeUse.CORDONED, False),
        (NodeUse.UNCHANGED, NodeUse.UNCHANGED, False),
        (NodeUse.EXCLUSIVE, NodeUse.ANY, False),
        (NodeUse.CORDONED, NodeUse.UNCHANGED, True),
        (NodeUse.UNCHANGED, NodeUse.CORDONED, True),
        (NodeUse.EXCLUSIVE, NodeUse.EXCLUSIVE, True),
    ],
)
def test_a_turn_waits_only_for_one_that_needs_the_nodes_otherwise(first, second, waits):
    nodes, first_turn = SharedNodes(), ExitStack()
    clock = Time(0.0, then=first_turn.close)
    first_turn.enter_context(nodes.used(first, clock))
    with first_turn, nodes.used(second, clock):
        assert (clock.now_s() > 0) is waits


def test_a_node_stays_cordoned_until_its_last_drain_ends():
    changes = []

    @contextmanager
    def cordon():
        changes.append("cordon")
        yield
        changes.append("uncordon")

    nodes, first_drain = SharedNodes(), ExitStack()
    first_drain.enter_context(nodes.cordoned("node-1", cordon))
    with nodes.cordoned("node-1", cordon):
        first_drain.close()
        assert changes == ["cordon"]
    assert changes == ["cordon", "uncordon"]


@pytest.mark.parametrize(("cores", "busy_cores", "waits_s"), [(2, 2.0, 30), (2, 0.8, 1.5), (4, 4.0, 0)])
def test_a_third_restart_waits_unless_there_are_more_cores_or_idle_ones(cores, busy_cores, waits_s):
    clock, others = Time(0.0), ExitStack()
    clock.then = lambda: others.close() if clock.now_s() >= 30 else None
    limit = RestartLimit(lambda: HostLoad(cores, busy_cores * clock.now_s(), 0.0, 1), clock)
    others.enter_context(limit.admitted())
    others.enter_context(limit.admitted())
    with others, limit.admitted():
        assert clock.now_s() == pytest.approx(waits_s, abs=0.2)


def test_each_group_sees_and_marks_its_own_workloads():
    _, platform = _two_namespaces()
    for number, members in enumerate(Grouping.predict(platform).predicted, 1):
        group = platform.drill_group(number, group_name(members), members)
        for workload in group.workloads:
            group.recorder.record(WorksAgain(target=workload.name, outcome=Outcome.OK))

    marks = {seen.target: seen.detail["drill_group"] for seen in platform.recorder.history}
    assert marks == {"blog": 1, "web": 2, "neighbour": 2}
