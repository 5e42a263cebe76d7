"""The report's HTML page: the order of its parts, escaping, valid markup, and no access to a network."""

from __future__ import annotations

import base64
import hashlib
import re
from dataclasses import replace

import pytest

from sim.documented.record import Record, ScenarioResult
from sim.documented.report.html import render_html
from sim.engine.host_facts import Host
from sim.history import Observation, Outcome
from sim.stacks.server_rows import StartupSpan
from sim.topology.model import Topology
from sim.verdict import Fidelity, Status
from tests.unit.report.html_helpers import HOSTILE, Page
from tests.unit.samples.report_sample import sample_logs, sample_observations, sample_record, sample_topology


@pytest.fixture(scope="module")
def topology() -> Topology:
    return sample_topology()


@pytest.fixture(scope="module")
def record(topology: Topology) -> Record:
    return sample_record(topology)


@pytest.fixture(scope="module")
def page(record: Record, topology: Topology) -> str:
    return render_html(record, topology, sample_observations(topology), sample_logs(), {"minio": "logs/minio.log"})


def test_elements_are_closed_ids_are_unique_and_anchors_lead_to_one(page: str) -> None:
    parsed = Page(page)
    ids = [attributes["id"] for _, attributes in parsed.elements if "id" in attributes]
    assert len(ids) == len(set(ids))
    anchors = {a["href"] for tag, a in parsed.elements if tag == "a" and str(a.get("href", "")).startswith("#")}
    assert anchors
    assert {str(anchor)[1:] for anchor in anchors} <= set(ids)


def test_page_loads_nothing_from_the_network(page: str) -> None:
    """The one URL in its markup is the name of the SVG namespace."""
    parsed = Page(page)
    assert not parsed.names() & {"link", "img", "iframe", "object", "embed", "base", "form"}
    assert not [a for _, a in parsed.elements if any(name.startswith("on") for name in a)]
    loading = [a[n] for _, a in parsed.elements for n in ("src", "srcset", "poster", "data", "xlink:href") if n in a]
    assert loading == []
    urls = set(re.findall(r"(?:https?:)?//[\w.-]+", re.sub(r">[^<]*<", "><", page)))
    assert urls <= {"http://www.w3.org"}
    assert not re.search(r"@import|url\((?!#)", page)
    assert "default-src 'none'" in page


def test_content_security_policy_allows_only_the_pages_own_script(page: str) -> None:
    """Where scripts are off, the filter, which needs them, stays hidden."""
    (script,) = re.findall(r"<script>(.*?)</script>", page, re.DOTALL)
    digest = base64.b64encode(hashlib.sha256(script.encode()).digest()).decode()
    assert f"script-src 'sha256-{digest}';" in page
    assert '<search id="filter" hidden>' in page


def test_every_scenario_has_its_own_anchor_and_search_words(page: str, record: Record) -> None:
    parsed = Page(page)
    rows = {str(a["id"]): str(a["data-words"]) for _, a in parsed.elements if "data-words" in a}
    links = {a["href"] for tag, a in parsed.elements if tag == "a" and a.get("class") == "here"}
    assert len(rows) == len(record.scenarios)
    assert links == {f"#{row}" for row in rows}
    for result in record.scenarios:
        words = next(words for words in rows.values() if words.startswith(f"{result.name} {result.verdict}"))
        assert result.claim in words
        assert " ".join(result.reason.split()) in words


def test_charts_precede_the_evidence_and_the_image_table_is_collapsed(page: str) -> None:
    drawn = page.index("Operations over time")
    assert drawn < page.index("<h4>Evidence</h4>", drawn)
    assert re.search(r"<summary>Images compared with the documented ones: \d+ [^<]+</summary>", page)


def test_page_begins_with_the_verdict_and_lists_failures_before_passes(page: str) -> None:
    text = Page(page).text
    order = [
        text.index("FAIL", text.index("staging")),
        text.index("2 of 18 scenarios failed"),
        text.index("Exit 1: the platform failed"),
        text.index("15 passed"),
        text.index("Nobody reads the support attachments"),
        text.index("Each of the 11 servers holds its own database"),
        text.index("The console answers on port 9001"),
        text.index("Images compared with"),
        text.index("Where the document and the servers differ"),
    ]
    assert order == sorted(order)


def test_page_has_all_claims_servers_contradictions_charts_and_the_log_link(page: str, record: Record) -> None:
    parsed = Page(page)
    for result in record.scenarios:
        assert result.claim in parsed.text
    for server in record.servers:
        assert server.name in parsed.text
    for row in record.contradictions:
        assert " ".join(row.what.split()) in parsed.text
    labels = [str(a.get("aria-label")) for tag, a in parsed.elements if tag in {"svg", "table"} and "aria-label" in a]
    for expected in (
        "checks answered as documented",
        "Operations over time",
        "Latency by percentile",
        "servers ready",
    ):
        assert any(expected in label for label in labels), expected
    assert ("a", {"href": "logs/minio.log"}) in parsed.elements


