"""Whether the present version of a workload runs, from the statuses of its controller and its pods."""

from datetime import UTC, datetime
from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from sim.verify.cluster import rollout
from sim.verify.cluster.view import WorkloadView
from tests.unit.samples.verifications.verify_live_sample import deployment, inventory_of, made

(_WEB,) = inventory_of(deployment("web", "web:1")).workloads
_START_S = 1e9


def _at(after_s):
    return datetime.fromtimestamp(_START_S + after_s, UTC).isoformat()


def _pod(state, *, is_ready=False, crash=None, **container):
    last = {"terminated": crash} if crash else {}
    status = {"name": "main", "ready": is_ready, "restartCount": len(last), "state": state, "lastState": last}
    ready = {"type": "Ready", "status": str(is_ready), "lastTransitionTime": _at(10)}
    spec = {"containers": [{"name": "main", **container}]}
    return {"metadata": {}, "spec": spec, "status": {"containerStatuses": [status], "conditions": [ready]}}


def _running(since_s):
    return {"running": {"startedAt": _at(since_s)}}


@pytest.mark.parametrize(("pods", "is_done"), [(2, False), (1, True)])
def test_a_ready_pod_of_the_old_version_does_not_count(pods, is_done):
    status = {"observedGeneration": 2, "replicas": pods, "updatedReplicas": 1, "availableReplicas": 1}
    live = {"kind": "Deployment", "metadata": {"generation": 2}, "spec": {}, "status": status}
    view = SimpleNamespace(controller=lambda _: live, is_complete=lambda _: True)
    assert rollout.is_rolled_out(view, _WEB) is is_done
    assert rollout.has_old_pods(live) is not is_done


def test_a_job_that_is_gone_is_done_only_if_it_has_succeeded():
    (job,) = inventory_of(made("Job", "migrate", "batch/v1", spec=deployment("web", "web:1")["spec"])).workloads
    view = WorkloadView(Mock(**{"store.return_value.get.return_value": None}))
    assert not rollout.is_rolled_out(view, job)
    view.done_jobs.add(job.id)
    assert rollout.is_rolled_out(view, job)


def test_without_a_probe_a_container_must_outlast_its_last_crash():
    crash = {"exitCode": 1, "startedAt": _at(-12), "finishedAt": _at(-4)}
    assert rollout.is_steady(_pod(_running(0), readinessProbe={}), _START_S + 1)
    assert [rollout.is_steady(_pod(_running(0)), _START_S + age_s) for age_s in (1, 6)] == [False, True]
    assert [rollout.is_steady(_pod(_running(0), crash=crash), _START_S + age_s) for age_s in (6, 13)] == [False, True]


def test_one_crash_is_no_failure_and_nor_is_one_that_a_new_run_has_followed():
    crash = {"exitCode": 1, "startedAt": _at(3), "finishedAt": _at(4)}
    assert rollout.crashed_at_s(_pod({"waiting": {}}, crash=crash)) == _START_S + 3
    assert not rollout.crashed_at_s(_pod({"terminated": crash}))
    assert not rollout.crashed_at_s(_pod(_running(5), crash=crash))


def test_a_new_pod_is_overdue_only_by_the_start_of_an_old_one():
    def is_overdue(age_s, *old):
        view = SimpleNamespace(pods=lambda _: [*old, _pod(_running(100))])
        return rollout.overdue(view, _WEB, _START_S + 100 + age_s) > 1

    old = _pod(_running(0), is_ready=True)
    assert (is_overdue(45, old), is_overdue(100, old), is_overdue(100)) == (False, True, False)
