"""The scenarios about collected logs, on the modelled platform."""

from __future__ import annotations

import json
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from typing import Any

import pytest
from sim.scenarios.observability.logs import SCENARIOS

from sim.servers.protocols.log_protocol import LogEntry
from sim.verdict import Status
from tests.fake.platform_rehearsal import FakePlatformRun, Sabotage
from tests.memory.platform import FakePlatform

_BY_NAME = {scenario.name: scenario for scenario in SCENARIOS}
_every_scenario = pytest.mark.parametrize("name", tuple(_BY_NAME))


def _store(platform: FakePlatform) -> Any:
    return platform.servers.client("fluentbit")


def _with_changed_entries(change: Callable[[tuple[LogEntry, ...]], Sequence[LogEntry]]) -> Sabotage:
    """The log store returns changed entries."""

    def sabotage(platform: FakePlatform) -> None:
        store = _store(platform)
        entries = store.entries
        store.entries = lambda *arguments, **options: tuple(change(entries(*arguments, **options)))

    return sabotage


def _log_a_password(platform: FakePlatform) -> None:
    platform.processes.write("minio", f"started with {platform.secrets['REDIS_PASSWORD']}")


def _keep_all_logs(platform: FakePlatform) -> None:
    store = _store(platform)
    most_bytes, store._most_bytes = store._most_bytes, 2**40
    sizes = store.sizes
    store.sizes = lambda: {app: replace(size, most_bytes=most_bytes) for app, size in sizes().items()}


SABOTAGES: Mapping[str, Sabotage] = {
    "observability/logs-every-server": _with_changed_entries(
        lambda entries: [e for e in entries if e.app != "api-gateway"]
    ),
    "observability/logs-request": _with_changed_entries(lambda entries: [replace(e, trace_id="") for e in entries]),
    "observability/logs-redis-outage": _with_changed_entries(
        lambda entries: [e for e in entries if "n=42" not in e.text]
    ),
    "observability/logs-agent-killed": _with_changed_entries(
        lambda entries: [e for e in entries if "n=4" not in e.text]
    ),
    "observability/logs-replaced-server": _with_changed_entries(
        lambda entries: [e for e in entries if "n=4" not in e.text]
    ),
    "observability/logs-stack-trace": _with_changed_entries(
        lambda entries: [replace(e, text=line) for e in entries for line in e.text.splitlines()]
    ),
    "observability/logs-secrets": _log_a_password,
    "observability/logs-size": _keep_all_logs,
}


@_every_scenario
def test_scenario_passes_on_a_platform_that_collects_its_logs(name: str) -> None:
    run = FakePlatformRun(_BY_NAME[name])
    run.platform.servers.gateway().request("GET", "/api/products")
    result = run.execute()
    assert result.verdict is Status.PASS, (result.reason, result.evidence)


@_every_scenario
def test_scenario_fails_on_a_sabotaged_platform(name: str) -> None:
    run = FakePlatformRun(_BY_NAME[name])
    run.platform.servers.gateway().request("GET", "/api/products")
    SABOTAGES[name](run.platform)
    result = run.execute()
    assert result.verdict is Status.FAIL, (result.reason, result.evidence)
    assert result.evidence


def test_history_names_a_logged_secret_without_its_value() -> None:
    run = FakePlatformRun(_BY_NAME["observability/logs-secrets"])
    _log_a_password(run.platform)
    run.execute()
    written = "".join(o.to_json() for o in run.observations)
    assert "REDIS_PASSWORD" in written
    assert not [name for name, value in run.platform.secrets.items() if value in written]


@pytest.mark.parametrize("name", [name for name in _BY_NAME if name != "observability/logs-agent-killed"])
def test_scenario_does_not_pass_while_the_log_agent_is_frozen(name: str) -> None:
    """``logs-agent-killed`` is left out, because it starts the agent itself."""
    run = FakePlatformRun(_BY_NAME[name])
    run.platform.servers.gateway().request("GET", "/api/products")
    run.platform.processes.freeze("fluentbit", frozen=True)
    assert run.execute().verdict is not Status.PASS


@_every_scenario
def test_history_read_back_from_json_gives_the_same_result(name: str) -> None:
    run = FakePlatformRun(_BY_NAME[name])
    live = run.execute()
    again = tuple(replace(o, detail=json.loads(o.to_json())["detail"]) for o in run.observations)
    assert replace(run.judged(again), began_s=0, ended_s=0) == replace(live, began_s=0, ended_s=0)
