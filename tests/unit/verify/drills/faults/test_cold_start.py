"""The order of a cold start and its runs of the Jobs, on a cluster's objects in memory."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any

import pytest

from sim.cluster.resources import JOBS, PODS, Resource
from sim.verify.checks.survives.cold_start import judge_cold_start
from sim.verify.drills.drill import Attempt
from sim.verify.drills.faults import cold_start
from sim.verify.drills.plan import plan
from sim.verify.drills.survey import Survey
from sim.verify.events import operations as ops
from sim.verify.observers.clients import needs_of
from tests.unit.samples.verifications.verify_cluster_sample import Sample, pod_of
from tests.unit.samples.verifications.verify_live_sample import Object, deployment, env, known, outcomes, seen, service

_PVC = {"volumes": [{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}]}
DB = deployment("db", "mysql:8.0", pod=_PVC, volumeMounts=[{"name": "data", "mountPath": "/var/lib/mysql"}])
WEB = deployment("web", env=env(DB_HOST="db"))
JOB = deployment("migrate", env=env(DB_HOST="db")) | {"kind": "Job", "apiVersion": "batch/v1"}
_RUNNING = [{"name": "main", "ready": True, "restartCount": 0, "state": {"running": {}}}]


@dataclass
class Scaling(Sample):
    """Its controllers act at once. A Job completes if the database has a pod; otherwise it fails or ``waits``."""

    waits: bool = False

    def patch(self, resource: Resource, namespace: str, name: str, change: Object) -> None:
        live: Any = self.store(resource).get(namespace, name)
        self.put(resource, live | {"spec": live["spec"] | change["spec"]})
        wanted = change["spec"]["replicas"]
        self.store(PODS).update("ADDED" if wanted else "DELETED", pod_of(live, 0, containerStatuses=_RUNNING))
        self.sent.append(("start" if wanted else "stop", name))

    def create(self, resource: Resource, new: Object) -> None:
        state = "Complete" if self.store(PODS).get("shop", "db-0") else "" if self.waits else "Failed"
        conditions = [{"type": state, "status": "True", "reason": "BackoffLimitExceeded"}]
        self.put(resource, new | {"status": {"conditions": conditions}})
        self.put(PODS, pod_of(new, 0, containerStatuses=_RUNNING))
        self.sent.append(("start", new["metadata"]["name"]))


@pytest.mark.parametrize(("waits", "expected"), [(False, "error"), (True, "PASS")])
def test_programs_and_jobs_start_before_their_server_and_a_failed_job_gets_a_control(
    waits: bool, expected: str
) -> None:
    sample = Scaling(shared=False, waits=waits)
    platform = sample.run(DB, WEB, JOB, service("db", 3306))
    platform.applied = {known(JOB): JOB}
    platform.recorder.history.append(seen(ops.START, JOB, part=ops.STARTS))
    survey = Survey(platform.view, platform.inventory, platform.real_servers(), (), None, needs_of(platform))
    (planned,) = plan([cold_start.DRILL], survey, platform.running())
    attempt = Attempt(platform, platform.recorder.of("cold start"), planned.targets, lambda: None)

    hits = cold_start.DRILL.inject(attempt)
    cold_start.DRILL.restore(attempt, list(hits))

    assert [(each.refusal, each.is_over()) for each in hits.values()] == [("", True)] * 2
    started = list(dict.fromkeys(name for what, name in sample.sent[2:] if what == "start"))
    assert sample.sent[:2] == [("stop", "db"), ("stop", "web")]
    assert started == ["web", "migrate-early", "db", *["migrate-control"] * (not waits)]
    assert ("DELETE", JOBS.path("shop", "migrate-early")) in sample.sent
    assert ("DELETE", JOBS.path("shop", "migrate")) not in sample.sent
    results = judge_cold_start(list(platform.recorder.history), platform.inventory)
    assert outcomes(results, "job-gives-up") == [(expected, "migrate")]
