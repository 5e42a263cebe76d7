"""Dashboard: who may request it, which commands its buttons run, and escaped text from users and servers."""

from __future__ import annotations

import math
import re
import threading
import time
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from pathlib import Path
from types import SimpleNamespace
from typing import Any, cast

import pytest
import requests
import uvicorn

from sim.cli.dashboard.actions import ACTIONS
from sim.cli.dashboard.app import Dashboard
from sim.cli.dashboard.commands import Commands, DashboardCommand
from sim.cli.dashboard.runs import last_runs
from sim.cli.dashboard.servers import ServerWatch
from sim.cli.dashboard.serving import listen
from sim.cli.dashboard.view import DashboardView
from sim.documented.boards.grafana import board_documents
from sim.documented.boards.time_series import TimeSeries
from sim.documented.report.charts.board_panel import chart, value_text
from sim.errors import BadInput, RigError
from tests.unit.cli.dashboard_helpers import PLAN, TOPOLOGY

_LOG = "<script>alert(1)</script> \x1b[31mred\x1b[0m"


@dataclass
class _RecordingCommands:
    """Replaces ``Commands`` and records what would run."""

    started: list[tuple[str, ...]] = field(default_factory=list)
    is_injecting = False

    def start(self, *arguments: str) -> None:
        self.started.append(arguments)

    def latest(self) -> DashboardCommand | None:
        return DashboardCommand("sim restart <b>", _LOG, 0) if self.started else None


class _SilentStack:
    """A stack whose engine and servers do not answer, except for one log."""

    id = "no-such-stack"
    plan = plan_with_jobs = PLAN
    is_documented = True
    engine = SimpleNamespace(
        stack_id="no-such-stack", log_stream=lambda *_, **__: [f"2026-01-01T00:00:00.0Z {_LOG}".encode()]
    )

    def __getattr__(self, name: str) -> Any:
        raise RigError(f"{name} does not answer.")


@dataclass
class _Site:
    url: str
    origin: str
    commands: _RecordingCommands

    def post(self, action: str, origin: str | None = None, **fields: str) -> requests.Response:
        headers = {"origin": origin or self.origin}
        return requests.post(f"{self.url}actions/{action}", data=fields, headers=headers, timeout=60)


@pytest.fixture(scope="module")
def site(tmp_path_factory: pytest.TempPathFactory) -> Iterator[_Site]:
    """The dashboard over HTTP, for a stack that does not answer."""
    stack, commands = cast("Any", _SilentStack()), _RecordingCommands()
    reports = tmp_path_factory.mktemp("reports")
    (reports / "page.html").write_text("<script>1</script>")
    view = DashboardView(stack, TOPOLOGY, cast("ServerWatch", stack), reports)
    shown = Dashboard(cast("Any", SimpleNamespace(last=view, current=lambda: view)), cast("Commands", commands))
    with listen(0) as listener:
        server = uvicorn.Server(uvicorn.Config(shown.app(), log_config=None, log_level="critical", lifespan="off"))
        thread = threading.Thread(target=server.run, kwargs={"sockets": [listener]})
        thread.start()
        origin = f"http://127.0.0.1:{listener.getsockname()[1]}"
        try:
            yield _Site(f"{origin}{shown.path}/", origin, commands)
        finally:
            server.should_exit = True
            thread.join()


def _get(url: str, **headers: str) -> requests.Response:
    return requests.get(url, headers=headers, timeout=60)


def test_page_and_its_files_are_served_only_below_the_secret_path(site: _Site) -> None:
    page = _get(site.url)
    assert page.status_code == 200
    assert "E-commerce overview" in page.text
    assert "script-src 'self'" in page.headers["content-security-policy"]
    assert _get(f"{site.url}dashboard.js").headers["content-type"].startswith("text/javascript")
    assert "--surface" in _get(f"{site.url}dashboard.css").text
    assert _get(site.origin).status_code == 404
    assert _get(f"{site.origin}/guessed/").status_code == 404


