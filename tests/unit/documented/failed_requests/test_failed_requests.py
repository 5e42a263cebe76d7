"""A failed request leads to its trace, its log lines, the alerts and the boards, also when its stack is gone."""

from __future__ import annotations

import json
import math
from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

from sim.checks.operations import FAILED_REQUESTS
from sim.clock import SteppedClock
from sim.documented.boards.grafana import board_documents
from sim.documented.boards.time_series import TimeSeries
from sim.documented.checks.blast_radius import KINDS
from sim.documented.failed_requests import collecting
from sim.documented.failed_requests.access_log import failed_answers, sample_failures
from sim.documented.failed_requests.evidence import FailedRequest, FailedRequests, Line, as_observation, read_failures
from sim.documented.failed_requests.monitoring import MonitoredPeriod, signals
from sim.documented.report.failed_requests import readable
from sim.documented.report.html import render_html
from sim.documented.run.execution import Run
from sim.documented.run.scenario_runner import ScenarioRunner
from sim.documented.servers.planning.pods import build_plan
from sim.errors import Unreachable
from sim.history import History, Observation, Outcome, read_history
from sim.scenario import Scenario, ScenarioContext
from sim.topology.load import TopologyFile, topology_text
from sim.verdict import Status, passed
from tests.memory.images import fake_images
from tests.memory.platform import FakePlatform
from tests.memory.servers.jaeger.fake import FakeJaeger
from tests.unit.report.html_helpers import HOSTILE, Page
from tests.unit.samples.report_sample import sample_record, sample_topology
from tests.unit.samples.topologies.plan_sample import packaged

_DATABASE = "questions-service-mysql"
_ZERO_S = 1_800_000_000.0


def _log(status: int, trace: str, path: str = "/api/questions", **more: Any) -> str:
    line = {"message": "request", "method": "GET", "path": path, "status": status, "duration_ms": 20.0}
    return json.dumps({**line, "trace_id": trace, **more})


def test_failures_are_found_in_the_access_log() -> None:
    """Those of gateway and services, and clients that gave up; a planned service, other lines and other forms not."""
    texts = [_log(status, f"{status}") for status in (200, 404, 499, 500, 501, 503, 504)]
    texts += ['{"status":503}', '"status":503 is no JSON', "[503]", ""]
    found = list(failed_answers((7.0, text) for text in texts))
    assert [one.status for one in found] == [499, 500, 503, 504]
    assert found[0].at_s == pytest.approx(6.98)


def test_of_many_failures_one_of_each_frequent_kind_is_kept() -> None:
    """The one whose trace tells the most, where there is one."""
    kinds = ["a", "b", "b", "b", "c", "c", "d", "d"]
    lines = [(float(n), _log(503, f"{n}", f"/{kind}")) for n, kind in enumerate(kinds)]
    kept = sample_failures(failed_answers(lines), {"1": 1, "2": 4, "3": 1, "5": 1})
    assert [one.trace_id for one in kept] == ["2", "5", "6"]
    assert sample_failures((), {}) == ()


def _platform() -> FakePlatform:
    servers = ("gateway", "questions", "jaeger", "prometheus")
    plan = build_plan(packaged(), "development", fake_images(packaged()), "192.0.2.0/24", only=servers)
    return FakePlatform(packaged(), plan, SteppedClock(), 1)


def _ask(context: ScenarioContext) -> None:
    context.record(
        "asked", "gateway", Outcome.OK, status=context.servers.gateway().request("GET", KINDS["questions"]).status
    )


def _ask_without_database(context: ScenarioContext) -> None:
    context.control.kill(_DATABASE)
    for _ in range(5):
        _ask(context)
    context.control.start(_DATABASE)


def _scenario(run: Any) -> Scenario:
    return Scenario("shop/questions", "Questions are answered.", "5", ("gateway",), run, lambda _: passed("so it is"))


def _history_of(platform: FakePlatform, run: Any = _ask_without_database) -> History:
    history, clock = History(), platform.processes.clock
    ScenarioRunner(packaged(), platform, clock, 1, history, clock.now_s()).run([_scenario(run)], lambda *_: None)
    return history


