"""A fault or a baseline ends early only on evidence."""

from __future__ import annotations

from contextlib import nullcontext

import pytest

from sim.cluster.resources import PODS
from sim.errors import Unreachable
from sim.history import Outcome
from sim.load.pacing import Progress
from sim.support.waiting import poll
from sim.verdict import Status
from sim.verify.checks.survives.clients.cascades import judge_cascades
from sim.verify.drills.drill import Attempt, DrillTarget
from sim.verify.drills.faults import hang, kill, rollout
from sim.verify.drills.faults.holding import hold
from sim.verify.drills.faults.restarts import prompting_kubelets
from sim.verify.drills.loads import Loads
from sim.verify.events.drill_facts import DrillFacts
from sim.verify.events.drills import Held, TurnEnd
from tests.unit.samples.verifications.verify_cluster_sample import Sample, pod_of
from tests.unit.samples.verifications.verify_live_sample import deployment

_WEB = deployment("web", replicas=2, livenessProbe={"httpGet": {"path": "/live", "port": 80}})
_EARLY_S, _FULL_S = 14, 34


def _counter(pod, result, count, probe="Liveness"):
    return f'prober_probe_total{{container="main",pod_uid="{pod}",probe_type="{probe}",result="{result}"}} {count}\n'


def _passing(probes):
    return _counter("web-0", "successful", probes) + _counter("web-1", "successful", probes)


def _no_answer(_probes):
    raise Unreachable("The kubelet does not answer.")


def _hold(page_after, *, takes_shortcuts=True):
    """``page_after`` gives the kubelet's counters after that many periods of the probe."""
    sample = Sample(shared=False)
    sample.answer = lambda *_: page_after(sample.time.now_s() // 10).encode()
    platform = sample.run(_WEB, deployment("store", "redis:7"))
    for number in range(2):
        sample.put(PODS, pod_of(_WEB, number, containerStatuses=[{"started": True, "state": {}}]))
    store, web = sorted(platform.workloads, key=lambda workload: workload.name)
    targets = [DrillTarget(store, (), clients=(web,))]
    attempt = Attempt(platform, platform.recorder, targets, lambda: None, takes_shortcuts=takes_shortcuts)
    hold(attempt, lambda _: nullcontext("it hung"))
    platform.recorder.record(
        TurnEnd(target="", outcome=Outcome.OK, began_s=0, fault_s=1, hit=(str(store.id),), facts=DrillFacts(""))
    )
    return platform


@pytest.mark.parametrize(
    ("page_after", "held_s"),
    [
        pytest.param(_passing, _EARLY_S, id="it succeeds"),
        pytest.param(lambda n: _passing(n) + _counter("web-1", "failed", 2), _EARLY_S, id="it had failed before"),
        pytest.param(lambda n: _passing(n) + _counter("web-1", "failed", n, "Readiness"), _EARLY_S, id="another fails"),
        pytest.param(lambda n: _passing(n) + _counter("web-1", "failed", n), _FULL_S, id="it fails on one pod"),
        pytest.param(lambda n: _counter("web-0", "successful", n), _FULL_S, id="one pod is not probed"),
        pytest.param(lambda _: _passing(5), _FULL_S, id="it has not run since"),
        pytest.param(lambda _: "", _FULL_S, id="no counters"),
        pytest.param(_no_answer, _FULL_S, id="no kubelet"),
    ],
)
def test_a_fault_ends_once_a_liveness_probe_could_no_longer_act(page_after, held_s):
    assert Held.first_in(_hold(page_after).recorder.history).held_s == held_s


def test_without_shortcuts_it_has_its_full_length():
    assert Held.first_in(_hold(_passing, takes_shortcuts=False).recorder.history).held_s == _FULL_S


@pytest.mark.parametrize(("has_evidence", "status"), [(True, Status.PASS), (False, Status.UNKNOWN)])
def test_a_short_fault_passes_only_a_probe_that_was_seen_to_succeed(has_evidence, status):
    platform = _hold(_passing)
    held, end = platform.recorder.history
    if not has_evidence:
        del held.detail["kept_passing"]
    results = judge_cascades([held, end], platform.inventory)
    assert [result.status for result in results if result.rule.name == "liveness-cascades"] == [status]


@pytest.mark.parametrize(
    ("drill", "image", "is_first", "failures", "answers"),
    [
        (rollout.DRILL, "shop/web", False, 0, 3),
        (rollout.DRILL, "shop/web", True, 0, 15),
        (rollout.DRILL, "mysql:8", False, 0, 15),
        (kill.DRILL, "mysql:8", False, 0, 15),
        (hang.DRILL, "mysql:8", False, 0, 3),
        (hang.DRILL, "mysql:8", False, 1, 15),
        (hang.DRILL, "redis:7", False, 0, 15),
    ],
)
def test_a_baseline_is_short_after_a_recovery_unless_writes_are_at_stake(drill, image, is_first, failures, answers):
    sample = Sample(shared=False)
    platform = sample.run(deployment("target", image))
    (workload,), load = platform.workloads, Progress(0.0, attempted=failures)

    def answer():
        load.attempted += 1
        load.confirmed_sent_s.append(sample.time.now_s())

    sample.time.then = answer
    attempt = Attempt(platform, platform.recorder, [DrillTarget(workload, ())], lambda: None)
    Loads(drill, attempt, {workload.id: [load]}).await_baseline(follows_a_recovery=not is_first)
    assert len(load.confirmed_sent_s) == answers


def test_the_kubelet_is_prompted_once_a_second_until_the_container_has_restarted():
    sample = Sample(shared=False)
    platform = sample.run(deployment("store", "redis:7"))
    restart_s = sample.time.now_s() + 2.5
    is_over = prompting_kubelets(platform, platform.workloads[0], lambda: sample.time.now_s() >= restart_s)
    assert poll(is_over, sample.time, deadline_s=10, poll_s=0.25)
    assert sample.sent == [("PATCH", PODS.path("shop", "store-0"))] * 2
