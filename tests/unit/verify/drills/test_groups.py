"""Which workloads are drilled side by side, and how their threads share nodes, cores and Ctrl-C."""

from __future__ import annotations

import threading
from contextlib import ExitStack, contextmanager
from dataclasses import replace

import pytest

from sim.backends.control import HostLoad
from sim.backends.kubernetes.resources import PODS
from sim.clock import InterruptibleClock
from sim.errors import RigError
from sim.history import Outcome
from sim.support.waiting import poll
from sim.verify.cluster.shared_nodes import NodeUse, SharedNodes
from sim.verify.deployment.placement import fits_on_any_node
from sim.verify.drills.groups import Grouping, group_name
from sim.verify.drills.restart_limit import RestartLimit
from sim.verify.drills.side_by_side import SideBySide
from sim.verify.events.clients import WorksAgain
from sim.verify.report.time_spent import Phase
from tests.unit.samples.verify_cluster_sample import Sample, Time, pod_of
from tests.unit.samples.verify_live_sample import deployment, env, inventory_of, known, service

_APART, _TOGETHER = ["blog", "shop"], ["blog, shop"]
_BLOG = deployment("blog") | {"metadata": {"name": "blog", "namespace": "blog"}}
_CLOSED = "TIME-WAIT 0 0 10.0.0.0:40000 10.0.1.1:80"
_DEADLINE_S = 60.0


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


def _run_side_by_side(drill, tell=lambda _until_s: None, say=lambda _text: None):
    _, platform = _two_namespaces()
    platform.say = say
    clock = InterruptibleClock()
    platform.recorder = replace(platform.recorder, clock=clock)
    platform.interrupt_threads = clock.interrupt_other_threads
    SideBySide(platform, drill, tell).run(Grouping.predict(platform).predicted)
    return platform


def test_groups_run_at_the_same_time_and_each_sees_and_marks_its_own():
    both = threading.Barrier(2, timeout=_DEADLINE_S)

    def drill(group, _after_turn):
        both.wait()
        for workload in group.workloads:
            group.recorder.record(WorksAgain(target=workload.name, outcome=Outcome.OK))

    history = _run_side_by_side(drill).recorder.history
    assert {seen.target: seen.detail["drill_group"] for seen in history} == {"blog": 1, "web": 2, "neighbour": 2}


@pytest.mark.parametrize(("phase_of_blog", "shown"), [(Phase.QUEUED, "shop"), (Phase.CHECKING, "blog")])
def test_the_progress_line_follows_the_first_group_that_is_not_queued(phase_of_blog, shown):
    lines, seen, both = [], [], threading.Barrier(2, timeout=_DEADLINE_S)

    def drill(group, _after_turn):
        group.stopwatch.begin(phase_of_blog if group.stopwatch.group == "blog" else Phase.CHECKING, "drain")
        group.say("drain")
        both.wait()
        next_line = len(lines) + 1  # one may be under way
        poll(lambda: len(lines) > next_line, group.recorder.clock, deadline_s=_DEADLINE_S)
        seen.append(lines[next_line])
        both.wait()

    _run_side_by_side(drill, say=lines.append)
    assert set(seen) == {f"[0/2 groups done] {shown}: drain"}


def test_an_error_is_raised_once_the_other_groups_have_finished():
    told, finished = threading.Event(), []

    def drill(group, after_turn):
        if group.recorder.drill_group == 1:
            after_turn()
            raise RigError("The relay has failed.")
        finished.append(poll(told.is_set, group.recorder.clock, deadline_s=_DEADLINE_S))

    with pytest.raises(RigError, match="relay"):
        _run_side_by_side(drill, lambda _until_s: told.set())
    assert finished == [True]


def test_after_ctrl_c_each_group_stops_waiting_and_undoes_its_fault():
    steps = []

    def drill(group, after_turn):
        try:
            after_turn()
            poll(lambda: False, group.recorder.clock, deadline_s=_DEADLINE_S)
            steps.append("waited to the end")
        finally:
            group.recorder.clock.sleep_s(0.01)
            steps.append("undone")

    def press_ctrl_c(_until_s):
        raise KeyboardInterrupt

    with pytest.raises(KeyboardInterrupt):
        _run_side_by_side(drill, press_ctrl_c)
    assert steps == ["undone", "undone"]
