"""Renders ``index.html``: the whole run as one self-contained page.

The template engine escapes all text from servers. The page's content security policy allows a single script, by its
hash: the search filter. Without JavaScript, all scenarios are shown.
"""

from __future__ import annotations

import base64
import hashlib
from collections.abc import Iterable, Mapping
from datetime import UTC, datetime

from markupsafe import Markup

from sim.checks import leadership
from sim.checks import operations as ops
from sim.checks.statistics.load_steps import Promise
from sim.documented.checks.judging import collector_paused
from sim.documented.record import Record
from sim.documented.report import run_details, unsettled
from sim.documented.report.answers import answers, changes, failover_writes, rendered_changes
from sim.documented.report.charts import platform_diagram, thumbnails
from sim.documented.report.charts.chart import Chart
from sim.documented.report.charts.scenario_charts import charts, with_expected_errors
from sim.documented.report.failed_requests import failure_views
from sim.documented.report.overview import tiles
from sim.documented.report.own_services import service_answers
from sim.documented.report.pages import PAGES
from sim.documented.report.rates import rate_rows
from sim.documented.report.resets import resets
from sim.documented.report.summary import (
    SUBJECT_WORDS,
    by_cause,
    by_group,
    by_subject,
    corrections_text,
    count,
    exit_meaning,
    fidelity_word,
    in_memory,
    is_corrected,
    known_contradictions,
    left_out,
    not_passed,
    not_provable,
    rerun_command,
    sentence,
)
from sim.history import ATTEMPT_MARK, Observation
from sim.report.charts import isolation, operations
from sim.report.labels import FIDELITY_MARKS
from sim.report.page import anchor
from sim.report.printable import tail
from sim.topology.model import Topology
from sim.verdict import Fidelity, Status

_SHOWN = frozenset(
    {*isolation.OPS, *operations.SERIES, ops.ARRIVAL, ops.FAULT, *leadership.OPS}
    | {ops.SEGMENT, ops.INTERVAL, ops.CORES, ops.SYNC, ops.LEVEL, ops.LIMITS, ops.REST, ops.MACHINE}
    | {ops.RESET, ops.FAILED_REQUESTS, ops.SIGNALS, ops.LOAD_FLOW, ops.STAGE, ops.CONTENTION}
)
_EVIDENCE_LINES = 40
_NUMBERS_SHOWN = 12
_OPENED = 8
"""In a run of at most this many scenarios, those with charts start expanded. A longer page starts as a list."""
_HEADLINES = 3
"""In a run of at most this many scenarios, their claims are the headline. A longer one begins with the overview."""
_LOG_LINES = 200
_LOG_COLUMNS = 2000
_SYMBOLS = {"pass": "✓", "fail": "✗", "unknown": "?", "beyond": "≈", "known": "≠"}
_WORDS = {"pass": "PASS", "fail": "FAIL", "unknown": "UNKNOWN", "beyond": "UNKNOWN", "known": "FAIL"}
_EDGES = (
    ("database", "its own database"),
    ("broker", "the broker"),
    ("cache", "the cache"),
    ("bucket", "its bucket"),
    ("metrics", "scraped by Prometheus"),
)


