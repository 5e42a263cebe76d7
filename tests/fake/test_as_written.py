"""The scenarios that run the document as written, and the corrections that other results name."""

from __future__ import annotations

from dataclasses import replace
from fnmatch import filter as matching

import pytest
from sim.scenarios.as_written import table
from sim.scenarios.as_written.checks.damage import Demonstration, DocumentForm
from sim.scenarios.corrections import DEPENDENTS

from sim.checks import operations as ops
from sim.documented.checks.closing import verdict_of
from sim.documented.checks.corrections import must_change
from sim.documented.checks.judging import judge
from sim.history import Observation, Outcome
from sim.scenario import Capability, Evidence
from sim.scenarios import SCENARIOS
from sim.topology.load import parse_topology
from sim.topology.model import Topology
from sim.verdict import Status, Subject
from tests.fake.platform_rehearsal import FakePlatformRun, topology
from tests.memory.images import fake_images

_CHECKS = {scenario.name: scenario.judge for scenario in table.SCENARIOS if isinstance(scenario.judge, Demonstration)}
_MODELLED = [
    scenario.name
    for scenario in table.SCENARIOS
    if not scenario.cluster and Capability.STOCK_SERVERS not in scenario.capabilities
]


def _extended(text: str) -> Topology:
    return parse_topology(f"schema: 1\nextends: ecommerce\n{text}\n", "own.yaml")


def test_every_harmful_contradiction_has_a_scenario() -> None:
    """But C5, which limits/mysql-stock shows, C7, which needs a registry, and C8, which is plain to read."""
    harmful = {entry.id for entry in topology().contradictions if must_change(entry.id, topology())}
    assert {check.contradiction for check in _CHECKS.values()} == harmful - {"C5", "C7", "C8"}


@pytest.mark.parametrize("name", _MODELLED)
def test_the_damage_is_a_known_contradiction_that_fails_only_a_strict_run(name: str) -> None:
    run = FakePlatformRun(SCENARIOS[name])
    servers = run.platform.servers
    before = (servers.object_store().buckets(), servers.broker().depths())
    result = run.execute()
    assert (result.verdict, result.contradiction) == (Status.FAIL, _CHECKS[name].contradiction), result.evidence
    assert (result.about, result.corrections) == (Subject.DOCUMENT, ())
    assert (verdict_of([result], strict=False), verdict_of([result], strict=True)) == (Status.PASS, Status.FAIL)
    assert (servers.object_store().buckets(), servers.broker().depths()) == before


@pytest.mark.parametrize("name", _CHECKS)
@pytest.mark.parametrize(
    ("as_written", "corrected", "status", "is_known"),
    [
        ("damaged", "healthy", Status.FAIL, True),
        ("healthy", "healthy", Status.PASS, False),
        ("damaged", "damaged", Status.FAIL, False),
        ("healthy", "damaged", Status.FAIL, False),
        ("other", "healthy", Status.UNKNOWN, False),
        ("damaged", "other", Status.UNKNOWN, False),
        ("damaged", "untried", Status.UNKNOWN, False),
        ("empty", "healthy", Status.UNKNOWN, False),
        ("untried", "untried", Status.UNKNOWN, False),
    ],
)
def test_damage_is_the_contradictions_only_if_the_correction_prevents_it(
    name: str, as_written: str, corrected: str, status: Status, is_known: bool
) -> None:
    history = []
    for symptom in _CHECKS[name].symptoms:
        outcomes = {"healthy": {"a": symptom.healthy}, "other": {"a": "?"}, "empty": {}}
        outcomes["damaged"] = {"a": symptom.healthy, "b": symptom.damaged}
        for form, seen in ((DocumentForm.AS_WRITTEN, as_written), (DocumentForm.CORRECTED, corrected)):
            if seen in outcomes:
                detail = {"form": form.value, "outcomes": outcomes[seen], "said": ""}
                history.append(Observation(0.0, name, "rig", ops.TRIAL, symptom.name, Outcome.OK, detail))
    verdict = _CHECKS[name](Evidence(tuple(history), topology(), "development", {}))
    assert (verdict.status, bool(verdict.contradiction)) == (status, is_known)


def test_every_pattern_of_the_corrections_names_scenarios() -> None:
    assert DEPENDENTS.keys() <= {entry.id for entry in topology().contradictions}
    for patterns in DEPENDENTS.values():
        assert [pattern for pattern in patterns if not matching(SCENARIOS, pattern)] == []


@pytest.mark.parametrize(
    ("change", "about", "corrections"),
    [
        ("", Subject.SIM_SETTING, ("C36",)),
        ("cache: {args: [redis-server, --appendonly, 'yes']}", Subject.DOCUMENT, ()),
    ],
)
def test_a_durable_redis_is_the_documents_only_if_its_arguments_make_it_so(
    change: str, about: Subject, corrections: tuple[str, ...]
) -> None:
    run = FakePlatformRun(SCENARIOS["failover/cache-entries"])
    run.execute()
    own = _extended(change)
    result = judge(run.scenario, Evidence(run.observations, own, "development", fake_images(own)))
    assert (result.verdict, result.about, result.corrections) == (Status.PASS, about, corrections)
    assert must_change("C36", own) is bool(corrections)


@pytest.mark.parametrize(("environment", "corrections"), [("development", ()), ("production", ("C6",))])
def test_a_correction_is_named_only_where_it_is_made(environment: str, corrections: tuple[str, ...]) -> None:
    run = FakePlatformRun(SCENARIOS["conformance/databases-binary-log"], environment)
    assert run.execute().corrections == corrections


def test_the_users_own_policies_have_no_corrections() -> None:
    run = FakePlatformRun(SCENARIOS["isolation/broker-ports"])
    assert run.execute().corrections == ("C12", "C21")
    result = run.judged(replace(seen, detail={**seen.detail, "own_policies": True}) for seen in run.observations)
    assert (result.about, result.corrections) == (Subject.YOURS, ())


@pytest.mark.parametrize(("drill", "delay_s"), [("mysql-commits", 45), ("cache-entries", 5), ("object-store-puts", 0)])
def test_a_restart_has_the_delay_of_the_documented_probe(drill: str, delay_s: float) -> None:
    assert FakePlatformRun(SCENARIOS[f"failover/{drill}"]).execute().probe_delay_s == delay_s


def test_another_platform_is_not_asked_to_change_the_document() -> None:
    own = parse_topology("schema: 1\nextends: ecommerce-servers\nservices: {web: {name: web}}\n", "own.yaml")
    assert own.contradictions
    assert [entry.id for entry in own.contradictions if must_change(entry.id, own)] == []
