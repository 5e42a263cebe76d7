"""Every network isolation scenario on modelled pods."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace

import pytest
from sim.scenarios.isolation.edges import SCENARIOS as EDGES
from sim.scenarios.isolation.policy_tests import SCENARIOS as POLICY_TESTS
from sim.scenarios.isolation.table import NETWORK

from sim.checks import operations as ops
from sim.scenario import Scenario
from sim.verdict import Status
from tests.fake.drill_rehearsal import Drill, Sabotage, judged, run
from tests.fake.sabotages.network_sabotages import SABOTAGES, no_policies
from tests.memory.platform import FakePlatform

BY_NAME: Mapping[str, Scenario] = {scenario.name: scenario for scenario in NETWORK}
NAMES = tuple(BY_NAME)
_SMALL = tuple(name for name in NAMES if not name.startswith("isolation/edges"))
_SMALL_ON_STACK = tuple(s.name for s in EDGES if s.name in _SMALL)
_WITH_CONTROL = tuple(name for name in NAMES if name != "isolation/names-under-policies")
"""``names-under-policies`` needs no separate control: it resolves names with and without the policy that allows it."""


def _run(name: str, sabotage: Sabotage | None = None) -> Drill:
    return run(BY_NAME[name], sabotage)


class _Drills(dict[str, Drill]):
    """Runs a scenario when a test first needs it: a pytest-xdist worker has the tests of some scenarios only."""

    def __missing__(self, name: str) -> Drill:
        self[name] = _run(name)
        return self[name]


@pytest.fixture(scope="module")
def drills() -> Mapping[str, Drill]:
    """Each scenario's run on a network that enforces the policies."""
    return _Drills()


_every_scenario = pytest.mark.parametrize("name", NAMES)
_small_scenarios = pytest.mark.parametrize("name", _SMALL)


def test_every_scenario_has_a_claim_a_section_and_a_source() -> None:
    assert len(POLICY_TESTS) >= 30
    assert len(EDGES) >= 10
    assert all(s.claim.endswith(".") and s.section and s.source for s in NETWORK)


@_every_scenario
def test_scenario_passes_when_the_policies_are_enforced(name: str, drills: Mapping[str, Drill]) -> None:
    result = drills[name].result
    assert result.verdict is Status.PASS, (result.reason, result.evidence)
    assert result.numbers["breaches"] == 0


@pytest.mark.parametrize("name", _WITH_CONTROL)
def test_control_is_closed_and_opened_and_listed_in_the_evidence(name: str, drills: Mapping[str, Drill]) -> None:
    assert [o.detail["phase"] for o in drills[name].of(ops.CANARY)] == ["closed", "open"]
    assert sum(line.startswith("control:") for line in drills[name].result.evidence) == 2


@pytest.mark.parametrize(("name", "sabotage"), [(n, sabotage) for n, many in SABOTAGES.items() for sabotage in many])
def test_scenario_fails_on_each_of_its_sabotages(name: str, sabotage: Sabotage) -> None:
    result = _run(name, sabotage).result
    assert result.verdict is Status.FAIL, (result.reason, result.evidence[:5])
    assert result.evidence


def test_every_scenario_has_a_sabotage() -> None:
    """Without one, nothing shows that the scenario can fail."""
    assert set(SABOTAGES) == set(NAMES)


@_every_scenario
def test_empty_history_is_unknown(name: str) -> None:
    assert judged(BY_NAME[name], ()).verdict is Status.UNKNOWN