def render_html(
    record: Record,
    topology: Topology | None,
    observations: Iterable[Observation],
    logs: Mapping[str, str],
    log_links: Mapping[str, str],
) -> str:
    """The page. ``logs`` are the logs of failed servers; ``log_links`` are the paths of the full log files."""
    bad = not_passed(record)
    not_run = tuple(r for r in bad if r.verdict is Status.UNKNOWN and not r.observations and not r.evidence)
    apart, known = not_provable(record), known_contradictions(record)
    groups = by_group(r for r in record.scenarios if r.verdict is Status.PASS)
    departures = run_details.departures(record)
    by_damage = changes(record)
    seen = _by_scenario(record, observations)
    between, failures = resets(seen.pop(ops.RESET)), failure_views(seen.pop(ops.FAILED_REQUESTS))
    bad_title = "What failed" if count(record).failed else "What is UNKNOWN"
    rates = rate_rows(record.scenarios)
    writes = failover_writes(record) if len(record.scenarios) > _HEADLINES else []
    sections = [
        ("unsettled", "What is not settled", bool(unsettled.accepting_lines(record))),
        ("unshown", bad_title, bool(bad)),
        ("changes", "What must change", bool(by_damage)),
        ("writes", "Writes", bool(writes)),
        ("rates", "Rates", bool(rates)),
        ("logs", "Logs", bool(logs)),
        *((f"group-{anchor(name)}", name.capitalize(), True) for name in groups),
        ("known", "Known contradictions", bool(known)),
        ("apart", "Not provable here", bool(apart)),
        ("left-out", "Skipped", bool(record.left_out)),
        ("accepted", "Accepted", bool(unsettled.acceptances(record))),
        ("run", "How it was run", True),
        ("topology", "Topology", topology is not None),
        ("servers", "Servers", bool(record.servers)),
        ("resets", "Resets", bool(between)),
        ("differences", "Differences", bool(record.contradictions or departures)),
    ]
    script = (PAGES.folder / "filter.js").read_text(encoding="utf-8")
    return PAGES.write(
        "index.html.j2",
        record=record,
        script=Markup(script),  # noqa: S704 - our own file
        script_hash=_policy_hash(script),
        verdict_kind=record.verdict.lower(),
        sentence=sentence(record),
        exit_meaning=exit_meaning(record).capitalize(),
        tally=count(record),
        is_corrected=is_corrected(record),
        corrections_text=corrections_text,
        rates=rates,
        writes=writes,
        anchors={place for place, _, present in sections if present},
        services=service_answers(record) if len(record.scenarios) > _HEADLINES else (),
        answers=answers(record) if len(record.scenarios) > _HEADLINES else (),
        changes=by_damage,
        rendered_changes=rendered_changes(by_damage),
        started=_minute(record.started_at),
        sections=[(place, title) for place, title, present in sections if present],
        facts=run_details.facts(record),
        bad=[result for result in bad if result not in not_run and not result.cause],
        causes=by_cause(record),
        subjects=by_subject(record),
        subject_words=SUBJECT_WORDS,
        not_run=not_run,
        commands={result.name: rerun_command(record, result) for result in bad},
        bad_title=bad_title,
        groups=groups,
        apart=apart,
        left_out=left_out(record),
        failed_promises=unsettled.failed_promises(record),
        open_skips=unsettled.not_run(record),
        accepting_lines=unsettled.accepting_lines(record),
        acceptances=unsettled.acceptances(record),
        known=known,
        failures=failures,
        charts=_charts(record, seen, _promise(topology)),
        **_first_screen(record, seen),
        resets=between,
        logs={name: tail(text, _LOG_LINES, _LOG_COLUMNS) for name, text in logs.items()},
        log_links=log_links,
        topology=topology,
        picture=platform_diagram.platform_diagram(topology, record) if topology else None,
        picture_summary=platform_diagram.summary(topology, record) if topology else "",
        startups=run_details.startups(record),
        servers_by_stack=run_details.servers_by_stack(record),
        departures=departures,
        edges=_EDGES,
        symbols=_SYMBOLS,
        words=_WORDS,
        fidelity_words={fidelity: fidelity_word(record, fidelity) for fidelity in Fidelity},
        fidelity_marks=dict.fromkeys(Fidelity, "◌") if in_memory(record) else FIDELITY_MARKS,
        in_memory=in_memory(record),
        evidence_lines=_EVIDENCE_LINES,
        numbers_shown=_NUMBERS_SHOWN,
        few=len(record.scenarios) <= _OPENED,
        images_summary=run_details.images_summary(record),
    )


def _minute(time: str) -> str:
    """``2026-12-18T01:44:39+00:00`` → ``2026-12-18 01:44 UTC``; other text stays as it is."""
    try:
        return f"{datetime.fromisoformat(time).astimezone(UTC):%Y-%m-%d %H:%M} UTC"
    except ValueError:
        return time


def _policy_hash(script: str) -> str:
    """The hash by which a content security policy allows an inline script: of all text between its tags."""
    return f"sha256-{base64.b64encode(hashlib.sha256(script.encode()).digest()).decode()}"


def _promise(topology: Topology | None) -> Promise:
    if topology is None:
        return Promise()
    objectives = topology.gateway.objectives
    return Promise(objectives.p99_s, objectives.error_share)


def _by_scenario(record: Record, observations: Iterable[Observation]) -> dict[str, list[Observation]]:
    """The observations that the page draws or lists, by scenario, those of resets and of failed requests."""
    names = (ops.RESET, ops.FAILED_REQUESTS, *(result.name for result in record.scenarios))
    series: dict[str, list[Observation]] = {name: [] for name in names}
    with collector_paused():
        for observation in observations:
            if observation.op == ATTEMPT_MARK and observation.scenario in series:
                series[observation.scenario].clear()  # the charts are those of the attempt that gave the verdict
            elif observation.op in _SHOWN and observation.scenario in series:
                series[observation.scenario].append(observation)
    return series


def _charts(record: Record, seen: Mapping[str, list[Observation]], promise: Promise) -> dict[str, tuple[Chart, ...]]:
    passed = {result.name for result in record.scenarios if result.verdict is Status.PASS}
    with collector_paused():
        drawn = {name: charts(members, promise) for name, members in seen.items()}
    return {
        name: tuple(map(with_expected_errors, pictures)) if name in passed else pictures
        for name, pictures in drawn.items()
        if pictures
    }


def _first_screen(record: Record, seen: Mapping[str, list[Observation]]) -> dict[str, object]:
    """The template's variables for the headline or the overview."""
    if len(record.scenarios) <= _HEADLINES:
        return {"headlines": record.scenarios, "tiles": ()}
    servers = tuple(platform_diagram.one_of_each(record).values())
    return {
        "headlines": (),
        "tiles": tiles(record, seen),
        "servers_thumbnail": thumbnails.topology(servers) if servers else None,
        "servers_running": sum(server.state in {"ready", "running"} for server in servers),
        "servers_total": len(servers),
    }
