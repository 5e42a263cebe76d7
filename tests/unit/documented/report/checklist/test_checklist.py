"""The document's go-live checklists: a box is ticked only by recent results from real servers of this platform."""

from __future__ import annotations

import json
import shlex
from collections import Counter
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest
from click.testing import CliRunner

from sim.cli.runs.checklist import checklist
from sim.documented.backends.preparing import available_kinds
from sim.documented.record import RECORD_FILE, ScenarioResult, read_record
from sim.documented.report.checklist.boxes import BOXES, ChecklistPhase, RequiredKinds, Runs
from sim.documented.report.checklist.evidence import ChecklistEvidence, State, tick
from sim.documented.run.selection import applicable, select
from sim.errors import BadInput
from sim.manifests.audit.audit import RULES
from sim.scenarios import SCENARIOS
from sim.support.stored_files import TOPOLOGY_FILE
from sim.topology.load import load_topology, topology_text
from sim.topology.names import chosen_environment
from sim.verdict import Fidelity, Status
from tests.unit.samples.report_sample import sample_record

_ALERTS = [scenario.name for scenario in select(SCENARIOS, ["conformance/alertmanager-delivers-*"])]
_BOX = "Alerts reach people"


def _write_run(
    reports: Path,
    *,
    age: timedelta = timedelta(hours=1),
    text: str = "",
    runtime: str = "docker",
    **verdicts: Status | None,
) -> None:
    """Writes a run of the scenarios for alert delivery: all passed, or as ``verdicts`` says for each severity."""
    topology = load_topology()
    judged = {name: verdicts.get(name.rpartition("-")[2], Status.PASS) for name in _ALERTS}
    results = tuple(
        ScenarioResult(name, "claim", "9", verdict, Fidelity.DOCUMENTED, "said")
        for name, verdict in judged.items()
        if verdict is not None
    )
    began = datetime.now(UTC) - age
    record = replace(sample_record(topology), scenarios=results, started_at=began.isoformat(), runtime=runtime)
    folder = reports / f"{began:%Y%m%dT%H%M%S}"
    folder.mkdir(parents=True)
    (folder / RECORD_FILE).write_text(record.to_json(), encoding="utf-8")
    (folder / TOPOLOGY_FILE).write_text(text or topology_text(), encoding="utf-8")


def _read_box(reports: Path, *arguments: str, text: str = _BOX) -> tuple[str, str]:
    done = CliRunner().invoke(checklist, ["--reports", str(reports), "--json", *arguments], standalone_mode=False)
    if done.exception is not None:
        raise done.exception
    boxes = json.loads(done.stdout)["boxes"]
    return next((box["state"], box["why"]) for box in boxes if box["text"] == text)


@pytest.fixture
def one_manifest(tmp_path_factory: pytest.TempPathFactory) -> tuple[str, str]:
    """The arguments for a single manifest; checking all rendered ones would be slow."""
    file = tmp_path_factory.mktemp("manifests") / "a.yaml"
    file.write_text("apiVersion: v1\nkind: ConfigMap\nmetadata: {name: a}\n")
    return "--manifests", str(file)


def test_every_documented_box_refers_to_existing_scenarios_or_audit_rules() -> None:
    assert Counter(box.phase for box in BOXES) == {
        ChecklistPhase.PRE_PRODUCTION: 10,
        ChecklistPhase.DEPLOYMENT: 9,
        ChecklistPhase.POST_DEPLOYMENT: 8,
    }
    rules = {rule.name for rule in RULES}
    for box in BOXES:
        if isinstance(box.evidence, Runs):
            assert all(select(SCENARIOS, [pattern]) for pattern in box.evidence.patterns)
        elif isinstance(box.evidence, RequiredKinds):
            assert rules.issuperset(box.evidence.rules)


def test_recent_run_on_real_servers_ticks_a_box(tmp_path: Path, one_manifest: tuple[str, str]) -> None:
    _write_run(tmp_path)
    state, why = _read_box(tmp_path, *one_manifest)
    assert (state, why.partition(",")[0]) == ("shown", "3 scenarios passed")
    assert why.endswith("about the document's settings (3)")


def test_each_suggested_command_ticks_its_box(tmp_path: Path, one_manifest: tuple[str, str]) -> None:
    """Each gets a run in which whatever the command tries has passed. A tick by sim's own backups says so."""

    def boxes() -> list[dict[str, str]]:
        arguments = ["--reports", str(tmp_path), "--json", *one_manifest]
        return json.loads(CliRunner().invoke(checklist, arguments, standalone_mode=False).stdout)["boxes"]

    topology, results = load_topology(), []
    suggested = {box["text"]: shlex.split(box["why"].partition(": sim run ")[2]) for box in boxes()}
    for *words, option, folder in filter(None, suggested.values()):
        assert (option, folder) == ("--report", str(tmp_path))
        patterns, named = (words[:-2], words[-1]) if "--env" in words else (words, "")
        environment = chosen_environment(topology, named)
        tried, _ = applicable(
            select(SCENARIOS, patterns), topology, environment, available_kinds(topology, environment)
        )
        results += [ScenarioResult(s.name, "claim", "9", Status.PASS, Fidelity.DOCUMENTED, "said") for s in tried]
    _write_run(tmp_path)
    file = next(tmp_path.glob(f"*/{RECORD_FILE}"))
    file.write_text(replace(read_record(file), scenarios=tuple(results)).to_json(), encoding="utf-8")
    ticked = {box["text"]: box for box in boxes() if suggested[box["text"]]}
    assert len(ticked) == sum(isinstance(box.evidence, Runs) for box in BOXES)
    assert [text for text, box in ticked.items() if box["state"] != "shown"] == []
    assert (
        "sim's own, not those that your cluster makes" in ticked["Databases are backed up, and backups tested"]["why"]
    )