def test_deviation_that_eleven_databases_share_is_listed_once(page: str) -> None:
    assert Page(page).text.count("--default-authentication-plugin=mysql_native_password is not passed") == 1
    assert "11 servers: *-service-mysql" in page


def test_markup_in_a_record_log_or_observation_is_escaped(record: Record, topology: Topology) -> None:
    result = ScenarioResult(
        f"isolation/{HOSTILE}",
        HOSTILE,
        "5",
        Status.FAIL,
        Fidelity.STAND_IN,
        HOSTILE,
        {HOSTILE: 1.0},
        (HOSTILE,),
        source=HOSTILE,
        needs=(HOSTILE,),
        observations=1,
    )
    hostile = replace(
        record,
        run_id=HOSTILE,
        platform=HOSTILE,
        environment=HOSTILE,
        host=Host(1, 1, HOSTILE, HOSTILE, HOSTILE),
        scenarios=(result, replace(result, verdict=Status.PASS, name=f"{HOSTILE}/x")),
        images=tuple(replace(i, reason=HOSTILE, used=HOSTILE, documented=HOSTILE) for i in record.images),
        servers=tuple(replace(s, name=f"{HOSTILE}{n}", state=HOSTILE) for n, s in enumerate(record.servers)),
        timeline=(StartupSpan(HOSTILE, 0.0, 1.0, None),),
        departures=tuple(replace(d, server=HOSTILE, what=HOSTILE, reason=HOSTILE) for d in record.departures[:1]),
        contradictions=tuple(replace(c, what=HOSTILE, evidence=(HOSTILE,)) for c in record.contradictions),
    )
    observed = [
        Observation(
            1.0, result.name, HOSTILE, "login", HOSTILE, Outcome.OK, {"user": HOSTILE, "owner": False, "code": HOSTILE}
        ),
        Observation(1.0, result.name, "x", "publish", HOSTILE, Outcome.OK, {"latency_s": 0.1}),
        Observation(1.5, result.name, "x", "fault", HOSTILE, Outcome.OK, {"name": HOSTILE, "phase": "inject"}),
        Observation(1.6, result.name, "x", "leader", HOSTILE, Outcome.OK, {"leader": HOSTILE}),
    ]
    page = render_html(hostile, topology, observed, {HOSTILE: HOSTILE}, {HOSTILE: "logs/x.log"})
    parsed = Page(page)
    assert "img" not in parsed.names()
    assert [tag for tag, _ in parsed.elements].count("script") == 1  # the page's own
    assert not [a for _, a in parsed.elements if any(name.startswith("on") for name in a)]
    assert "<script>alert(1)</script>" in parsed.text
    assert "{{ 7*7 }}" in parsed.text
    assert not set(page) & {"\x00", "\x1b", "\x08", "\u202e"}


def test_long_log_shows_its_last_lines_and_how_many_are_left_out(record: Record, topology: Topology) -> None:
    """A very long line is truncated, too."""
    log = "\n".join(f"line {i}" for i in range(5000)) + "\n" + "x" * 50_000
    page = render_html(record, topology, (), {"minio": log}, {"minio": "logs/minio.log"})
    assert "line 4999" in page
    assert "line 4000" not in page
    assert "4801 earlier lines are in the log file" in page
    assert "x" * 3000 not in page


def _page_text(record: Record, *results: ScenarioResult, verdict: Status) -> str:
    run = replace(record, scenarios=results, verdict=verdict, servers=(), timeline=(), images=(), departures=())
    return Page(render_html(run, None, (), {}, {})).text


def test_passing_run_shows_exit_0_and_no_failures(record: Record) -> None:
    results = tuple(r for r in record.scenarios if r.verdict is Status.PASS)
    text = _page_text(record, *results, verdict=Status.PASS)
    assert f"All {len(results)} evaluated scenarios passed on the servers that ran." in text
    assert "Exit 0" in text
    assert "What failed" not in text


def test_run_in_memory_says_that_it_proves_nothing_about_the_platform(record: Record) -> None:
    results = tuple(r for r in record.scenarios if r.verdict is Status.PASS)
    text = _page_text(replace(record, runtime="fake"), *results, verdict=Status.PASS)
    assert "in memory, without servers, which proves nothing about the platform" in text
    assert "on the servers that ran" not in text
    assert "● documented" not in text


def test_run_without_scenarios_is_unknown_and_says_why(record: Record) -> None:
    text = _page_text(record, verdict=Status.UNKNOWN)
    assert "No scenario ran, so there is no verdict on the platform." in text
    assert "Exit 3: unknown, because the evidence is incomplete" in text


def test_strict_run_lists_unprovable_claims_as_undecided(record: Record) -> None:
    """Other runs have a section of their own for them."""
    beyond = tuple(r for r in record.scenarios if r.beyond_fidelity)
    run = replace(record, scenarios=beyond, verdict=Status.UNKNOWN, strict=True)
    text = Page(render_html(run, None, (), {}, {})).text
    assert "Not provable on these images" not in text
    assert "What is UNKNOWN" in text
    assert "1 of 1 scenario is UNKNOWN" in text
