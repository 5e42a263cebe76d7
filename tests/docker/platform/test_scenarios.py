"""The scenarios of the gateway and the services on a whole real platform, as it is and spoiled by hand."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace

import pytest
from sim.scenarios.contract import table as contract
from sim.scenarios.edge import outages
from sim.scenarios.edge import table as edge
from sim.scenarios.observability import boards
from sim.scenarios.platform import table as services
from sim.scenarios.platform.bad_messages import bad_messages
from sim.scenarios.platform.commit_kills import orders_killed_at_commit
from sim.scenarios.secrets import table as secrets

from sim.clock import SystemClock
from sim.documented.checks.judging import judge
from sim.documented.containers.stack import DocumentedStack
from sim.documented.record import ScenarioResult
from sim.documented.run.needed_servers import NeededServers
from sim.documented.run.scenario_runner import ScenarioRunner
from sim.history import History
from sim.scenario import Evidence, Scenario
from sim.scenarios import SCENARIOS
from sim.topology.load import parse_topology
from sim.topology.resolved_image import ResolvedImage
from sim.verdict import Status
from tests.docker.deadlines import DEADLINE_S

# Floods and kills as they are, only fewer: the full numbers are a run's.
_FEWER = (bad_messages(600), orders_killed_at_commit(3))
# Certificates are renewed once a minute, and run out in three.
_EDGE = tuple(scenario for scenario in edge.SCENARIOS if not scenario.expected_duration_s)
_SCENARIOS = {
    "alerts/calm": SCENARIOS["alerts/calm"],
    **{scenario.name: scenario for table in (contract, services, boards, secrets) for scenario in table.SCENARIOS},
    **{scenario.name: scenario for scenario in _EDGE},
    **{scenario.name: scenario for scenario in _FEWER},
}
# A flood must last until it has used up the client's burst.
_LONGER = {"edge/rate-limit": {"longest_s": DEADLINE_S}}


@pytest.fixture
def stronger_faults(monkeypatch: pytest.MonkeyPatch) -> None:
    """So that each takes effect. The time limits are the product's own."""
    # The breaker races the health check.
    monkeypatch.setattr(outages, "_KILLS", 6)


def _played(stack: DocumentedStack, scenario: Scenario) -> ScenarioResult:
    topology = parse_topology(stack.saved.topology, "the stack's topology")
    clock, history = SystemClock(), History()
    ScenarioRunner(topology, stack, clock, 1, history, clock.now_s()).run([scenario], lambda *_: None)
    images: dict[str, ResolvedImage] = {server.kind: server.image for server in stack.plan.servers}
    evidence = Evidence(history.of(scenario.name), topology, stack.plan.environment, images)
    return judge(scenario, evidence)


# These must send faster than a limit, which a test beside them could prevent.
_FLOODS = ("edge/ban-floods", "edge/rate-limit", "edge/circuit-breaker")
# In these no checkout may run into the gateway's timeout of 5 s. Beside other work the slowest has taken 3 s.
_EVERY_CHECKOUT = ("secrets/rotation", "secrets/rotation-shared", "secrets/store-away")
# A ban must begin within a second, and end within two.
_TIMED_BANS = tuple(name for name in _SCENARIOS if name.startswith("edge/ban-"))
_ALONE = (*_FLOODS, *_EVERY_CHECKOUT, *_TIMED_BANS)
# The main job runs these as they are, also in test_registry_main_job.py.
_IN_THE_MAIN_JOB = {
    scenario.name for table in (contract, services) for scenario in table.SCENARIOS if scenario.essential
}


@pytest.mark.usefixtures("stronger_faults")
@pytest.mark.parametrize(
    "name",
    [
        pytest.param(name, marks=pytest.mark.alone if name in _ALONE else ())
        for name in _SCENARIOS
        if name not in _IN_THE_MAIN_JOB
    ],
)
def test_the_claim_holds_on_real_servers(platform: DocumentedStack, name: str) -> None:
    """PASS, with the services marked as stand-ins."""
    scenario = _SCENARIOS[name]
    result = _played(platform, replace(scenario, parameters={**scenario.parameters, **_LONGER.get(name, {})}))
    assert result.verdict is Status.PASS, (result.reason, result.evidence)


@contextmanager
def _permitted(stack: DocumentedStack, user: str, *patterns: str) -> Iterator[None]:
    """A broker user's rights, until the block is left."""
    node = stack.plan.of_kind("rabbitmq")[0]
    vhost = node.facts["vhost"]
    before = stack.servers.broker().permissions(vhost)[user]
    change = ("rabbitmqctl", "set_permissions", "-p", vhost, user)
    assert stack.engine.execute(node.name, (*change, *patterns))[0] == 0
    try:
        yield
    finally:
        assert stack.engine.execute(node.name, (*change, *before))[0] == 0


def test_a_mighty_broker_user_breaks_the_contract(platform: DocumentedStack) -> None:
    """Least privilege is asked of the broker itself, and what is too much is named."""
    with _permitted(platform, "payments-service", ".*", ".*", ".*"):
        result = _played(platform, _SCENARIOS["contract/payments"])
    assert result.verdict is Status.FAIL
    assert any("may configure, write, read everything" in line for line in result.evidence)


def test_a_service_that_hears_nothing_breaks_the_journey(
    platform: DocumentedStack, monkeypatch: pytest.MonkeyPatch
) -> None:
    """With newsletters frozen an order's mail is never written: the journey fails at that step, by name."""
    # A run would name the frozen container, and not try the journey.
    monkeypatch.setattr(NeededServers, "record_down", lambda *_: False)
    platform.control.pause("newsletters-service")
    try:
        result = _played(platform, _SCENARIOS["platform/shopping-journey"])
    finally:
        platform.control.unpause("newsletters-service")
    assert result.verdict is Status.FAIL
    assert any("every step of the saga is done" in line for line in result.evidence), result.evidence
