"""What counts as tested, and when a step has no evidence."""

from __future__ import annotations

from collections.abc import Sequence

import pytest

from sim.history import Observation, Outcome
from sim.result import Step
from sim.verify.checks.coverage import coverage_of
from sim.verify.checks.judge import LIVE_STEPS, Evidence, judge_step
from sim.verify.checks.outcome import no_evidence
from sim.verify.events import operations as ops
from tests.unit.samples.verify_live_sample import Object, seen
from tests.unit.verify.checks.conditions.histories import changed, verdicts
from tests.unit.verify.checks.test_survives import DATABASE, SHOP, WEB, drill, unread, with_ledger

_CLUSTER = seen(ops.CLUSTER, "", part=ops.STARTS, shared=False)


def _started(workload: Object, **detail: object) -> Observation:
    return seen(ops.START, workload, part=ops.STARTS, **{"own_program": True, "stand_ins": []} | detail)


def _lacks_evidence(step: Step, *history: Observation, steps: Sequence[Step] = LIVE_STEPS) -> bool:
    results = judge_step(step, steps, Evidence([_CLUSTER, *history], SHOP, None), finished=True)
    return verdicts(results, no_evidence(step).name) == "UNKNOWN"


@pytest.mark.parametrize(
    ("drilled", "lacks_evidence"),
    [
        pytest.param(drill(WEB, gap_s=0), False, id="the application"),
        pytest.param(drill(DATABASE, gap_s=0), True, id="only a stand-in"),
        pytest.param(changed(drill(WEB, gap_s=0), "inject", Outcome.FAILED), True, id="the fault was refused"),
    ],
)
def test_step_5_needs_an_application_that_was_disrupted(drilled, lacks_evidence):
    assert (
        _lacks_evidence(Step.SURVIVES, _started(WEB), _started(DATABASE, own_program=False), *drilled) == lacks_evidence
    )


@pytest.mark.parametrize(("history", "drilled"), [(with_ledger(loses=False), 1), (unread(rig_error=True), 0)])
def test_a_server_counts_as_drilled_only_if_its_data_was_read_afterwards(history, drilled):
    coverage = coverage_of([_CLUSTER, _started(DATABASE), *history], SHOP)
    assert (coverage.disrupted, coverage.drilled_servers) == (1, drilled)
