"""A request that fails on real servers can be followed: in the history of its run, and on the command line."""

from __future__ import annotations

import subprocess
import sys

import pytest
from sim.scenarios.observability import tracing

from sim.checks.operations import FAILED_REQUESTS
from sim.clock import SystemClock
from sim.documented.checks.judging import judge
from sim.documented.containers.stack import DocumentedStack
from sim.documented.failed_requests.evidence import read_failures, read_signals
from sim.documented.failed_requests.monitoring import record_signals
from sim.documented.run.scenario_runner import ScenarioRunner
from sim.history import History
from sim.scenario import Evidence
from sim.scenarios import SCENARIOS
from sim.topology.load import parse_topology
from sim.verdict import Status
from tests.docker.deadlines import DEADLINE_S

_NAME = "observability/tracing-failure"


def _printed(*words: str) -> str:
    return subprocess.run([sys.executable, "-m", "sim", *words], check=True, capture_output=True, text=True).stdout


def test_a_failed_request_leads_to_its_trace_its_log_lines_and_the_boards(
    platform: DocumentedStack, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(tracing, "_ARRIVAL_S", DEADLINE_S)
    topology = parse_topology(platform.saved.topology, "the stack's topology")
    scenario, clock, history = SCENARIOS[_NAME], SystemClock(), History()
    origin_s = clock.now_s()
    ScenarioRunner(topology, platform, clock, 21, history, origin_s).run([scenario], lambda *_: None)
    record_signals(platform, topology, clock, history, origin_s)
    images = {server.kind: server.image for server in platform.plan.servers}
    result = judge(scenario, Evidence(history.of(_NAME), topology, platform.plan.environment, images))
    assert result.verdict is Status.PASS, (result.reason, result.evidence)

    evidence = history.of(FAILED_REQUESTS)
    found, signals = read_failures(evidence)[_NAME], read_signals(evidence)[_NAME]
    assert not found.problem
    kept = next(request for request in found.kept if request.path.startswith("/api/questions"))
    assert {"api-gateway", "questions-service"} <= {span.service for span in kept.spans if span.error}
    assert {"api-gateway", "questions-service"} <= {line.server for line in kept.lines}
    assert not signals.missing
    assert signals.panels

    shown = _printed("trace", "--stack", platform.id, kept.trace_id)
    assert "Red dashboard panels meanwhile" in shown
    assert max(map(len, shown.splitlines())) <= 80
    assert kept.trace_id in _printed("logs", "--stack", platform.id, "--trace", kept.trace_id)
