"""The scenarios about kube-state-metrics, on the modelled platform."""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Mapping
from dataclasses import replace

import pytest
from sim.scenarios.observability.pod_state import SCENARIOS

from sim.checks import operations as ops
from sim.verdict import Status
from tests.fake.platform_rehearsal import FakePlatformRun, Sabotage
from tests.memory.platform import FakePlatform

_SERVER = "kube-state-metrics"
_BY_NAME = {scenario.name.removeprefix("observability/state-"): scenario for scenario in SCENARIOS}
_every_scenario = pytest.mark.parametrize("name", tuple(_BY_NAME))


def _run(name: str) -> FakePlatformRun:
    return FakePlatformRun(_BY_NAME[name], only=_BY_NAME[name].needs)


def _with_changed_page(change: Callable[[str, str], str]) -> Sabotage:
    """kube-state-metrics serves ``change(first page, current page)``."""

    def sabotage(platform: FakePlatform) -> None:
        page, first = platform.page, platform.page(_SERVER, "/metrics", "") or ""

        def changed(server: str, path: str, parameter: str) -> str | None:
            current = page(server, path, parameter)
            return change(first, current or "") if server == _SERVER else current

        platform.page = changed  # type: ignore[method-assign]

    return sabotage


_stale = _with_changed_page(lambda first, _: first)
_counts_no_restart = _with_changed_page(lambda _, page: re.sub(r"(restarts_total\{.*\}) \d+", r"\1 0", page))
SABOTAGES: Mapping[str, Sabotage] = {
    "restart": _counts_no_restart,
    "readiness": _stale,
    "replicas": _stale,
    "limits": _stale,
    "crash-loop": _counts_no_restart,
}


@_every_scenario
def test_scenario_passes_and_gives_the_same_result_from_its_stored_history(name: str) -> None:
    run = _run(name)
    result = run.execute()
    assert result.verdict is Status.PASS, (result.reason, result.evidence)
    stored = tuple(replace(o, detail=json.loads(o.to_json())["detail"]) for o in run.observations)
    assert run.judged(stored).reason == result.reason


@_every_scenario
def test_scenario_fails_on_a_sabotaged_platform(name: str) -> None:
    run = _run(name)
    SABOTAGES[name](run.platform)
    result = run.execute()
    assert result.verdict is Status.FAIL, (result.reason, result.evidence)


@_every_scenario
def test_scenario_is_unknown_without_evidence_or_without_pods(name: str) -> None:
    """No pods are known where the host's control groups are not visible."""
    run = _run(name)
    assert run.judged(()).verdict is Status.UNKNOWN
    _with_changed_page(lambda *_: "")(run.platform)
    assert run.execute().verdict is Status.UNKNOWN


def test_agreement_without_a_change_is_unknown() -> None:
    run = _run("limits")
    run.execute()
    first = next(o for o in run.observations if o.op == ops.POD_STATE)
    constant = (
        replace(o, detail={**first.detail, "phase": o.detail["phase"]}) if o.op == ops.POD_STATE else o
        for o in run.observations
    )
    result = run.judged(constant)
    assert (result.verdict, "no change" in result.reason) == (Status.UNKNOWN, True)


def test_alert_that_fired_before_the_fault_is_unknown() -> None:
    run = _run("crash-loop")
    for _ in range(3):
        run.platform.control.kill("node-exporter")
        run.platform.control.start("node-exporter")
    result = run.execute()
    assert (result.verdict, "before the fault" in result.reason) == (Status.UNKNOWN, True)
