"""Step 6 of ``sim verify``: a verdict needs an objective and a steady rate; all else is a measurement."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path

import pytest

from sim.errors import BadInput
from sim.history import Outcome
from sim.support.settings.objectives import Objective, objective_of
from sim.support.settings.project import FILE_VARIABLE, find_project
from sim.verdict import Status
from sim.verify.checks.fast import judge_fast
from sim.verify.checks.outcome import overall_status, step_status
from sim.verify.events import operations as ops
from tests.unit.samples.verifications.verify_live_sample import (
    Object,
    deployment,
    inventory_of,
    outcomes,
    seen,
    service,
)
from tests.unit.verify.checks.fast_helpers import DATABASE, FIGURES, SHOP, server

_STEADY = FIGURES | {"offered_per_s": 90, "objective": {"p99_ms": 50, "rate_per_s": 90, "error_share": 0.01}}


@pytest.mark.parametrize(
    ("detail", "outcome"),
    [
        ({}, "PASS"),
        ({"p99_s": 0.06}, "warning"),
        ({"failed": 30}, "warning"),
        ({"p99_s": 0.06, "outside_share": 0.9}, "UNKNOWN"),
        ({"p99_s": 0.06, "outside_share": 0.3}, "warning"),
        ({"p99_s": 0.06, "cpu_share": 0.95}, "UNKNOWN"),
        ({"acknowledged": 0}, "UNKNOWN"),
    ],
)
def test_a_server_is_judged_by_its_steady_rate_however_slow_its_burst(detail: Object, outcome: str) -> None:
    assert outcomes(server(p99_s=1.5, steady=_STEADY | detail), "server-too-slow") == [(outcome, "db")]


@pytest.mark.parametrize("strict", [False, True])
def test_a_burst_is_reported_without_a_verdict_and_changes_no_exit_code(*, strict: bool) -> None:
    results = server()

    assert (results[0].status, results[0].numbers["rate_per_s"]) == (Status.UNKNOWN, 90)
    assert step_status(results, strict=strict) is None
    assert overall_status([results], strict=strict) is Status.PASS


def test_no_measurement_is_still_unknown() -> None:
    assert overall_status([judge_fast((), SHOP)], strict=False) is Status.UNKNOWN


@pytest.mark.parametrize(("detail", "outcome"), [({"restarts": 1}, "error"), ({"failed": 30}, "warning")])
def test_a_server_that_breaks_in_a_burst_fails_without_an_objective(detail: Object, outcome: str) -> None:
    assert outcomes(server(**detail), "server-too-slow") == [(outcome, "db")]


@pytest.mark.parametrize(
    ("load", "outcome"),
    [
        (_STEADY, "PASS"),
        (_STEADY | {"p99_s": 0.06}, "error"),
        (_STEADY | {"offered_per_s": 40}, "UNKNOWN"),
        (FIGURES, "UNKNOWN"),
        (FIGURES | {"acknowledged": 0, "failed": 400}, "error"),
        ({"ok": False, "stand_in": True}, "UNKNOWN"),
    ],
)
def test_a_service_passes_only_at_the_rate_of_its_objective(load: Object, outcome: str) -> None:
    assert outcomes(judge_fast([seen(ops.HTTP_LOAD, "web", **load)], SHOP), "service-too-slow") == [(outcome, "web")]


@pytest.mark.parametrize(("image", "can_scale"), [("shop/app:1", True), ("mysql:8.0", False)])
def test_only_what_can_run_more_pods_is_told_to(image: str, can_scale: bool) -> None:
    web = service("web", 80)
    history = [seen(ops.HTTP_LOAD, web, **_STEADY | {"p99_s": 0.06})]
    results = judge_fast(history, inventory_of(deployment("web", image), web))
    (slow,) = (result for result in results if result.status is Status.FAIL)
    assert ("add replicas" in slow.fix) is can_scale


def test_the_most_specific_objective_of_the_project_counts(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    file = tmp_path / "sim.toml"
    file.write_text('[objectives]\n"*" = {p99_ms = 500}\ndb = {p99_ms = 50}\n"a/db" = {p99_ms = 5, rate_per_s = 80}')
    monkeypatch.setenv(FILE_VARIABLE, str(file))

    found = [objective_of(find_project().objectives, *each) for each in (("db", "a"), ("db", "b"), ("web", "a"))]

    assert found == [Objective(5, 80), Objective(50), Objective(500)]


@pytest.mark.parametrize("wrong", ["5", "{rate_per_s = 9}", "{p99_ms = '1s'}", "{p99_ms = nan}", "{p99_ms = 1, a = 1}"])
def test_a_wrong_objective_is_bad_input(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, wrong: str) -> None:
    (tmp_path / "sim.toml").write_text(f"objectives = {{db = {wrong}}}")
    monkeypatch.setenv(FILE_VARIABLE, str(tmp_path / "sim.toml"))

    with pytest.raises(BadInput, match="objectives cannot be"):
        find_project()


@pytest.mark.parametrize(("outcome", "is_excused"), [(Outcome.INDETERMINATE, True), (Outcome.FAILED, False)])
def test_a_burst_without_writes_is_unknown_and_excused_only_if_it_was_not_tried(
    outcome: Outcome, is_excused: bool
) -> None:
    (result,) = judge_fast([replace(seen(ops.RATE, DATABASE, message="no account"), outcome=outcome)], SHOP)
    assert (result.status, bool(result.not_checked)) == (Status.UNKNOWN, is_excused)


def test_a_load_test_that_did_not_run_is_unknown() -> None:
    (result,) = judge_fast([seen(ops.HTTP_LOAD, DATABASE, ok=False, message="its pod did not start")], SHOP)
    assert (result.status, result.message) == (Status.UNKNOWN, "The load test did not run.")
