"""A stored report keeps its recorded verdict for a scenario or rule that no longer exists."""

from __future__ import annotations

import json

import pytest
from click.testing import CliRunner

from sim.cli.runs.judge import judge
from tests.recordings.archive import RECORDINGS, SUFFIX, read_archive


def _judged(folder, files):
    for name, text in files.items():
        (folder / name).write_text(text, encoding="utf-8")
    return json.loads(CliRunner().invoke(judge, [str(folder), "--json"], catch_exceptions=False).stdout)


@pytest.mark.parametrize(("recording", "verdict"), [("main-job", "PASS"), ("main-job-0-4-failing", "FAIL")])
def test_a_scenario_that_is_gone(recording, verdict, tmp_path):
    files = dict(read_archive(RECORDINGS / f"{recording}{SUFFIX}"))
    results = json.loads(files["record.json"])["scenarios"]
    names = [result["name"] for result in results if result["verdict"] == verdict and not result["contradiction"]]
    gone = names[:1] if verdict == "PASS" else names
    for name in gone:
        files = {file: text.replace(f'"{name}"', f'"{name}-removed"') for file, text in files.items()}

    report = _judged(tmp_path, files)

    assert report["as_recorded"] == [f"{name}-removed" for name in gone]
    assert report["verdict"] == verdict


@pytest.mark.parametrize(("rule", "verdict"), [("a-rule-that-is-gone", "FAIL"), ("does-not-start", "PASS")])
def test_a_rule_that_is_gone_and_one_that_is_judged_again(rule, verdict, tmp_path):
    files = dict(read_archive(RECORDINGS / f"gate-healthy{SUFFIX}"))
    stored = json.loads(files["verify.json"])
    passed = next(result for result in stored["results"] if result["step"] == "survives")
    stored["results"].append(passed | {"rule": rule, "status": "FAIL", "severity": "error"})

    report = _judged(tmp_path, files | {"verify.json": json.dumps(stored)})

    assert report["verdict"] == verdict