def test_request_with_a_foreign_host_header_is_refused(site: _Site) -> None:
    """Prevents DNS rebinding, where a foreign domain name resolves to this machine."""
    assert _get(site.url, host="evil.example").status_code == 400


@pytest.mark.parametrize("origin", ["http://evil.example", "null", "http://127.0.0.1:1"])
def test_action_from_another_or_no_origin_is_refused(site: _Site, origin: str) -> None:
    before = list(site.commands.started)
    assert site.post("reset", origin=origin).status_code == 403
    assert requests.post(f"{site.url}actions/reset", timeout=60).status_code == 403
    assert site.commands.started == before


def test_restart_button_runs_sim_restart_and_refuses_unknown_servers(site: _Site) -> None:
    assert site.post("restart", target="redis").status_code == 204
    assert site.commands.started[-1] == ("restart", "redis")
    refused = site.post("restart", target="--help")
    assert (refused.status_code, "No server is called '--help'" in refused.text) == (400, True)


@pytest.mark.parametrize(
    ("action", "sent", "arguments"),
    [
        ("inject", {"fault": "latency", "target": "redis"}, ("fault", "inject", "latency", "redis")),
        ("inject", {"fault": "zone-loss", "target": "zone-a"}, ("fault", "inject", "zone-loss", "zone-a")),
        (
            "inject",
            {"fault": "crash-loop", "target": "redis"},
            ("fault", "inject", "crash-loop", "redis", "--for", "30s"),
        ),
        ("heal", {}, ("fault", "heal", "--all")),
        ("reset", {}, ("reset",)),
    ],
)
def test_form_fields_become_arguments_of_the_sim_command(
    action: str, sent: Mapping[str, str], arguments: tuple[str, ...]
) -> None:
    assert tuple(ACTIONS[action](PLAN, sent)) == arguments


def test_run_button_runs_scenarios_on_this_stack_into_the_listed_folder(site: _Site) -> None:
    assert site.post("run", scenarios="conformance/* alerts/calm", reports="/elsewhere").status_code == 204
    *words, folder = site.commands.started[-1]
    assert words == ["run", "conformance/*", "alerts/calm", "--report"]
    assert (Path(folder) / "page.html").exists()
    for refused in ("", "--strict", "conformance --scenarios=x.py"):
        assert site.post("run", scenarios=refused).status_code == 400


def test_injecting_an_unknown_fault_is_refused() -> None:
    with pytest.raises(BadInput, match="No fault is called"):
        ACTIONS["inject"](PLAN, {"fault": "--all", "target": "redis"})


def test_html_and_terminal_codes_in_server_output_are_shown_as_plain_text(site: _Site) -> None:
    log = _get(f"{site.url}parts/log?server=redis").text
    assert "&lt;script&gt;alert(1)&lt;/script&gt; red<" in log
    site.commands.start("restart", "redis")
    shown = _get(f"{site.url}parts/command").text
    assert "&lt;script&gt;" in shown
    assert "<script>" not in shown
    assert _get(f"{site.url}parts/log?server=nobody").status_code == 400


@pytest.mark.parametrize("part", ["broken", "stuck", "servers", "queues", "alerts", "requests", "board"])
def test_page_part_of_a_stack_that_does_not_answer_is_503_with_the_reason(site: _Site, part: str) -> None:
    answer = _get(f"{site.url}parts/{part}")
    assert answer.status_code == 503
    assert "answer" in answer.text


def test_reports_are_served_sandboxed_and_only_from_their_folder(site: _Site) -> None:
    """Scripts in a report must not be able to post actions of the dashboard."""
    assert _get(f"{site.url}reports/page.html").headers["content-security-policy"].startswith("sandbox allow-scripts")
    assert _get(f"{site.url}reports/../../etc/passwd").status_code == 404


def test_listening_on_a_port_in_use_is_bad_input() -> None:
    with listen(0) as taken, pytest.raises(BadInput, match=r"Port \d+ of 127\.0\.0\.1 cannot be used"):
        listen(taken.getsockname()[1])