@_small_scenarios
def test_history_without_one_probed_edge_is_unknown(name: str, drills: Mapping[str, Drill]) -> None:
    seen = drills[name].observations
    pairs = [o for o in seen if o.op in {ops.EDGES, ops.NAME}]
    for missing in (pairs[0], pairs[len(pairs) // 2], pairs[-1]):
        result = judged(BY_NAME[name], [o for o in seen if o is not missing])
        assert result.verdict is Status.UNKNOWN, missing


@_small_scenarios
@pytest.mark.parametrize("answered", [0, 3, 100])
def test_prober_that_dies_after_some_probes_is_unknown(name: str, answered: int) -> None:
    """It dies at once, during the control, or halfway through."""

    def kill_prober(platform: FakePlatform) -> None:
        platform.control.flaws.prober_lives = answered

    assert _run(name, kill_prober).result.verdict is Status.UNKNOWN


@pytest.mark.parametrize("name", sorted(set(_SMALL) & set(_WITH_CONTROL)))
@pytest.mark.parametrize("phase", ["open", "closed"])
def test_control_seen_only_open_or_only_closed_is_unknown(name: str, phase: str, drills: Mapping[str, Drill]) -> None:
    result = judged(BY_NAME[name], [o for o in drills[name].observations if o.detail.get("phase") != phase])
    assert result.verdict is Status.UNKNOWN
    assert phase in result.reason


def test_network_that_loses_all_replies_is_unknown_not_isolated() -> None:
    def cut(platform: FakePlatform) -> None:
        platform.control.flaws.replies_lost = True

    for name in ("isolation/policy-default-deny-both", "isolation/own-database-only"):
        assert _run(name, cut).result.verdict is Status.UNKNOWN


@pytest.mark.parametrize("name", _SMALL_ON_STACK)
@pytest.mark.usefixtures("unnoticed_deaths")
def test_killed_servers_are_unknown_not_isolated(name: str) -> None:
    def kill(platform: FakePlatform) -> None:
        for spec in platform.plan.servers:
            platform.control.kill(spec.name)

    result = _run(name, kill).result
    assert result.verdict is Status.UNKNOWN
    assert "down" in result.reason


@pytest.mark.usefixtures("unnoticed_deaths")
def test_paused_server_is_unknown_not_isolated() -> None:
    """Its port accepts connections, but nothing answers."""
    result = _run("isolation/cache-edges", lambda p: p.control.pause("redis")).result
    assert result.verdict is Status.UNKNOWN
    assert "silent" in result.reason


@pytest.mark.parametrize("name", _SMALL_ON_STACK)
def test_stack_started_with_no_policies_option_is_unknown(name: str) -> None:
    def disable_policies(platform: FakePlatform) -> None:
        platform.control.policies = None

    result = _run(name, disable_policies).result
    assert result.verdict is Status.UNKNOWN
    assert "--no-policies" in result.reason


def test_user_policies_that_allow_everything_fail() -> None:
    """Policies given by the user are judged by what the document requires."""

    def remove_policies(platform: FakePlatform) -> None:
        platform.control.policies = ()

    assert _run("isolation/own-database-only", remove_policies).result.verdict is Status.FAIL


def test_breach_names_port_and_the_directions_that_should_block_it() -> None:
    result = _run("isolation/cache-edges", no_policies).result
    wanted = "e-commerce-dev/sav-service → e-commerce-dev/redis TCP 6379: denied by the policies (egress and ingress)"
    lines = "\n".join(result.evidence)
    assert "denied by the policies" in lines
    assert wanted.partition(":")[2][:24] in lines


def test_policies_that_the_rig_applied_too_slowly_are_unknown(drills: Mapping[str, Drill]) -> None:
    name = "isolation/policy-named-port"
    slow = [
        replace(o, detail={**o.detail, "spent_s": 7.4}) if o.op == ops.ENFORCED else o
        for o in drills[name].observations
    ]
    result = judged(BY_NAME[name], slow)
    assert result.verdict is Status.UNKNOWN
    assert any("sim took 7.4 s" in line for line in result.evidence), result.evidence


@pytest.mark.parametrize("name", ["isolation/policy-expressions", "isolation/broker-ports"])
def test_stack_has_its_own_policies_again_after_the_run(name: str) -> None:
    drill = _run(name)
    assert drill.platform.control.policies == drill.platform.plan.policies
