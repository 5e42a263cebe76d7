"""``sim verify --since`` from the command line to the report's files, with histories in place of a cluster."""

from __future__ import annotations

import json
from collections.abc import Callable
from dataclasses import replace
from datetime import date
from pathlib import Path
from typing import Any

import pytest
import yaml
from click.testing import CliRunner

from sim.cli.verify.command import verify_manifests
from sim.errors import BadInput
from sim.result import Step, StepRun, measured
from sim.verify.checks.judge import VerifyEvidence
from sim.verify.checks.predicted.liveness import CASCADE
from sim.verify.context import Verification
from sim.verify.incremental import tracker as tracking
from sim.verify.incremental.digests import KEY_VARIABLE
from sim.verify.report.model import Report
from sim.verify.report.summary import verdict_sentence
from sim.verify.saved.carried import Carried
from sim.verify.saved.folder import judge_folder
from sim.verify.saved.inventory import Places, reduced
from sim.verify.saved.model import Saved
from sim.verify.steps import table as steps
from tests.unit.samples.verifications.verify_live_sample import Object, deployment, subject
from tests.unit.verify.checks.survives.survives_helpers import DATABASE, WEB, drill, with_ledger
from tests.unit.verify.checks.verdicts_helpers import cluster, started

_LATEST = Path("reports/verify/latest")
_SINCE = ("--since", str(_LATEST))
_EDITED = deployment("web", replicas=2, args=["--new"])


@pytest.fixture(autouse=True)
def _with_histories(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """The database loses its rows. Only the workloads in scope are in the history."""
    history = [cluster(), started(WEB, own=True), started(DATABASE, own=True)]
    history += (*with_ledger(loses=True), *drill(WEB, gap_s=0, left=1))

    def observe(context: Verification) -> tuple[()]:
        context.hooks.on_images_supplied({})
        inventory, scope = reduced(context.inventory, Places(context.inventory.locator)), context.scope
        seen = [each for each in history if not scope or each.target in {"", *map(str, scope.started)}]
        context.state.evidence = context.state.evidence or (lambda: VerifyEvidence(seen, inventory, None))
        return ()

    monkeypatch.chdir(tmp_path)
    monkeypatch.delenv(KEY_VARIABLE, raising=False)
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))
    monkeypatch.setattr(steps, "STEPS", {**steps.STEPS, **dict.fromkeys(list(Step)[2:], observe)})
    monkeypatch.setattr(tracking, "obtain_images", lambda _: {})
    monkeypatch.setattr(tracking, "image_ids", lambda references, _: dict.fromkeys(references, "id"))
    monkeypatch.setattr(tracking, "code_digest", lambda: "this code")


def _verify(*options: str, objects: tuple[Object, ...] = (WEB, DATABASE)) -> Any:
    Path("shop.yaml").write_text(yaml.safe_dump_all(json.loads(json.dumps(objects))))
    words = ["shop.yaml", "--no-server", "--no-topology", "--only", "1,3,5", *options]
    ran = CliRunner().invoke(verify_manifests, words, standalone_mode=False, catch_exceptions=False)
    report = json.loads((_LATEST / "verify.json").read_text())
    return report | {"run": Path(report["report"]).name, "terminal": " ".join(ran.stdout.split())}


def _lost(report: Any) -> Any:
    return next(each for each in report["results"] if (each["rule"], each["status"]) == ("writes-lost", "FAIL"))


def test_a_chain_of_runs_says_what_a_complete_one_does_and_names_the_first() -> None:
    first, moved = _verify(), (DATABASE, _EDITED)
    second = _verify(*_SINCE, objects=moved)
    assert second["since"]["started"] == [subject(WEB)]
    assert {each["subject"] for each in second["results"] if each["carried_from"]} == {subject(DATABASE)}
    mark = f"carried over from run {first['run']}"
    assert mark in second["terminal"]
    for name in ("index.html", "junit.xml", "findings.sarif", "summary.md"):
        assert mark in (_LATEST / name).read_text(), name
    assert [each.carried_from for each in judge_folder(_LATEST).results] == [
        each["carried_from"] for each in second["results"]
    ]

    third = _verify(*_SINCE, objects=(_EDITED, DATABASE))
    assert not (_LATEST / "history.jsonl").exists()
    assert verdict_sentence(judge_folder(_LATEST)) == third["summary"]
    assert {each["carried_from"] for each in third["results"]} == {"", first["run"], second["run"]}
    assert _lost(second)["line"] < _lost(third)["line"]

    def said(report: Any) -> Any:
        results = sorted(json.dumps(each | {"carried_from": "", "repeat": ""}) for each in report["results"])
        return results, report["summary"], [each["key"] for each in report["causes"]]

    assert said(third) == said(_verify(objects=(_EDITED, DATABASE)))


