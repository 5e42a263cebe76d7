"""The pod metrics on real containers: kube-state-metrics where it was built, its stand-in otherwise."""

from __future__ import annotations

from collections.abc import Iterator

import pytest
from sim.scenarios.observability.pod_state import SCENARIOS

from sim.documented.backends.preparing import StackOptions, prepare
from sim.documented.containers.lifecycle import start_stack
from sim.documented.containers.stack import DocumentedStack
from sim.engine.connection import connect
from sim.servers.exposition import samples
from sim.support.waiting import poll
from sim.topology.load import read_topology_file
from sim.verdict import Status
from tests.docker.platform.order_controls_helpers import played
from tests.docker.stacks.restarts_helpers import Silent

_KIND = "kube-state-metrics"
_BY_NAME = {scenario.name.removeprefix("observability/state-"): scenario for scenario in SCENARIOS}
_REPORTED_S = 120.0


@pytest.fixture(scope="module")
def stack(tmp_path_factory: pytest.TempPathFactory) -> Iterator[DocumentedStack]:
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("XDG_STATE_HOME", str(tmp_path_factory.mktemp("state")))
        client, options = connect(), StackOptions(only=(_KIND, "redis", "node-exporter"))
        with start_stack(client, prepare(client, read_topology_file(None), options, print), Silent()) as started:
            yield started


@pytest.mark.parametrize("name", ["restart", "readiness", "limits"])
def test_pod_metrics_agree_with_the_engine(stack: DocumentedStack, name: str) -> None:
    result = played(stack, _BY_NAME[name], seed=1)
    assert result.verdict is Status.PASS, (result.reason, result.evidence)


def test_real_program_follows_its_api_through_a_replacement_of_that(stack: DocumentedStack) -> None:
    """Its watches break, and it lists again. The metric is one that the stand-in does not have."""
    if stack.plan.server(_KIND).image.software != _KIND:
        pytest.skip(f"{_KIND} is built on request only: sim images ensure {_KIND} --from-source {_KIND}")

    def sink_containers() -> set[str]:
        found = samples(stack.servers.exporter(_KIND).metrics(), "kube_pod_container_info")
        return {sample.labels["container_id"] for sample in found if sample.labels["container"] == "alert-sink"}

    before = poll(sink_containers, stack.clock, deadline_s=_REPORTED_S)
    stack.control.renew("alert-sink")
    after = poll(sink_containers, stack.clock, deadline_s=_REPORTED_S, satisfied=lambda found: found - before)
    assert (len(before), len(after), before & after) == (1, 1, set())
