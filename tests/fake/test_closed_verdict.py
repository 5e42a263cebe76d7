"""``sim run`` passes only if each selected scenario has evidence, need not run, or is accepted."""

from __future__ import annotations

import json
from pathlib import Path
from xml.etree import ElementTree as ET

import pytest
import yaml
from click.testing import CliRunner, Result

from sim.checks.run_rules import RUN_RULES
from sim.cli.docs import docs
from sim.cli.runs.drill import drill
from sim.cli.runs.judge import judge
from sim.cli.runs.run import run
from sim.documented.record import Record, read_record
from sim.documented.report.answers import answers
from sim.documented.run.expectation import Accepted, broken_promises
from sim.errors import BadInput
from sim.not_checked import NotChecked
from sim.topology.load import parse_topology, topology_text

_QUICK = "conformance/cache-port"
_NEEDS_REAL_IMAGES = "as-written/init-script"
_ONE_NODE = "broker: {replicas: 1}"
_OWN_SERVICE = "services: {contacts: {image: contacts, transport: http, httpPort: 8000}}"


@pytest.fixture(autouse=True)
def _in_a_project(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("COLUMNS", "80")


def _topology(changes: str, base: str = "ecommerce") -> tuple[str, str]:
    Path("own.yaml").write_text(f"schema: 1\nextends: {base}\n{changes}\n")
    return "--topology", "own.yaml"


def _run(*arguments: str) -> Result:
    """Also asserts that the exit code, the record, JUnit, the page and ``sim judge`` agree."""
    done = CliRunner().invoke(run, ["--runtime", "fake", *arguments], catch_exceptions=False)
    verdict = {0: "PASS", 1: "FAIL", 3: "UNKNOWN"}[done.exit_code]
    assert _record().verdict == verdict
    totals = ET.parse("reports/latest/junit.xml").getroot().attrib  # noqa: S314 - our own file
    assert ("FAIL" if int(totals["failures"]) else "UNKNOWN" if int(totals["errors"]) else "PASS") == verdict
    assert f"<title>{verdict} " in Path("reports/latest/index.html").read_text(encoding="utf-8")
    again = json.loads(CliRunner().invoke(judge, ["reports/latest", "--json"]).stdout)
    assert (again["verdict"], again["differences"]) == (verdict, [])
    return done


def _record() -> Record:
    return read_record(Path("reports/latest/record.json"))


def _accept_as_printed(done: Result) -> None:
    lines = [line for line in done.stdout.splitlines() if line.startswith("- {rule:")]
    assert lines
    assert lines[0] in Path("reports/latest/index.html").read_text(encoding="utf-8")
    Path("sim-accepted.yaml").write_text("\n".join(lines))


def test_a_limit_of_the_backend_passes_unless_the_run_is_strict() -> None:
    done = _run(_QUICK, f"{_NEEDS_REAL_IMAGES}*")
    assert (done.exit_code, "1 was skipped." in done.stdout) == (0, True)
    assert {entry.name: entry.not_checked for entry in _record().entries} == {
        _QUICK: None,
        _NEEDS_REAL_IMAGES: NotChecked.NOT_ON_BACKEND,
    }
    assert CliRunner().invoke(judge, ["reports/latest", "--strict"]).exit_code == 3
    done = _run(_QUICK, f"{_NEEDS_REAL_IMAGES}*", "--strict")
    assert (done.exit_code, "omit --strict" in done.stdout) == (3, True)


@pytest.mark.parametrize(
    "arguments",
    [
        (_NEEDS_REAL_IMAGES,),
        ("failover/game-day", "--essential"),
        ("recovery/binary-log", "--env", "development"),
    ],
)
def test_a_named_scenario_that_does_not_run_is_unknown_until_it_is_accepted(arguments: tuple[str, ...]) -> None:
    done = _run(_QUICK, *arguments)
    assert (done.exit_code, f"UNKNOWN {arguments[0]}" in done.stdout) == (3, True)
    assert _run(_QUICK, f"{arguments[0]}*", *arguments[1:]).exit_code == 0
    _run(_QUICK, *arguments)
    _accept_as_printed(done)
    assert _run(_QUICK, *arguments).exit_code == 0


def test_a_named_scenario_is_unknown_also_when_nothing_else_runs() -> None:
    assert _run(_NEEDS_REAL_IMAGES).exit_code == 3


def test_a_pattern_of_which_nothing_applies_is_bad_input() -> None:
    with pytest.raises(BadInput, match="None of the matching scenarios"):
        _run("kubernetes/*")


def test_one_broker_node_fails_the_promise_until_it_is_accepted() -> None:
    arguments = (*_topology(_ONE_NODE), _QUICK, "failover/broker-leader")
    done = _run(*arguments)
    assert (done.exit_code, "it is 1, documented 3" in done.stdout) == (1, True)
    assert max(len(line) for line in done.stdout.partition("Skipped")[2].splitlines()) <= 80
    _accept_as_printed(done)
    assert _run(*arguments, "--strict").exit_code == 0


def test_a_drill_fails_the_promise_that_it_lacks() -> None:
    done = CliRunner().invoke(drill, ["broker-leader", "--runtime", "fake", *_topology(_ONE_NODE)])
    assert (done.exit_code, "broker.replicas" in done.stdout) == (1, True)


def test_the_answer_of_a_group_agrees_with_the_verdict() -> None:
    _run(*_topology(_ONE_NODE), "failover/cache-entries", "failover/broker-leader")
    (failover,) = answers(_record())
    assert (failover.verdict, failover.figures[-2:]) == ("FAIL", ("1 not run", "gives up broker.replicas"))


def test_a_run_without_patterns_answers_for_every_promise() -> None:
    topology = parse_topology("schema: 1\nextends: ecommerce\nspread: {overZones: false}", "own.yaml")
    assert broken_promises(topology, (), (), Accepted(), whole=False) == ()
    assert [one.key for one in broken_promises(topology, (), (), Accepted(), whole=True)] == ["spread.overZones"]


def test_a_promise_that_no_selected_scenario_tests_is_left_out() -> None:
    assert _run(*_topology(_ONE_NODE), _QUICK).exit_code == 0


def test_a_platform_of_its_own_may_have_one_broker_node() -> None:
    assert _run(*_topology(_ONE_NODE, "ecommerce-servers"), _QUICK, "failover/broker-leade?").exit_code == 0
    assert [one.not_checked for one in _record().left_out] == [NotChecked.NOT_IN_TOPOLOGY]


@pytest.mark.parametrize(("policy", "code", "corrections"), [("public-read", 1, ()), ("private", 0, ("C3",))])
def test_public_attachments_fail_and_claim_no_correction(policy: str, code: int, corrections: tuple[str, ...]) -> None:
    buckets = yaml.safe_load(topology_text())["objectStore"]["buckets"]
    buckets[1]["policy"] = policy
    done = _run(*_topology(f"objectStore: {json.dumps({'buckets': buckets})}"), "isolation/buckets-anonymous")
    assert (done.exit_code, _record().scenarios[0].corrections) == (code, corrections)
    assert any(one.contradiction == "C3" for one in _record().departures) is bool(corrections)


def test_an_own_service_leaves_open_only_what_calls_it_and_no_journey_replaces() -> None:
    products = _OWN_SERVICE.replace("contacts", "products")
    assert _run(*_topology(_OWN_SERVICE), _QUICK, "contract/contact?").exit_code == 0
    assert _run(*_topology(_OWN_SERVICE), _QUICK, "failover/service-*").exit_code == 3
    assert _run(*_topology(products), _QUICK, "failover/shop-gatewa?").exit_code == 3
    Path("sim.toml").write_text('[[journeys]]\nname = "a"\nwrite = {url = "http://products/new", body = "{id}"}')
    assert _run(*_topology(products), _QUICK, "failover/shop-gatewa?").exit_code == 0
    assert _run(*_topology(products), _QUICK, "failover/shop-gateway").exit_code == 3
    assert _run(*_topology(products), _QUICK, "secrets/store-awa?").exit_code == 3


@pytest.mark.parametrize(
    "name",
    [
        *("isolation/tokens-roles", "isolation/routes-internal", "alerts/crash-loop", "observability/tracing-delay"),
        *("observability/boards", "failover/shop-gateway", "secrets/environment", "secrets/sync", "limits/services"),
        *("throughput/checkouts", "throughput/gateway", "throughput/knee", "throughput/broker-loss"),
    ],
)
def test_a_scenario_runs_beside_services_that_it_need_not_call(name: str) -> None:
    other_routes = {"image": "own", "transport": "http", "httpPort": 8000}
    services = dict.fromkeys(("contacts", "questions", "sav"), other_routes)
    _run(*_topology(f"services: {json.dumps(services)}"), name)
    (result,) = _record().scenarios
    assert result.verdict == "PASS" or result.beyond_fidelity, result.reason


def test_an_unknown_result_can_be_accepted() -> None:
    arguments = ("--only", "redis", _QUICK, "conformance/broker-version")
    assert _run(*arguments).exit_code == 3
    Path("other.yaml").write_text("- {rule: scenario-untested, subject: conformance/broker-*, reason: No broker.}")
    done = _run(*arguments, "--accepted", "other.yaml")
    assert (done.exit_code, "No broker: conformance/broker-version" in done.stdout) == (0, True)


def test_expired_and_stale_entries_accept_nothing_and_are_noted() -> None:
    Path("sim-accepted.yaml").write_text(
        f"- {{rule: scenario-untested, subject: {_NEEDS_REAL_IMAGES}, reason: later, until: 2020-01-31}}\n"
        f"- {{rule: scenario-untested, subject: {_QUICK}, reason: it has run}}\n"
        "- {rule: promise-given-up, subject: broker.replicas, reason: it is kept}\n"
        "- {rule: scenario-untested, subject: failover/game-day, reason: not selected}\n"
        "- {rule: data-not-persistent, reason: of sim verify}\n"
    )
    done = _run(_QUICK, _NEEDS_REAL_IMAGES)
    assert done.exit_code == 3
    assert [line for line in range(1, 6) if f"sim-accepted.yaml:{line}:" in done.output] == [1, 2, 3]


@pytest.mark.parametrize(("extra", "code"), [(f"{_NEEDS_REAL_IMAGES}*", 0), (_NEEDS_REAL_IMAGES, 3)])
def test_merged_shards_keep_what_is_open(extra: str, code: int) -> None:
    codes = []
    for number in "12":
        arguments = ["--runtime", "fake", _QUICK, extra, "--shard", f"{number}/2", "--report", number]
        codes.append(CliRunner().invoke(run, arguments, catch_exceptions=False).exit_code)
    assert max(codes) == CliRunner().invoke(judge, ["1/latest", "2/latest"]).exit_code == code


@pytest.mark.parametrize("name", RUN_RULES)
def test_docs_explains_the_rule(name: str) -> None:
    printed = CliRunner().invoke(docs, [name]).output
    assert f"- rule: {name}" in printed
    assert max(map(len, printed.splitlines())) <= 80
