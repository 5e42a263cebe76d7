"""The scenarios ``kubernetes/*`` that need only the API server, on a real one."""

from __future__ import annotations

import random

from sim.scenarios.kubernetes.table import ON_THE_API_SERVER

from sim.clock import SystemClock
from sim.cluster.running import RunningCluster
from sim.documented.kubernetes.under_test import BareCluster, ClusterAccess
from sim.history import History
from sim.scenario import Evidence, ScenarioContext
from sim.topology.load import read_topology_file
from sim.verdict import Status

_ENVIRONMENT = "production"


def test_claims_about_the_production_overlay_hold_and_their_controls_fail(shared_cluster: RunningCluster) -> None:
    """One environment of three, for time: it has every kind of object."""
    document, clock = read_topology_file(None), SystemClock()
    environments = {_ENVIRONMENT: document.topology.environments[_ENVIRONMENT]}
    topology = document.topology.model_copy(update={"environments": environments})
    bare = BareCluster(ClusterAccess(shared_cluster, document), _ENVIRONMENT)
    for scenario in ON_THE_API_SERVER:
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
        verdict = scenario.judge(Evidence(tuple(context.history), topology, _ENVIRONMENT, {}))
        assert verdict.status is Status.PASS, (scenario.name, verdict.evidence)