def test_the_results_of_a_removed_workload_go_and_acceptances_are_todays() -> None:
    accepted = Path("accepted.yaml")
    accepted.write_text(yaml.safe_dump([{"cause": _lost(_verify())["cause"], "reason": "a test database"}]))
    assert _lost(_verify(*_SINCE, "--accepted", str(accepted)))["accepted"] == "a test database"
    report = _verify(*_SINCE, objects=(DATABASE,))
    assert (_lost(report)["accepted"], report["coverage"]["workloads"], report["verdict"]) == ("", 1, "FAIL")
    assert not [
        each
        for each in report["results"]
        if each["subject"] == subject(WEB) or (not each["subject"] and each["step"] != "accepted")
    ]


def _edit_saved(**changes: Any) -> None:
    file = _LATEST / "evidence.json"
    document = json.loads(file.read_text())
    document["saved"]["heading"] |= changes.pop("heading", {})
    document["saved"] |= changes
    file.write_text(json.dumps(document))


@pytest.mark.parametrize(
    ("change", "why"),
    [
        (lambda patch: patch.setattr(tracking, "code_digest", lambda: "new code"), "sim itself has changed"),
        (lambda patch: patch.setenv(KEY_VARIABLE, "k" * 32), KEY_VARIABLE),
        (lambda patch: patch.setenv("SIM_SERVER_VERSIONS", "newer"), "its server versions"),
        (lambda _: _verify("--drills", "kill"), "--drills"),
        (lambda _: _verify("--reuse"), "with --reuse"),
        (lambda _: (_LATEST / "history.jsonl").unlink(), "missing or damaged"),
        (lambda _: _edit_saved(inputs=None), "an older sim"),
        (lambda _: _edit_saved(heading={"interrupted": True}), "interrupted"),
    ],
)
def test_in_doubt_everything_runs_again(
    monkeypatch: pytest.MonkeyPatch, change: Callable[[pytest.MonkeyPatch], object], why: str
) -> None:
    _verify()
    change(monkeypatch)
    report = _verify(*_SINCE)
    assert why in report["since"]["why_all"]
    assert report["since"]["why_all"] in report["terminal"]
    assert (_lost(report)["carried_from"], report["coverage"]["disrupted"]) == ("", 2)


def test_what_is_no_report_or_does_not_combine_is_refused() -> None:
    _verify()
    refused = [("--since", "shop.yaml"), ("--since", "."), ("--since", "nowhere"), (*_SINCE, "--reuse")]
    for options in (*refused, (*_SINCE, "--workload", "web"), (*_SINCE, "--against", "main")):
        with pytest.raises(BadInput, match="--since"):
            _verify(*options)
    against = _verify(*_SINCE, "--against", str(_LATEST), objects=(_EDITED, DATABASE))
    assert (against["verdict"], against["against"]["worse"], against["against"]["better"]) == ("PASS", [], [])


def test_a_report_cannot_be_used_to_guess_a_password(monkeypatch: pytest.MonkeyPatch) -> None:
    """Whoever lacks the key gets other digests from the very same manifests."""

    def digests() -> set[str]:
        _verify()
        inputs = json.loads((_LATEST / "evidence.json").read_text())["saved"]["inputs"]
        own = (each[part] for each in inputs["workloads"].values() for part in ("objects", "policies", "images"))
        return {*own, *inputs["settings"].values(), inputs["network"], inputs["applied"]}

    first, key = digests(), Path("state/sim/report.key")
    assert key.stat().st_mode & 0o077 == 0
    assert not any(key.read_text() in each.read_text() for each in _LATEST.iterdir())
    monkeypatch.setenv(KEY_VARIABLE, "k" * 32)
    assert first.isdisjoint(digests())
    monkeypatch.setenv(KEY_VARIABLE, "short")
    with pytest.raises(BadInput, match=KEY_VARIABLE):
        _verify()


def test_a_carried_drill_withdraws_todays_prediction_unless_this_run_confirms_it() -> None:
    predicted, rule = StepRun(Step.ACCEPTED, (CASCADE.failed("web", "It may."),)), measured(CASCADE)
    carried = Carried((replace(rule.passed("web", "It did not."), carried_from="first"),))
    saved = Saved(Report((), ""), (), (), date(2026, 1, 1), None, carried=carried)
    for own, status in (((), "PASS"), ((rule.failed("web", "It did."),), "FAIL")):
        (only,) = saved.report([predicted, StepRun(Step.SURVIVES, own)], None).results
        assert (only.status, "what step 1 predicted" in only.evidence[-1]) == (status, True)
