"""Traces of real requests: whole, found, and broken where a service drops their context."""

from __future__ import annotations

import json
import subprocess
import sys

import pytest
import requests
from sim.scenarios.observability import tracing
from sim.scenarios.observability.checks import tracing as tracing_checks
from sim.scenarios.observability.table import SCENARIOS

from sim.documented.containers.stack import DocumentedStack
from sim.support.waiting import poll
from sim.verdict import Status
from tests.docker.deadlines import DEADLINE_S
from tests.docker.platform.order_controls_helpers import played, started_as

_BY_NAME = {scenario.name.partition("/")[2]: scenario for scenario in SCENARIOS}


@pytest.mark.parametrize("name", ["tracing-order", "tracing-broken-context", "tracing-delay"])
def test_the_claim_holds_on_real_servers(platform: DocumentedStack, name: str, monkeypatch: pytest.MonkeyPatch) -> None:
    """All but how soon spans are found, which a run measures."""
    monkeypatch.setattr(tracing, "FOUND_WITHIN_S", DEADLINE_S)
    monkeypatch.setattr(tracing, "_ARRIVAL_S", DEADLINE_S)
    result = played(platform, _BY_NAME[name], seed=11)
    assert result.verdict is Status.PASS, (result.reason, result.evidence)


def test_a_silent_collector_fails_no_request(platform: DocumentedStack, monkeypatch: pytest.MonkeyPatch) -> None:
    """Nor does one wait for it. A test beside this one may slow a window several times, a timeout far more."""
    monkeypatch.setattr(tracing_checks, "MOST_SLOWER", 10.0)
    result = played(platform, _BY_NAME["tracing-silent-collector"], seed=12)
    assert result.verdict is not Status.FAIL, (result.reason, result.evidence)
    assert result.numbers["slower"] > 0


def test_a_service_that_drops_the_context_is_named(platform: DocumentedStack) -> None:
    with started_as(platform, "products-service", "drops_the_context"):
        result = played(platform, _BY_NAME["tracing-order"], seed=13)
    assert result.verdict is Status.FAIL
    assert any(line.startswith("products-service: no span") for line in result.evidence), result.evidence


def test_a_trace_is_shown_by_its_id(platform: DocumentedStack, gateway_url: str) -> None:
    """An error's, too: the id stands in its body."""
    answer = requests.get(f"{gateway_url}/api/products/NO-SUCH", timeout=DEADLINE_S)
    assert answer.status_code == 404
    trace = answer.json()["trace_id"]

    def shown(*words: str) -> subprocess.CompletedProcess[str]:
        command = [sys.executable, "-m", "sim", "trace", "--stack", platform.id, *words]
        return subprocess.run(command, check=False, capture_output=True, text=True, timeout=DEADLINE_S)

    def services() -> list[str]:
        done = shown(trace, "--json")
        return [] if done.returncode else list(json.loads(done.stdout)["services"])

    # Each service sends its spans by itself, so the first ones to arrive are not the whole trace.
    whole = ["api-gateway", "products-service"]
    assert poll(services, platform.clock, deadline_s=DEADLINE_S, satisfied=whole.__eq__) == whole
    found = shown(trace)
    assert "products-service" in found.stdout
    assert f"sim logs --stack {platform.id} --trace {trace}" in found.stdout
    assert max(map(len, found.stdout.splitlines())) <= 80
    assert trace in shown().stdout
