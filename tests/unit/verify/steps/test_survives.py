"""Which workloads step 5 takes for running, on a cluster's objects in memory."""

from __future__ import annotations

import pytest

from sim.backends.kubernetes.resources import PODS
from sim.history import Outcome
from sim.verify.events import operations as ops
from sim.verify.steps.survives import still_running
from tests.unit.samples.verify_cluster_sample import Sample, pod_of
from tests.unit.samples.verify_live_sample import deployment, subject

WEB = deployment("web")


@pytest.mark.parametrize(
    ("start", "returns", "running", "waits"),
    [(Outcome.OK, True, ["web"], True), (Outcome.OK, False, [], True), (Outcome.FAILED, True, [], False)],
)
def test_a_workload_that_has_started_gets_time_to_be_ready_again(start, returns, running, waits):
    sample = Sample(shared=False)
    platform = sample.run(WEB)
    platform.recorder.of(ops.STARTS).record(ops.START, subject(WEB), start)
    sample.put(PODS, pod_of(WEB, 0, conditions=[{"type": "Ready", "status": "False"}]))
    if returns:
        sample.time.then = lambda: sample.put(PODS, pod_of(WEB, 0))
    began_s = sample.time.now_s()

    assert [each.name for each in still_running(platform)] == running
    assert (sample.time.now_s() > began_s) is waits
