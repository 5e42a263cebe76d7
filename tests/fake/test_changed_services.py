"""Scenarios on a modelled platform whose topology has services added, removed and renamed."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from sim.scenarios.platform.bad_messages import bad_messages
from sim.scenarios.throughput.capacity_model import capacity_model
from sim.scenarios.throughput.knee import Ladder

from sim.checks import operations as ops
from sim.clock import SteppedClock
from sim.documented.checks.judging import judge
from sim.documented.record import ScenarioResult
from sim.documented.run.scenario_runner import ScenarioRunner
from sim.documented.run.selection import applicable, select
from sim.documented.servers.planning.pods import build_plan
from sim.history import History, only
from sim.scenario import Evidence, Scenario
from sim.scenarios import scenarios_for
from sim.topology.model import Topology
from sim.verdict import Status
from tests.changed_services import changed_topology
from tests.memory.images import fake_images
from tests.memory.platform import FakePlatform

_PATTERNS = ("contract", "platform/[a-p]*", "isolation/tokens-*", "conformance/prometheus-targets-up")
_LONG = ("platform/bad-messages", "platform/gateway-errors", "platform/orders-killed-at-commit", "platform/last-items")


def _played(topology: Topology, scenarios: Sequence[Scenario]) -> tuple[FakePlatform, History]:
    """Run them all on one platform and reset it in between, as ``sim run`` does."""
    clock, history = SteppedClock(), History()
    plan = build_plan(topology, "development", fake_images(topology), "192.0.2.0/24")
    platform = FakePlatform(topology, plan, clock, seed=1)
    ScenarioRunner(topology, platform, clock, 1, history, clock.now_s(), resets=True).run(scenarios, lambda *_: None)
    return platform, history


def run_scenarios(topology: Topology, scenarios: Sequence[Scenario]) -> Mapping[str, ScenarioResult]:
    images, (_, history) = fake_images(topology), _played(topology, scenarios)
    return {s.name: judge(s, Evidence(history.of(s.name), topology, "development", images)) for s in scenarios}


def test_scenarios_pass_on_a_topology_with_changed_services() -> None:
    topology = changed_topology(
        added=["loyalty"], removed=["newsletters"], deployed_as={"orders": "purchases"}, called={"questions": "faq"}
    )
    plan = build_plan(topology, "development", fake_images(topology), "192.0.2.0/24")
    chosen, _ = applicable(
        select(scenarios_for(topology), _PATTERNS), topology, "development", {server.kind for server in plan.servers}
    )
    short = [scenario for scenario in chosen if scenario.name not in _LONG]
    results = run_scenarios(topology, [*short, bad_messages(300)])
    assert {"contract/loyalty", "contract/faq", "platform/orders", "platform/bad-messages"} <= set(results)
    assert {name: result.reason for name, result in results.items() if result.verdict is not Status.PASS} == {}


def test_routing_probes_leave_no_dead_letters_with_a_service_that_takes_every_event() -> None:
    topology = changed_topology(added=["loyalty"])
    platform, history = _played(topology, [scenarios_for(topology)["conformance/broker-exchange-topic"]])
    assert only(history.of("conformance/broker-exchange-topic"), ops.ROUTE)
    assert platform.servers.broker().depths()["loyalty-service.dead-letter"] == 0


def test_recorded_visit_leaves_out_the_journey_of_a_removed_service() -> None:
    """Five of a hundred visits subscribe to the newsletter, each with one of the 385 requests."""
    scenario = capacity_model(Ladder((10.0,), 1.0))
    _, history = _played(changed_topology(removed=["newsletters"]), [scenario])
    (visit,) = only(history.of(scenario.name), ops.MIX)
    assert visit.detail["requests"] == 380 / 95