def test_a_failed_request_is_kept_with_its_trace_and_its_log_lines() -> None:
    """Under a name of its own, so that no judge sees it. Where nothing fails, nothing is kept."""
    history = _history_of(_platform())
    assert {o.op for o in history.of("shop/questions")} == {"asked"}
    found = read_failures(history.of(FAILED_REQUESTS))["shop/questions"]
    assert (found.count, len(found.kept), found.problem) == (5, 1, "")
    (kept,) = found.kept
    assert (kept.method, kept.path, kept.status) == ("GET", KINDS["questions"].partition("?")[0], 503)
    assert (kept.spans[0].service, kept.spans[0].error) == ("api-gateway", "503")
    assert {line.server for line in kept.lines} == {"api-gateway", "questions-service"}
    assert all(kept.trace_id in line.text for line in kept.lines)
    assert not _history_of(_platform(), _ask).of(FAILED_REQUESTS)


def test_a_store_of_traces_that_is_silent_costs_the_trace_alone(monkeypatch: pytest.MonkeyPatch) -> None:
    def silent(*_: object, **_options: object) -> None:
        raise Unreachable("jaeger refused the connection.")

    monkeypatch.setattr(FakeJaeger, "find", silent)
    (kept,) = read_failures(_history_of(_platform()).of(FAILED_REQUESTS))["shop/questions"].kept
    assert (kept.spans, kept.untraced) == ((), "jaeger refused the connection.")
    assert kept.lines


