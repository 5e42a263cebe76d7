"""``sim compare`` on folders of runs: exit codes, text within 80 columns, JSON, JUnit and HTML."""

from __future__ import annotations

import json
from pathlib import Path
from xml.etree import ElementTree as ET

import pytest
from click.testing import CliRunner, Result

from sim.checks.statistics import ratios
from sim.cli.performance.compare import compare_runs
from sim.documented.comparison.judgement import compare
from sim.documented.comparison.model import ComparisonRequest
from sim.documented.record import RECORD_FILE
from sim.documented.report.comparison_page import render_comparison_html
from sim.errors import BadInput
from tests.unit.documented.comparison.builds import build, interleaved_builds, write_build


@pytest.fixture(autouse=True)
def _fewer_resamples(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(ratios, "RESAMPLES", 3000)


def _compared(tmp_path: Path, *words: str, slower: float = 1.0, count: int = 10, seed: int = 2) -> Result:
    before, after = interleaved_builds(count, seed, slower=slower)
    sides = [str(write_build(tmp_path / "old", before)), str(write_build(tmp_path / "new", after))]
    return CliRunner().invoke(compare_runs, [*sides, *words])


@pytest.mark.parametrize(
    ("slower", "count", "code", "word"), [(1.0, 10, 0, "PASS"), (1.3, 10, 1, "FAIL"), (1.0, 2, 3, "UNKNOWN")]
)
def test_exit_code_is_0_without_regression_1_with_one_and_3_if_unknown(
    tmp_path: Path, slower: float, count: int, code: int, word: str
) -> None:
    result = _compared(tmp_path, slower=slower, count=count)
    assert result.exit_code == code
    assert word in result.output
    assert max(len(line) for line in result.output.splitlines() if str(tmp_path) not in line) <= 80


def test_json_output_is_one_document(tmp_path: Path) -> None:
    document = json.loads(_compared(tmp_path, "--json", slower=1.3).stdout)
    assert document["verdict"] == "FAIL"
    assert document["paired"] is True
    calls = {change["metric"]: change["call"] for change in document["changes"]}
    assert calls == {"p50_ms": "regression", "p99_ms": "regression", "achieved_per_s": "regression"}


def test_junit_has_failures_for_regressions_and_errors_for_inconclusive_metrics(tmp_path: Path) -> None:
    _compared(tmp_path / "1", "--junit", str(tmp_path / "worse.xml"), slower=1.3)
    suite = ET.parse(tmp_path / "worse.xml").getroot()[0]  # noqa: S314 - our own file
    assert (suite.get("name"), suite.get("tests"), suite.get("failures")) == ("throughput/broker", "3", "3")
    _compared(tmp_path / "2", "--junit", str(tmp_path / "few.xml"), count=2)
    suite = ET.parse(tmp_path / "few.xml").getroot()[0]  # noqa: S314 - our own file
    assert (suite.get("failures"), suite.get("errors")) == ("0", "3")
    assert suite[0].find("error") is not None


def test_html_page_shows_verdict_and_plot_and_escapes_build_names(tmp_path: Path) -> None:
    _compared(tmp_path, "--html", str(tmp_path / "page.html"), slower=1.3)
    page = (tmp_path / "page.html").read_text(encoding="utf-8")
    assert "FAIL" in page
    assert page.count("<circle") == 3
    before, after = interleaved_builds(2, 1)
    odd = build("<script>alert(1)</script>", [r.record.scenarios[0].numbers for r in before.repeats])
    assert "<script>" not in render_comparison_html(compare(odd, after, ComparisonRequest()))


def test_single_run_folders_are_accepted_and_the_latest_link_is_not_counted(tmp_path: Path) -> None:
    before, after = interleaved_builds(6, 3)
    old, new = write_build(tmp_path / "old", before), write_build(tmp_path / "new", after)
    (old / "latest").symlink_to(old / "run-5", target_is_directory=True)
    both = json.loads(CliRunner().invoke(compare_runs, [str(old), str(new), "--json"]).stdout)
    assert len(both["before"]["runs"]) == 6
    one = json.loads(CliRunner().invoke(compare_runs, [str(old / "latest"), str(new / "run-1"), "--json"]).stdout)
    assert (one["before"]["runs"], one["after"]["runs"]) == (["run-5"], ["run-1"])


@pytest.mark.parametrize("problem", ["missing", "empty", "broken", "clockless"])
def test_folder_without_a_valid_run_is_refused_with_the_next_step(tmp_path: Path, problem: str) -> None:
    before, _ = interleaved_builds(2, 1)
    good = write_build(tmp_path / "good", before)
    bad = tmp_path / "bad"
    if problem != "missing":
        bad.mkdir()
    if problem == "broken":
        (bad / RECORD_FILE).write_text("{", encoding="utf-8")
    if problem == "clockless":
        record = json.loads((good / "run-0" / RECORD_FILE).read_text(encoding="utf-8"))
        (bad / RECORD_FILE).write_text(json.dumps({**record, "started_at": "noon"}), encoding="utf-8")
    result = CliRunner().invoke(compare_runs, [str(good), str(bad)])
    assert isinstance(result.exception, BadInput)
    assert "bad" in str(result.exception)
    assert result.exception.next_step
