"""The rendered monitoring on the real Prometheus Operator. The first run compiles it."""

from __future__ import annotations

import random
from collections.abc import Iterator

import pytest
from sim.scenarios.kubernetes.monitoring import SCENARIOS

from sim.clock import SystemClock
from sim.cluster.operators.real.prometheus_operator import OPERATOR
from sim.cluster.running import RunningCluster
from sim.documented.kubernetes.under_test import BareCluster, ClusterAccess
from sim.engine.images.ensure import ensure_images
from sim.history import History
from sim.scenario import Evidence, Scenario, ScenarioContext
from sim.topology.load import read_topology_file
from sim.verdict import Status, Verdict

_ENVIRONMENT = "production"
_each_scenario = pytest.mark.parametrize("scenario", SCENARIOS, ids=lambda each: each.name)


@pytest.fixture
def bare(shared_cluster: RunningCluster) -> Iterator[BareCluster]:
    ensure_images(OPERATOR.components, say=print)
    found = BareCluster(ClusterAccess(shared_cluster, read_topology_file(None)), _ENVIRONMENT)
    yield found
    assert not found.reset().problem


def _verdict(bare: BareCluster, scenario: Scenario) -> Verdict:
    topology, clock = bare.cluster.document.topology, SystemClock()
    context = ScenarioContext(
        scenario.name,
        topology,
        bare.plan,
        bare.servers,
        bare.control,
        clock,
        random.Random(1),  # noqa: S311 - reproducible, not secret
        History(),
        clock.now_s(),
        given_cluster=bare.cluster,
    )
    scenario.run(context)
    return scenario.judge(Evidence(tuple(context.history), topology, _ENVIRONMENT, {}))


@_each_scenario
def test_the_rendered_monitoring_passes(bare: BareCluster, scenario: Scenario) -> None:
    verdict = _verdict(bare, scenario)
    assert verdict.status is Status.PASS, verdict.evidence


@_each_scenario
def test_a_misspelt_field_in_a_service_monitor_fails_with_its_file(bare: BareCluster, scenario: Scenario) -> None:
    files = bare.cluster.overlay(_ENVIRONMENT).parents[1].rglob("*.yaml")
    file = next(each for each in files if "honorLabels:" in each.read_text())
    file.write_text(file.read_text().replace("honorLabels:", "honourLabels:", 1))

    verdict = _verdict(bare, scenario)

    assert verdict.status is Status.FAIL, verdict.evidence
    assert 'unknown field "spec.endpoints[0].honourLabels"' in verdict.reason
    assert file.name in verdict.reason
