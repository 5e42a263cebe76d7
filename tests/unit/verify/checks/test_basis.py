"""What the verdict rests on for each application, and how the reports say it."""

from __future__ import annotations

import json
from dataclasses import asdict, replace
from pathlib import Path

import msgspec
import pytest

from sim.servers.discovered.usage import DataPlace, Location, LocationRole
from sim.support.redaction import GATE
from sim.verify.checks.basis import applications_in
from sim.verify.checks.coverage import coverage_of, covered_in
from sim.verify.checks.outcome import Covered, summed
from sim.verify.events import operations as ops
from sim.verify.report.formats.document import render_json
from sim.verify.report.formats.markdown import render_markdown
from sim.verify.report.formats.page import render_page
from sim.verify.report.formats.terminal import TerminalView
from sim.verify.report.model import Report
from sim.verify.report.pictures.measured import measured_in
from sim.verify.report.redacted_paths import with_redacted_paths
from sim.verify.report.summary import verdict_sentence
from tests.unit.samples.verifications.verify_live_sample import deployment, inventory_of, made, seen, service, subject

WEB = deployment("web", ports=[{"containerPort": port} for port in (80, 7946, 9090, 50051)])
WORKER, CLOCK, REDIS = deployment("worker"), deployment("clock"), deployment("redis", "redis:7")
HTTP, GRPC = service("web", 80), made("Service", "grpc", spec=service("web", 50051)["spec"])
PEERS = made("Service", "peers", spec=service("web", 7946)["spec"] | {"clusterIP": "None"})
SHOP = inventory_of(WEB, WORKER, CLOCK, REDIS, HTTP, GRPC, PEERS)
JOBS = asdict(DataPlace(subject(REDIS), Location("list", "jobs", LocationRole.QUEUED)))
ORDERS = asdict(DataPlace(subject(REDIS), Location("keys", "order:*", LocationRole.STORED)))


def started(*workloads, **detail):
    return [seen(ops.START, each, own_program=True, stand_ins=[], is_application=True, **detail) for each in workloads]


def get(path: str, status: int, *, probe: bool = False):
    return seen(
        ops.ROUTE, HTTP, ok=status < 400, port=80, path=path, probe=probe, status=status, failure="", latency_s=0
    )


def needs_redis(*workloads):
    return [seen(ops.DEPENDS, each, on=[subject(REDIS)]) for each in workloads]


def journey(*workers, ok: bool = True, **detail):
    way = {"entries": [subject(WEB)], "workers": list(map(subject, workers)), "request": "POST /orders"}
    return seen(ops.JOURNEY, "Journey order", ok=ok, **way, **detail)


def connected(workload, **detail):
    return seen(ops.CONNECTED, workload, server=subject(REDIS), **detail)


AT_JOBS = {"is_consumer": True, "queues": ["jobs"]}
PROBE = get("/healthz", 200, probe=True)
REJECTED = seen(ops.LOGIN_REJECTED, WEB, ok=False, server=subject(REDIS), count=9)


@pytest.mark.parametrize(
    ("history", "basis", "words"),
    [
        ([], "started", "it only started"),
        ([get("/", 404), journey(ok=False)], "started", "it only started"),
        ([PROBE, REJECTED], "started", "its logins to redis are rejected"),
        ([get("/", 302), connected(WEB)], "redirected", "it only redirected (GET /)"),
        ([get("/", 302), PROBE], "redirected", "apart from its probe's path (GET /healthz)"),
        ([connected(WEB, is_consumer=True)], "connected", "it waited for work at redis"),
        ([PROBE], "answered", "only on its probe's path"),
        ([get("/", 200), PROBE], "answered", "it answered requests (GET /)"),
        ([get("/", 302), journey()], "writes", "writes went through it (journey order)"),
    ],
)
def test_the_basis_is_the_most_that_was_seen(history, basis, words) -> None:
    application = applications_in([*started(WEB), *history], SHOP)[subject(WEB)]
    assert application.basis == basis
    assert words in application.seen


