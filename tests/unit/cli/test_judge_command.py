"""``sim judge``: exit codes, JSON output, differences from the recorded verdicts, and no changed files."""

from __future__ import annotations

import json
from dataclasses import replace
from pathlib import Path

import pytest
from click.testing import CliRunner

import sim.cli.runs.judge_scenarios
from sim.cli.runs.judge import judge
from sim.documented.checks.closing import verdict_of
from sim.documented.checks.judging import judge_history, judge_run
from sim.documented.record import RECORD_FILE
from sim.documented.report.write import write_run
from sim.errors import BadInput
from sim.history import History, Observation, Outcome
from sim.report.folders import point_latest
from sim.scenario import Evidence, Scenario
from sim.support.stored_files import HISTORY_FILE, TOPOLOGY_FILE
from sim.topology.load import load_topology, topology_text
from sim.verdict import Verdict, failed, passed
from tests.unit.samples.report_sample import sample_record


def _all_answered(evidence: Evidence) -> Verdict:
    failures = [o.target for o in evidence.observations if o.outcome is not Outcome.OK]
    return failed("one did not answer", *failures) if failures else passed("all answered")


SCENARIO = Scenario("conformance/ping", "Every database answers", "5", ("mysql",), lambda _: None, _all_answered)
PRODUCT_SCENARIO = replace(SCENARIO, name="conformance/console", needs=("object-store",), product_claim=True)


@pytest.fixture
def directory(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """A run that passed, with two scenarios; a stand-in image cannot prove the claim of the second."""
    scenarios = {s.name: s for s in (SCENARIO, PRODUCT_SCENARIO)}
    monkeypatch.setattr(sim.cli.runs.judge_scenarios, "known_scenarios", lambda: scenarios)
    run = tmp_path / "reports" / "20261103T091502Z"
    run.mkdir(parents=True)
    history = History(run / HISTORY_FILE)
    for name in scenarios:
        history.append(Observation(1.0, name, "rig", "login", "auth-service-mysql", Outcome.OK))
    history.close()
    (run / TOPOLOGY_FILE).write_text(topology_text(), encoding="utf-8")
    topology = load_topology()
    sample = sample_record(topology)
    images = {row.component: row.resolved() for row in sample.images}
    results = judge_history(run / HISTORY_FILE, tuple(scenarios.values()), topology, "staging", images)
    record = replace(sample, scenarios=results, verdict=verdict_of(results, strict=False))
    write_run(run, record, (), {}, (), topology=topology)
    point_latest(run.parent, run)
    return run


def _mark_observations_failed(directory: Path) -> None:
    path = directory / HISTORY_FILE
    path.write_text(path.read_text(encoding="utf-8").replace('"OK"', '"FAILED"'), encoding="utf-8")


def test_judging_a_passing_run_again_exits_0_without_differences(directory: Path) -> None:
    for path in (directory, directory.parent / "latest"):
        result = CliRunner().invoke(judge, [str(path)])
        assert result.exit_code == 0, result.output
        assert "PASS  The scenario passed" in result.output
        assert "differ" not in result.output


def test_changed_history_changes_the_verdict_and_names_the_recorded_one(directory: Path) -> None:
    _mark_observations_failed(directory)
    result = CliRunner().invoke(judge, [str(directory)])
    assert result.exit_code == 1
    assert "conformance/ping: recorded PASS, now FAIL (one did not answer)" in result.output


@pytest.mark.parametrize(
    ("verdict", "reasons"),
    [
        (passed("every database replied", "a new line of evidence"), []),
        (passed("all answered", numbers={"answers": 1.0}), ["same verdict, other evidence or numbers"]),
        (failed("all answered"), ["all answered"]),
    ],
)
def test_another_verdict_or_number_is_a_difference_and_other_wording_is_not(
    directory: Path, monkeypatch: pytest.MonkeyPatch, verdict: Verdict, reasons: list[str]
) -> None:
    changed = replace(SCENARIO, claim="Every database is there", source="the manual", judge=lambda _: verdict)
    monkeypatch.setattr(
        sim.cli.runs.judge_scenarios, "known_scenarios", lambda: {s.name: s for s in (changed, PRODUCT_SCENARIO)}
    )
    document = json.loads(CliRunner().invoke(judge, [str(directory), "--json"]).stdout)
    assert [difference["reason"] for difference in document["differences"]] == reasons


def test_strict_exits_3_if_a_stand_in_cannot_prove_a_claim(directory: Path) -> None:
    assert CliRunner().invoke(judge, [str(directory), "--strict"]).exit_code == 3


def test_json_output_is_one_document_with_verdicts_and_differences(directory: Path) -> None:
    _mark_observations_failed(directory)
    result = CliRunner().invoke(judge, [str(directory), "--json"])
    document = json.loads(result.stdout)
    assert (document["verdict"], document["recorded_verdict"]) == ("FAIL", "PASS")
    assert next((d["name"], d["recorded"], d["now"]) for d in document["differences"]) == (
        "conformance/ping",
        "PASS",
        "FAIL",
    )
    assert [s["name"] for s in document["scenarios"]] == ["conformance/ping", "conformance/console"]
    assert result.exit_code == 1


def test_judging_again_changes_no_file_of_the_run(directory: Path) -> None:
    _mark_observations_failed(directory)
    before = {p: (p.read_bytes(), p.stat().st_mtime_ns) for p in directory.rglob("*") if p.is_file()}
    CliRunner().invoke(judge, [str(directory)])
    assert {p: (p.read_bytes(), p.stat().st_mtime_ns) for p in directory.rglob("*") if p.is_file()} == before


@pytest.mark.parametrize("name", ["nowhere", RECORD_FILE])
def test_path_that_is_no_run_folder_is_bad_input(directory: Path, name: str) -> None:
    result = CliRunner().invoke(judge, [str(directory / name)])
    assert isinstance(result.exception, BadInput)


def test_edited_history_with_the_same_verdict_is_named_apart_from_the_differences(directory: Path) -> None:
    """The record says that one database failed, the history that another did."""
    _mark_observations_failed(directory)
    record = judge_run(directory, {s.name: s for s in (SCENARIO, PRODUCT_SCENARIO)})
    (directory / RECORD_FILE).write_text(record.to_json(), encoding="utf-8")
    assert json.loads(CliRunner().invoke(judge, [str(directory), "--json"]).stdout)["reworded"] == []
    assert "different wording" not in CliRunner().invoke(judge, [str(directory)]).output

    history = directory / HISTORY_FILE
    history.write_text(history.read_text(encoding="utf-8").replace("auth-", "orders-", 1), encoding="utf-8")
    document = json.loads(CliRunner().invoke(judge, [str(directory), "--json"]).stdout)
    assert document["differences"] == []
    assert document["reworded"] == [
        {"name": "conformance/ping", "recorded": "auth-service-mysql", "now": "orders-service-mysql"}
    ]
    text = " ".join(CliRunner().invoke(judge, [str(directory)]).output.split())
    assert "different wording than recorded: conformance/ping." in text
