"""The verdict where sim has supplied servers or guessed values."""

from __future__ import annotations

import tomllib

import pytest

from sim.facts import Facts
from sim.not_checked import NotChecked
from sim.result import Origin, Step
from sim.verdict import Status
from sim.verify.checks.coverage import coverage_of
from sim.verify.checks.judge import VerifyEvidence, judge_step
from sim.verify.checks.outcome import not_checked, step_status
from sim.verify.checks.supplied import about_applications
from sim.verify.checks.survives.availability import SINGLE_POINT
from sim.verify.checks.survives.data.durability import WRITES_LOST
from sim.verify.checks.survives.journeys.rules import LOSES_WRITES
from sim.verify.checks.survives.recovery import NO_RETURN
from sim.verify.events import operations as ops
from sim.verify.report.supplied import SuppliedRow, supplied_sentence
from sim.verify.report.supplied_evidence import with_users
from sim.verify.report.supply_draft import settling_lines
from tests.unit.samples.verifications.verify_live_sample import (
    deployment,
    env,
    inventory_of,
    made,
    outcomes,
    seen,
    service,
    subject,
)

WEB, GATEWAY, OTHER = deployment("web"), deployment("gateway", env=env(API_URL="http://web")), deployment("other")
SERVER = deployment("supplied-mysql", "mysql:8.4")
SERVER["metadata"]["namespace"] = "sim-supplied"
INVENTORY = inventory_of(WEB, service("web", 80), GATEWAY, OTHER, SERVER)
GUESSES = [{"holder": "a.b", "keys": ["licence", "token"]}, {"server": "db.example.com", "kind": "mysql"}]


def start(workload, reason="", **detail):
    if reason:
        detail = {"reason": reason, "message": "", "container": "main", "definite": True, "log": "bad TOKEN"} | detail
    detail.setdefault("stand_ins", [])
    is_application = workload is not SERVER
    return seen(
        ops.START,
        workload,
        ok=not reason,
        part="starts",
        own_program=True,
        is_application=is_application,
        **detail,
    )


def history(*starts):
    return [seen(ops.CLUSTER, "", part="starts", shared=False), *starts]


def step_3(*starts):
    return judge_step(Step.STARTS, [Step.STARTS], VerifyEvidence(history(*starts), INVENTORY, None), finished=True)


def test_a_crash_on_guesses_is_not_checked_and_neither_is_that_of_its_client():
    starts = start(WEB, "CrashLoopBackOff", guesses=GUESSES), start(GATEWAY, "Unhealthy"), start(OTHER)
    results = step_3(*starts)
    assert [(each.status, bool(each.not_checked)) for each in results[:2]] == [(Status.UNKNOWN, True)] * 2
    assert (step_status(results, strict=False), step_status(results, strict=True)) == (Status.PASS, Status.UNKNOWN)
    assert coverage_of(history(*starts), INVENTORY).own_programs == 1


def test_it_is_no_pass_if_no_application_has_started():
    results = step_3(start(WEB, "CrashLoopBackOff", guesses=GUESSES), start(SERVER))
    assert step_status(results, strict=False) is Status.UNKNOWN


@pytest.mark.parametrize(
    "failure",
    [
        start(WEB, "CrashLoopBackOff"),
        start(WEB, "CreateContainerConfigError", guesses=GUESSES),
        start(WEB, "OOMKilled", guesses=GUESSES),
    ],
)
def test_a_failure_that_no_guess_explains_is_an_error(failure):
    assert outcomes(step_3(failure), "does-not-start") == [("error", "web")]
    assert not settling_lines([failure], INVENTORY)


@pytest.mark.parametrize(
    ("log", "missed", "verdict"),
    [
        ("URLError: [Errno -2] Name or service not known", ["licence.example.org"], "UNKNOWN"),
        ("HTTPError: 501 Not Implemented", ["licence.example.org"], "UNKNOWN"),
        ("URLError: [Errno -2] Name or service not known", [], "error"),
        ("ZeroDivisionError: division by zero", ["telemetry.example.org"], "error"),
    ],
)
def test_a_host_that_it_was_seen_to_miss_explains_only_a_failure_of_that_kind(log, missed, verdict):
    result, _ = step_3(start(WEB, "CrashLoopBackOff", log=log, missed_hosts=missed), start(OTHER))
    assert (result.severity if result.status is Status.FAIL else result.status) == verdict


def test_a_stand_in_for_a_supplied_server_is_no_pass():
    assert step_status(step_3(start(SERVER, stand_ins=["main"]), start(WEB)), strict=False) is Status.UNKNOWN
    assert step_status(step_3(start(SERVER), start(WEB)), strict=False) is Status.PASS