def test_commands_run_one_at_a_time_and_keep_their_output() -> None:
    commands = Commands("no-such-stack")
    assert commands.latest() is None
    commands.start("resett")  # an unknown command fails without a container engine
    with pytest.raises(BadInput, match="sim resett --stack no-such-stack is still running"):
        commands.start("reset")
    commands.finish()
    done = commands.latest()
    assert done is not None
    assert (done.line, done.exit_code) == ("sim resett --stack no-such-stack", 2)
    assert "No such command 'resett'" in done.printed


def test_server_list_does_not_wait_for_readiness_probes() -> None:
    """A running server is ``checking`` until its first probe ends; the engine reports the other states."""
    answers = threading.Event()
    states = {server.name: "running" for server in PLAN.servers} | {"redis": "paused"}

    def row(server: Any, state: str) -> Any:
        if state == "running":
            answers.wait(10)
            state = "ready"
        return SimpleNamespace(name=server.name, state=state)

    stack = SimpleNamespace(plan=PLAN, engine=SimpleNamespace(states=lambda: states), row=row, is_documented=True)
    watch = ServerWatch(cast("Any", stack))
    try:
        seen = {found.name: found.state for found in watch.rows()}
        assert seen["redis"] == "paused"
        assert set(seen.values()) == {"paused", "checking"}
        answers.set()
        deadline_s = time.monotonic() + 10
        while {found.state for found in watch.rows()} != {"paused", "ready"}:
            assert time.monotonic() < deadline_s
            time.sleep(0.01)
    finally:
        answers.set()
        watch.close()


@pytest.mark.parametrize(
    ("value", "unit", "text"),
    [
        (0.0123, "percentunit", "1.23 %"),
        (0.25, "s", "250 ms"),
        (2**30 * 1.5, "bytes", "1.5 GiB"),
        (-(2**20), "bytes", "-1 MiB"),
        (0, "Bps", "0 B/s"),
        (12.345, "reqps", "12.3/s"),
        (80, "percent", "80 %"),
        (3, "none", "3"),
    ],
)
def test_chart_values_are_formatted_in_their_unit(value: float, unit: str, text: str) -> None:
    assert value_text(value, unit) == text


def test_chart_names_its_series_breaks_lines_at_gaps_and_draws_a_limit_in_range() -> None:
    panels = board_documents(TOPOLOGY)["ecommerce-mysql"]["panels"]
    panel = next(panel for panel in panels if panel["title"] == "Connections in use")
    courses = [
        TimeSeries("<one>", [(0, 0.1), (60, math.nan), (120, 0.2)]),
        TimeSeries("busy", [(0, 0.5), (120, 0.95)]),
    ]
    drawn = str(chart(panel, courses, 0, 120))
    assert "Connections in use: &lt;one&gt; 20 %, busy 95 %" in drawn
    assert 'class="bound"' in drawn
    assert [stroke.count("M") for stroke in re.findall(r'd="([^"]+)"', drawn)] == [2, 1], "a gap begins a new line"
    assert 'class="bound"' not in str(chart(panel, courses[:1], 0, 120))


def test_series_that_ended_has_no_latest_value() -> None:
    """A service that failed and is no longer queried must not be shown as failing."""
    course = TimeSeries("questions", [(0, 0.9), (60, 1.0), (120, math.nan)])
    assert (course.latest(100), TimeSeries("auth", [(60, 1.0)]).latest(100)) == (None, None)
    assert TimeSeries("auth", [(60, 1.0)]).latest(60) == 1.0


def test_missing_report_folder_and_broken_record_count_as_no_runs(tmp_path: Path) -> None:
    assert last_runs(tmp_path / "none") == ()
    (tmp_path / "broken").mkdir()
    (tmp_path / "broken" / "record.json").write_text("{")
    assert last_runs(tmp_path) == ()