def test_a_mistake_of_the_collector_leaves_the_scenario_alone(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(collecting, "sample_failures", lambda *_: 1 / 0)
    history = _history_of(_platform())
    assert len(history.of("shop/questions")) == 5
    assert "ZeroDivisionError" in read_failures(history.of(FAILED_REQUESTS))["shop/questions"].problem


def test_what_is_kept_is_bounded_and_without_secrets(monkeypatch: pytest.MonkeyPatch) -> None:
    """A secret at the place where a line is cut leaves no half of itself."""
    platform = _platform()
    secret = next(iter(platform.secrets.values()))
    write = platform.processes.write

    def talkative(server: str, line: str) -> None:
        for number in range(50):
            head = f'{line[:-1]}, "number": {number}, "filler": "'
            write(server, f'{head}{"x" * (collecting.LONGEST_TEXT - len(head) - 10)}{secret} and more"}}')
        write(server, line)

    monkeypatch.setattr(platform.processes, "write", talkative)
    history = _history_of(platform)
    (kept,) = read_failures(history.of(FAILED_REQUESTS))["shop/questions"].kept
    assert len(kept.lines) == collecting.MOST_LINES
    assert kept.left_out > 0
    assert max(len(line.text) for line in kept.lines) == collecting.LONGEST_TEXT
    assert secret[:8] not in repr(history.of(FAILED_REQUESTS))


def _course(name: str, **values: float) -> TimeSeries:
    """``at_60=1.0``: the value 60 s after the run began."""
    return TimeSeries(name, [(_ZERO_S + int(at.removeprefix("at_")), value) for at, value in values.items()])


def _panel(board: str, title: str) -> tuple[str, Any]:
    document = board_documents(packaged())[f"ecommerce-{board}"]
    return document["title"], next(panel for panel in document["panels"] if panel["title"] == title)


_FAILED, _PODS = _panel("overview", "Failed requests by service"), _panel("services", "Pods that answer")
_FOUND = FailedRequests("shop/questions", began_s=60.0, first_s=70.0, last_s=80.0, count=5)


def _seen(*panels: tuple[tuple[str, Any], Sequence[TimeSeries]], alerts: Any = ()) -> Any:
    watched = MonitoredPeriod([(*panel, series) for panel, series in panels], alerts, 15.0)
    return signals(watched, packaged(), _FOUND, _ZERO_S)


def test_the_panel_that_turned_red_is_kept() -> None:
    """Not one that was red before, nor one that is calm; of its series the red ones come first."""
    calm, late = _course("auth", at_45=1.0, at_75=1.0), _course("questions", at_45=1.0, at_75=math.nan, at_90=0.0)
    found = _seen((_FAILED, [_course("sav", at_45=0.5, at_75=0.5)]), (_PODS, [calm, late]))
    assert [(panel.panel["title"], panel.red) for panel in found.panels] == [("Pods that answer", True)]
    assert [course.name for course in found.panels[0].courses] == ["questions", "auth"]


def test_where_nothing_turned_red_the_panel_of_failed_requests_is_kept() -> None:
    """A failure that is over before Prometheus looks."""
    found = _seen((_FAILED, [_course("questions", at_45=0.0, at_75=0.0)]), (_PODS, [_course("auth", at_75=1.0)]))
    assert [(panel.panel["title"], panel.red) for panel in found.panels] == [("Failed requests by service", False)]


def test_an_alert_that_became_active_meanwhile_is_kept() -> None:
    """Firing if it came to that, also for the second time in a run; not one that was active before."""

    def active(name: str, state: str, *times_s: float) -> Any:
        return {"alertname": name, "alertstate": state}, [(_ZERO_S + at_s, 1.0) for at_s in times_s]

    database = "DatabaseConnectionFailure"
    alerts = [
        active(database, "pending", 0.0, 75.0, 90.0),
        active(database, "firing", 105.0, 120.0),
        active("HighMemoryUsage", "pending", 45.0, 60.0, 75.0),
        active("CrashLoop", "firing", 900.0),
    ]
    (found,) = _seen(alerts=alerts).alerts
    assert (found.name, found.state, found.at_s) == (database, "firing", 105.0)
    assert "MySQL" in found.summary


def _page(*observations: Observation) -> str:
    topology = sample_topology()
    return render_html(sample_record(topology), topology, observations, {}, {})


def test_the_page_leads_from_a_scenario_to_each_failed_request() -> None:
    """What people and servers wrote stays text."""
    topology = sample_topology()
    name = sample_record(topology).scenarios[0].name
    line = Line(0.001, HOSTILE, json.dumps({"message": HOSTILE, "level": "error", "path": HOSTILE}))
    kept = FailedRequest(3.0, "GET", HOSTILE, 503, 0.02, HOSTILE, untraced=HOSTILE, lines=(line,))
    failures = replace(_FOUND, scenario=name, kept=(kept,))
    watched = MonitoredPeriod([(HOSTILE, _PODS[1], [_course(HOSTILE, at_75=0.0)])], (), 15.0)
    page = _page(as_observation(9.0, failures), as_observation(9.0, signals(watched, topology, failures, _ZERO_S)))
    parsed = Page(page)
    assert "img" not in parsed.names()
    assert [tag for tag, _ in parsed.elements].count("script") == 1
    assert "5 requests between 70 s and 80 s of the run" in parsed.text
    assert "turned red meanwhile" in parsed.text
    anchors = {str(a["href"])[1:] for tag, a in parsed.elements if tag == "a" and str(a.get("href")).startswith("#")}
    assert anchors <= {str(a.get("id")) for _, a in parsed.elements}


def test_a_run_without_failed_requests_has_the_page_that_it_had() -> None:
    """So has one of an earlier version, whose history tells of none."""
    assert "Failed requests" not in Page(_page()).text


def test_log_lines_are_shown_without_what_stands_beside_them() -> None:
    assert readable(_log(503, "4bf9", reason="a b")) == (
        "request method=GET path=/api/questions status=503 duration_ms=20.0 reason=a b"
    )
    assert readable("plain [text]") == "plain [text]"
    assert readable("[1]") == "[1]"


def test_a_whole_run_keeps_the_evidence_in_its_folder(tmp_path: Path) -> None:
    """The verdict is the scenario's own; the page has the trace's id."""
    platform, text = _platform(), topology_text(None)[0]
    run = Run(
        document=TopologyFile(text, packaged()),
        environment="development",
        scenarios=(_scenario(_ask_without_database),),
        seed=1,
        runtime="fake",
        strict=False,
        directory=tmp_path,
        clock=platform.processes.clock,
        announce=lambda *_: None,
    )
    record = run.on(platform, {})
    assert record.scenarios[0].verdict is Status.PASS
    (found,) = read_failures(read_history(run.history)).values()
    assert found.kept[0].trace_id in (tmp_path / "index.html").read_text()