@pytest.mark.parametrize(
    ("history", "written_through"),
    [
        ([journey(WORKER)], {"web"}),
        ([journey(WORKER, stores=[ORDERS])], {"web"}),
        ([journey(WORKER, queues=[JOBS])], {"web", "worker"}),
        ([journey(WORKER, CLOCK, queues=[JOBS])], {"web"}),
        ([journey(WORKER, CLOCK, queues=[JOBS]), connected(WORKER, is_consumer=True)], {"web", "worker"}),
        (
            [journey(WORKER, CLOCK, queues=[JOBS]), *(connected(each, **AT_JOBS) for each in (WORKER, CLOCK))],
            {"web", "worker", "clock"},
        ),
    ],
)
def test_a_worker_is_credited_only_with_writes_that_it_must_have_taken(history, written_through) -> None:
    applications = applications_in([*started(WEB, WORKER, CLOCK), *needs_redis(WEB, WORKER, CLOCK), *history], SHOP)
    assert {name.rpartition("/")[2] for name, each in applications.items() if each.basis == "writes"} == written_through


def test_ports_and_paths_without_requests_are_named() -> None:
    not_http = seen(ops.ROUTE, GRPC, ok=False, port=50051, path="/", probe=False, status=0, failure="cut", latency_s=0)
    history = [*started(WEB, probe_paths=["/healthz", "/ready"]), PROBE, get("/", 404), not_http]
    assert applications_in(history, SHOP)[subject(WEB)].not_requested == (
        "/ready (a probe's path)",
        "/ (status 404 before any fault)",
        "port 7946 (headless Service)",
        "port 9090 (no Service)",
        "port 50051 (no answer to plain HTTP)",
    )


def report_of(*history) -> Report:
    history = [seen(ops.CLUSTER, "", shared=False), *history]
    return Report(("k8s",), "", coverage=coverage_of(history, SHOP), measured=measured_in(history, SHOP, []))


def test_every_format_says_which_applications_showed_no_work() -> None:
    report = report_of(*started(WEB, WORKER, CLOCK), get("/", 302), connected(WORKER))
    assert " Not tested: web only redirected; clock only started." in verdict_sentence(report)
    everything = TerminalView(200, everything=True).text(report, Path("index.html"))
    assert all("it logged in to redis" in text for text in (everything, render_markdown(report), render_page(report)))
    coverage = json.loads(render_json(report, Path()))["coverage"]
    assert (coverage["own_programs"], coverage["tested_applications"]) == (3, 1)
    assert [application["basis"] for application in coverage["applications"]] == ["started", "redirected", "connected"]


def test_a_secret_in_a_path_is_redacted() -> None:
    history = [*started(WEB, probe_paths=["/live/hunter2"]), get("/hook/hunter2", 200)]
    report = report_of(*history, seen(ops.JOURNEY, "Journey order", request="POST /hook/hunter2"))
    assert render_page(report).count("hunter2") == 3
    GATE.learn(["hunter2"])
    assert "hunter2" not in render_page(with_redacted_paths(report))


def test_the_history_of_an_earlier_release_says_nothing_of_it() -> None:
    report = report_of(seen(ops.START, WEB, own_program=True, stand_ins=[]), get("/", 302))
    assert "Not tested" not in verdict_sentence(report)
    assert report.coverage.tested_applications is None
    assert 'id="applications"' not in render_page(report)


def test_since_can_store_it() -> None:
    covered = covered_in([*started(WEB), get("/", 200)], SHOP)
    stored = msgspec.convert(msgspec.to_builtins(covered), dict[str, Covered])
    assert summed(stored) == replace(summed(covered), tested_applications=1)


def test_the_page_draws_a_journey_from_its_request_to_its_store() -> None:
    history = [*started(WEB, WORKER), *needs_redis(WORKER), journey(WORKER, queues=[JOBS], stores=[ORDERS])]
    drawn = render_page(report_of(*history)).partition('<ol class="journey">')[2].partition("</ol>")[0]
    positions = [drawn.index(text) for text in ("POST /orders", "web", "list jobs", "worker", "keys order:*")]
    assert positions == sorted(positions)
    assert "not seen" not in drawn
