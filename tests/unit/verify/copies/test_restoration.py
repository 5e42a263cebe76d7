"""Where workloads may be installed anew, and what counts as no steady state."""

from __future__ import annotations

from unittest.mock import Mock

import pytest

from sim.load.pacing import Progress
from sim.verify.drills.loads import Loads
from sim.verify.drills.restoration import Restoration
from tests.unit.samples.verifications.verify_cluster_sample import Sample
from tests.unit.verify.checks.survives.clients_helpers import WEB


@pytest.mark.parametrize(
    ("is_shared", "is_kept", "is_applied", "is_possible"),
    [
        pytest.param(False, False, True, True, id="a cluster that ends with the run"),
        pytest.param(False, True, True, False, id="a kept cluster or a stack"),
        pytest.param(True, False, True, False, id="the user's cluster"),
        pytest.param(False, False, False, False, id="an operator's workload"),
    ],
)
def test_no_data_is_removed_that_somebody_may_want(is_shared, is_kept, is_applied, is_possible):
    cluster = Sample(shared=is_shared)
    cluster.kept = Mock() if is_kept else None
    platform = cluster.run(WEB)
    platform.applied = {workload.id: {} for workload in platform.workloads if is_applied}

    assert Restoration(Mock(), platform).is_possible == is_possible


@pytest.mark.parametrize(
    ("confirmed_s", "attempted", "is_steady"),
    [
        pytest.param(range(80, 100), 21, True, id="one has failed"),
        pytest.param(range(80, 100), 40, False, id="half have failed"),
        pytest.param(range(60, 80), 20, False, id="they have stalled"),
        pytest.param((), 0, False, id="none"),
    ],
)
def test_the_steady_state_before_a_fault(confirmed_s, attempted, is_steady):
    (web,) = Sample().run(WEB).workloads
    attempt = Mock(**{"recorder.clock.now_s.return_value": 100.0})
    writes = Progress(0.0, attempted=attempted, confirmed_sent_s=list(confirmed_s))

    assert bool(Loads(Mock(), attempt, {web.id: [writes]}).why_unsteady()) != is_steady
