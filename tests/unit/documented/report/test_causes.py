"""A report begins with the problem, says what each result is about, and is red only for what is wrong."""

from __future__ import annotations

import io
import json
from dataclasses import replace

import pytest
from rich.console import Console

from sim.checks import operations as ops
from sim.cli.runs.drill_view import DrillState
from sim.documented.checks.judging import judge
from sim.documented.failed_requests.evidence import FailedRequest, Line
from sim.documented.record import Record, ScenarioResult
from sim.documented.report.charts.scenario_charts import charts
from sim.documented.report.html import render_html
from sim.documented.report.logged_spans import logged_spans
from sim.documented.report.run_junit import render_junit
from sim.documented.report.runbook import runbook
from sim.documented.report.terminal import print_record
from sim.history import Outcome
from sim.scenario import Evidence
from sim.scenarios import SCENARIOS
from sim.verdict import Fidelity, Status, Subject
from tests.memory.images import fake_images
from tests.unit.samples.histories.drill_histories import seen, topology
from tests.unit.samples.report_sample import sample_record

_DOWN, _RIG = "jaeger is not running (its container is paused)", "sim failed: the disk is full"


def _result(name: str, verdict: Status, about: Subject, cause: str = "") -> ScenarioResult:
    return ScenarioResult(
        name, "claim", "9", verdict, Fidelity.DOCUMENTED, cause or "said", observations=1, about=about, cause=cause
    )


@pytest.fixture(scope="module")
def record() -> Record:
    results = (
        _result("isolation/filter", Status.PASS, Subject.SIM_ITSELF),
        *(_result(f"observability/trace-{n}", Status.FAIL, Subject.STAND_IN, _DOWN) for n in range(3)),
        _result("failover/leader", Status.UNKNOWN, Subject.DOCUMENT, _RIG),
    )
    return replace(sample_record(topology()), scenarios=results, verdict=Status.FAIL)


def test_page_has_the_rig_first_then_each_cause_once_then_the_tiles(record: Record) -> None:
    header, _, main = render_html(record, None, (), {}, {}).partition("<body>")[2].partition("<main")
    assert header.index(_RIG) < header.index(_DOWN)
    assert "your manifests or images: <b>0</b>" in header
    assert main.index('id="failover-leader"') < main.index('id="observability-trace-0"') < main.index('id="overview"')
    assert main.count("<article") == 2
    assert "For the same cause, 2 scenarios fail, too" in main


def test_a_test_of_sims_own_machinery_is_not_called_documented(record: Record) -> None:
    row = render_html(record, None, (), {}, {}).partition('id="isolation-filter"')[2].partition("</summary>")[0]
    assert "about sim itself" in row
    assert "documented" not in row
    assert '<property name="about" value="sim-itself"' in render_junit(record)


def test_terminal_ends_with_the_causes_and_counts_the_subjects(record: Record) -> None:
    console = Console(file=(text := io.StringIO()), width=80)
    print_record(console, record)
    printed = text.getvalue()
    assert printed.index(f"Cause: {_RIG}; 1 scenario is UNKNOWN.") < printed.index(f"Cause: {_DOWN}; 3 scenarios fail.")
    assert printed.count("[section 9]") == 2
    assert "about: sim itself]" in next(line for line in printed.splitlines() if " isolation/filter: " in line)
    assert all(count in printed for count in ("your manifests or images: 0", "stand-ins: 3", "sim itself: 1"))
    assert max(len(line) for line in printed.partition("\n\n")[2].splitlines() if "Run it again" not in line) <= 80


def test_every_scenario_says_what_it_is_about() -> None:
    assert [name for name, scenario in SCENARIOS.items() if scenario.about is None] == []


@pytest.mark.parametrize(
    ("name", "own_policies", "about"),
    [
        ("contract/orders", False, Subject.YOURS),
        ("contract/auth", False, Subject.STAND_IN),
        ("failover/shop-cache", False, Subject.YOURS),
        ("conformance/databases-port", False, Subject.DOCUMENT),
        ("conformance/object-store-buckets", False, Subject.STAND_IN),
        ("isolation/edges", False, Subject.SIM_SETTING),  # its policies are corrected
        ("conformance/cache-port", False, Subject.DOCUMENT),
        ("isolation/edges", True, Subject.YOURS),
        ("isolation/policy-dns", True, Subject.SIM_ITSELF),
    ],
)
def test_subject_follows_what_ran(name: str, *, own_policies: bool, about: Subject) -> None:
    """The orders service has the user's image, and other software runs as the object store."""
    images = dict(fake_images(topology()))
    images["mysql"] = replace(images["mysql"], fidelity=Fidelity.DOCUMENTED)
    images["object-store"] = replace(images["object-store"], fidelity=Fidelity.STAND_IN)
    images["service:orders-service"] = replace(images["service"], fidelity=Fidelity.DOCUMENTED)
    evidence = Evidence((seen(0.0, ops.PODS, own_policies=own_policies),), topology(), "development", images)
    assert judge(SCENARIOS[name], evidence).about is about


@pytest.mark.parametrize(("status", "is_red"), [(409, False), (422, True)])
def test_checkouts_that_were_rightly_refused_are_not_red(status: int, *, is_red: bool) -> None:
    history = [seen(n / 10, ops.CHECKOUT, "gateway", Outcome.FAILED, status=status) for n in range(88)]
    (chart,) = charts(history)
    assert ("op failed" in chart.picture) is is_red
    assert ("88 refused" in chart.caption) is not is_red


def test_a_request_that_was_not_sampled_gets_its_trace_from_the_log() -> None:
    def line(server: str, at: str, **fields: object) -> Line:
        return Line(0.0, server, json.dumps({"ts": f"2026-01-01T00:00:{at}Z", "service": server, **fields}))

    lines = (
        line("orders", "01.010", message="database lost", span_id="c"),
        Line(0.0, "orders", "[not, json"),
        line("orders", "01.020", route="checkout", status=503, duration_ms=15, span_id="c", parent_span_id="unlogged"),
        line("gateway", "01.025", method="POST", path="/checkout", status=503, duration_ms=25, span_id="a"),
    )
    spans = logged_spans(FailedRequest(1.0, "POST", "/checkout", 503, 0.025, "id", lines=lines))
    assert [(s.depth, s.service, s.operation, s.error) for s in spans] == [
        (0, "gateway", "POST /checkout", "503"),
        (1, "orders", "checkout", "503"),
    ]
    assert spans[1].after_s == pytest.approx(0.005, abs=1e-5)


def test_live_view_and_runbook_give_the_time_of_the_election(record: Record) -> None:
    """It is read from the node's log six seconds later."""
    history = [
        seen(100.0, ops.QUEUE),
        seen(99.5, ops.ELECTION, leader="node-0", term=1),
        seen(102.0, ops.FAULT, "node-0", name="partition", phase="inject"),
        seen(109.4, ops.LEADER, outcome=Outcome.INDETERMINATE),
        seen(103.2, ops.ELECTION, leader="node-1", term=2),
    ]
    view = DrillState()
    live = [f"{at_s:.1f}" for o in history for at_s, _ in view.see(o)]
    events = runbook(record, record.scenarios[0], history, topology())[1].lines
    assert live == [line.partition(" s: ")[0] for line in events] == ["0.0", "2.0", "3.2"]