def test_the_draft_has_what_any_workload_has_missed_once():
    def missing(workload, server, **detail):
        return seen(ops.MISSING, workload, ok=False, part="starts", server=server, **detail)

    source = [{"holder": "web-env", "likely_source": {"compose": "web"}}]
    observations = [
        start(WEB, "CrashLoopBackOff", guesses=source),
        *(missing(workload, "api.example.com") for workload in (WEB, OTHER)),
        missing(OTHER, "LOGIN_URL", scheme="https", port=443, compose="keycloak"),
        missing(OTHER, "ldap.example.com", port=1389),
        missing(OTHER, "pay.example.com", is_supplied=True, method="GET", path='/a"b'),
    ]
    draft = settling_lines(observations, INVENTORY)
    assert tomllib.loads(draft)["supply"] == {
        "servers": {
            "api.example.com": {"answers": []},
            "LOGIN_URL": {"compose": "keycloak"},
            "ldap.example.com": {"image": "", "port": 1389},
        },
        "sources": {"web-env": {"compose": "web"}},
    }
    assert "asked for by web, other" in draft
    assert tomllib.loads(f"a = [{draft.split('#   ')[1].splitlines()[0]}]")["a"][0]["path"] == '/a"b'


def test_a_withheld_host_is_no_pass():
    assert step_status(step_3(start(WEB, withheld_hosts=["DB_HOST"])), strict=False) is Status.UNKNOWN
    assert step_status(step_3(start(WEB)), strict=False) is Status.PASS


@pytest.mark.parametrize(("host", "tables"), [("shop.example.com", {}), ("api.example.com", {"answers": []})])
def test_the_draft_puts_no_stub_in_the_place_of_the_deployments_own_route(host, tables):
    backend = {"service": {"name": "web", "port": {"number": 80}}}
    rule = {"host": "shop.example.com", "http": {"paths": [{"path": "/", "pathType": "Prefix", "backend": backend}]}}
    ingress = made("Ingress", "web", spec={"rules": [rule]}) | {"apiVersion": "networking.k8s.io/v1"}
    inventory = inventory_of(deployment("web"), service("web", 80), ingress)
    draft = settling_lines([seen(ops.MISSING, WEB, ok=False, part="starts", server=host)], inventory)
    assert tomllib.loads(draft) == ({"supply": {"servers": {host: tables}}} if tables else {})


def test_a_supplied_server_is_no_evidence_and_its_failure_is_sims():
    assert step_status(step_3(start(SERVER)), strict=False) is Status.UNKNOWN
    failure, _ = step_3(start(SERVER, "CrashLoopBackOff"), start(WEB))
    assert (failure.status, failure.origin, bool(failure.not_checked)) == (Status.UNKNOWN, Origin.SIM, False)
    coverage = coverage_of(history(start(SERVER), start(WEB)), INVENTORY)
    assert (coverage.workloads, coverage.stateful_servers) == (3, 0)


def test_writes_that_are_lost_at_a_supplied_server_are_its_clients_finding():
    needs = [seen(ops.DEPENDS, WEB, on=[subject(SERVER)])]
    results = [rule.failed(subject(SERVER), "") for rule in (SINGLE_POINT, WRITES_LOST, LOSES_WRITES)]
    assert [(each.rule.name, each.status, each.subject) for each in about_applications(results, needs, INVENTORY)] == [
        ("writes-lost", Status.UNKNOWN, subject(SERVER)),
        ("journey-loses-writes", Status.FAIL, subject(WEB)),
    ]


def test_the_lines_for_the_settings_are_toml_with_the_key_of_the_log_first():
    lines = settling_lines([start(WEB, "CrashLoopBackOff", guesses=GUESSES)], INVENTORY)
    assert tomllib.loads(lines) == {"supply": {"servers": {"db.example.com": {"kind": "mysql"}}, "values": {"a.b": {}}}}
    assert lines.index("token") < lines.index("licence")


def journey_into(store):
    place = {"workload": subject(store), "location": {"kind": "table", "name": "orders", "role": "stored"}}
    path = [subject(WEB), subject(SERVER)]
    return seen(ops.JOURNEY, "Journey order", part="survives", entries=[subject(WEB)], path=path, stores=[place])


@pytest.mark.parametrize(
    ("observations", "sentence"),
    [
        ([seen(ops.CONNECTED, WEB, part="survives", server=subject(SERVER))], "Supplied: 1 server."),
        ([seen(ops.DEPENDS, WEB, part="survives", on=[subject(SERVER)])], "Supplied: 1 server (1 not seen in use)."),
        ([journey_into(SERVER)], "Supplied: 1 server."),
        ([journey_into(WEB)], "Supplied: 1 server (1 not seen in use)."),
    ],
)
def test_a_server_counts_as_used_only_if_an_application_was_seen_there(observations, sentence):
    row = SuppliedRow("server", "supplied-mysql", "", subject(SERVER))
    assert supplied_sentence(with_users([row], observations, INVENTORY)) == sentence


def test_a_drill_that_its_clients_did_not_get_is_listed_and_one_that_they_got_is_not():
    facts = Facts(drills=("read-only failover",))
    left_out = NO_RETURN.unknown(subject(SERVER), "Not drilled.", facts=facts, **not_checked(NotChecked.NO_FAULT))
    recovered = NO_RETURN.passed(subject(SERVER), "It had all its pods again.", facts=facts)

    assert list(about_applications([left_out, recovered], history(), INVENTORY)) == [left_out]
