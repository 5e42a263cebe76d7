"""The dashboard names what is broken, and its log viewer makes lines readable."""

from __future__ import annotations

import os
import subprocess
from pathlib import Path
from types import SimpleNamespace

from sim.cli.dashboard.logs import log_rows
from sim.cli.dashboard.problems import broken_servers, queues_of, worst_first
from sim.documented.servers.prometheus.alerts import alert_sources
from sim.stacks.development.local_output import copied_to, kept_output
from sim.stacks.log_streams import LogLine
from tests.unit.cli.dashboard_helpers import PLAN

_TRACE = "0af7651916cd43dd8448eb211c80319c"


def _rows(**states: str) -> list:
    return [SimpleNamespace(name=one.name, state=states.get(one.name, "ready")) for one in reversed(PLAN.servers)]


def test_a_dead_database_comes_before_the_service_that_waits_for_it() -> None:
    rows = _rows(**{"orders-service": "starting", "orders-service-mysql": "exited", "redis": "checking"})
    database, service = broken_servers(rows, PLAN)
    assert (database.name, database.down, database.needed_by) == ("orders-service-mysql", True, ("orders-service",))
    assert (service.name, service.down, service.waits_for) == ("orders-service", False, ("orders-service-mysql",))
    assert [row.name for row in worst_first(rows)[:2]] == ["orders-service-mysql", "orders-service"]
    assert broken_servers(_rows(), PLAN) == []


def test_an_alert_is_named_by_its_sources() -> None:
    alerts = [{"alertname": "Down", "instance": name} for name in ("b", "a", "b")]
    assert alert_sources([*alerts, {"alertname": "Sum"}]) == {"Down": ["a", "b"]}


def test_only_a_backlog_without_a_consumer_is_stuck() -> None:
    queues = queues_of({"busy": 900, "dead": 3, "idle": 0, "new": 1}, {"busy": 2, "dead": 0, "idle": 0})
    assert [(one.name, one.stuck) for one in queues] == [
        ("dead", True),
        ("busy", False),
        ("new", False),
        ("idle", False),
    ]


def test_json_lines_are_readable_and_filtered_by_level_and_by_the_text_shown() -> None:
    texts = (
        f'{{"level": "error", "message": "request", "status": 503, "trace_id": "{_TRACE}"}}',
        '{"level": "info", "message": "request", "status": 200}',
        "a plain line",
    )
    lines = [LogLine("2026-01-01T10:20:30.456789000Z", "orders", text) for text in texts]
    assert [row.text for row in log_rows(lines)] == ["request status=503", "request status=200", "a plain line"]
    (error,) = log_rows(lines, level="warning")
    assert (error.time, error.level, error.trace_id) == ("10:20:30.456", "error", _TRACE)
    assert [row.level for row in log_rows(lines, texts=("STATUS=200",))] == ["info"]


def test_a_local_programs_output_is_shown_and_kept(tmp_path: Path) -> None:
    read, write = os.pipe()
    with copied_to(tmp_path / "log", write) as given:
        subprocess.run(["printf", r"one\ntwo\nunfinished"], stdout=given, check=True)
    os.close(write)
    with os.fdopen(read) as shown:
        assert shown.read() == "one\ntwo\nunfinished"
    assert [line.split()[1] for line in kept_output(tmp_path / "log", 2).splitlines()] == [b"two", b"unfinished"]
    assert kept_output(tmp_path / "none", 2) == b""