def test_latest_result_of_a_scenario_decides(tmp_path: Path, one_manifest: tuple[str, str]) -> None:
    _write_run(tmp_path, age=timedelta(hours=3), critical=Status.FAIL)
    _write_run(tmp_path, age=timedelta(hours=1))
    assert _read_box(tmp_path, *one_manifest)[0] == "shown"
    _write_run(tmp_path, age=timedelta(minutes=1), critical=Status.FAIL)
    state, why = _read_box(tmp_path, *one_manifest)
    assert state == "broken"
    assert why.startswith("conformance/alertmanager-delivers-critical failed on")


@pytest.mark.parametrize(
    "run",
    [
        {"age": timedelta(days=8)},
        {"runtime": "fake"},
        {"text": topology_text().replace("name: ecommerce", "name: another", 1)},
        {"critical": Status.UNKNOWN},
        {"critical": None},
    ],
)
def test_unsuitable_run_ticks_no_box(tmp_path: Path, one_manifest: tuple[str, str], run: dict) -> None:
    """The runs are too old, in memory, of another platform, undecided, or incomplete."""
    _write_run(tmp_path, **run)
    state, why = _read_box(tmp_path, *one_manifest)
    assert state == "open"
    assert "sim run 'conformance/alertmanager-delivers-*'" in why


def test_box_without_any_run_stays_open(tmp_path: Path, one_manifest: tuple[str, str]) -> None:
    state, why = _read_box(tmp_path / "none", *one_manifest)
    assert (state, why.partition(":")[0]) == ("open", "0 passed, 3 not run")


def test_manifests_tick_or_fail_a_box(tmp_path: Path, one_manifest: tuple[str, str]) -> None:
    """Without ``--manifests``, sim's own rendering is judged, which ticks nothing."""
    budgets = "HPAs and PodDisruptionBudgets are configured"
    state, why = _read_box(tmp_path, text=budgets)
    assert state == "open"
    assert why.startswith("only sim's own rendering was checked")
    assert why.endswith("--manifests DIR")
    quota = tmp_path / "quota.yaml"
    quota.write_text("apiVersion: v1\nkind: ResourceQuota\nmetadata: {name: a}\nspec: {hard: {pods: 9}}\n")
    assert _read_box(tmp_path, "--manifests", str(quota), text="Namespaces have ResourceQuotas") == (
        "shown",
        "1 ResourceQuota",
    )
    state, why = _read_box(tmp_path, *one_manifest, text=budgets)
    assert (state, why) == ("broken", "the manifests have no HorizontalPodAutoscaler, no PodDisruptionBudget")


def test_checklist_of_one_phase_is_written_as_an_html_page(tmp_path: Path, one_manifest: tuple[str, str]) -> None:
    page = tmp_path / "page.html"
    arguments = ["post-deployment", *one_manifest, "--reports", str(tmp_path), "--html", str(page)]
    done = CliRunner().invoke(checklist, arguments, standalone_mode=False)
    assert done.return_value == 3
    assert "Before production" not in done.output
    assert all(
        box.text in page.read_text(encoding="utf-8") for box in BOXES if box.phase is ChecklistPhase.POST_DEPLOYMENT
    )


def test_box_tells_scenarios_that_have_not_run_from_unknown_ones(tmp_path: Path, one_manifest: tuple[str, str]) -> None:
    _write_run(tmp_path, info=None, warning=Status.UNKNOWN)
    state, why = _read_box(tmp_path, *one_manifest)
    assert (state, why.partition(":")[0]) == ("open", "1 passed, 1 unknown, 1 not run")


def test_box_of_a_promise_that_is_given_up_is_not_met(tmp_path: Path, one_manifest: tuple[str, str]) -> None:
    (tmp_path / "own.yaml").write_text("schema: 1\nextends: ecommerce\nmonitoring: {alertmanager: {replicas: 1}}")
    state, why = _read_box(tmp_path, *one_manifest, "--topology", str(tmp_path / "own.yaml"))
    assert (state, "monitoring.alertmanager.replicas" in why) == ("broken", True)


def test_box_without_applicable_scenarios_stays_open() -> None:
    no_evidence = ChecklistEvidence((), lambda _: (), (), datetime.now(UTC), timedelta(days=1))
    states = {tick(box, no_evidence).state for box in BOXES if isinstance(box.evidence, Runs)}
    assert states == {State.OPEN}


def test_maximum_age_without_a_unit_is_bad_input(tmp_path: Path) -> None:
    with pytest.raises(BadInput, match="--within 7"):
        _read_box(tmp_path, "--within", "7")
