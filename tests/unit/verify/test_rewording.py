"""Messages and advice are for people: in other words, the causes, their keys, the fixes and the commands stay."""

from __future__ import annotations

import codecs
import json
import subprocess
from dataclasses import replace
from pathlib import Path

import pytest
from click.testing import CliRunner

from sim.cli.verify.command import verify_manifests
from sim.result import Result, Rule
from sim.verify.report.causes import causes_of, expected_causes
from sim.verify.report.model import Report
from sim.verify.saved.folder import judge_folder, read_folder
from sim.verify.saved.writing import EVIDENCE_FILE
from tests.recordings.archive import RECORDINGS, SUFFIX, read_archive, recorded_names
from tests.unit.samples.repositories import deployment, made, service

_VERIFICATIONS = [name for name in recorded_names() if "rule | subject" in (RECORDINGS / f"{name}.txt").read_text()]


def _in_other_words(text: str) -> str:
    return codecs.encode(text, "rot13")


def _reworded(result: Result) -> Result:
    return replace(
        result,
        message=_in_other_words(result.message),
        evidence=tuple(map(_in_other_words, result.evidence)),
        fix=_in_other_words(result.fix),
    )


def _assert_the_same_causes(report: Report, reworded: Report) -> None:
    """A cause's fix is either composed from facts, or the advice of one of its findings."""
    assert {result.message for result in report.results}.isdisjoint(result.message for result in reworded.results)
    for cause, again in zip(causes_of(report), causes_of(reworded), strict=True):
        assert [result.key for result in again.results] == [result.key for result in cause.results]
        assert replace(again, results=(), fix="") == replace(cause, results=(), fix="")
        is_advice = any(result.fix == cause.fix for result in report.results)
        assert again.fix == (_in_other_words(cause.fix) if is_advice else cause.fix)
    assert reworded.repeat_commands() == report.repeat_commands()
    assert reworded.measured == report.measured


@pytest.mark.parametrize("name", _VERIFICATIONS)
def test_a_real_run_has_the_same_causes_commands_and_pictures(name: str, tmp_path: Path) -> None:
    for file, text in read_archive(RECORDINGS / f"{name}{SUFFIX}").items():
        (tmp_path / file).write_text(text, encoding="utf-8")
    saved, runs, evidence = read_folder(tmp_path)
    report = saved.report(runs, evidence)

    if saved.old:
        saved = replace(saved, old=replace(saved.old, results=tuple(map(_reworded, saved.old.results))))
    if saved.carried:
        saved = replace(saved, carried=replace(saved.carried, results=tuple(map(_reworded, saved.carried.results))))
    reworded = saved.report([replace(run, results=tuple(map(_reworded, run.results))) for run in runs], evidence)

    _assert_the_same_causes(report, reworded)


def _faulty_manifests() -> str:
    def pdb(name: str) -> str:
        spec = {"selector": {"matchLabels": {"app": "api"}}, "maxUnavailable": 1}
        return made("policy/v1", "PodDisruptionBudget", name, spec=spec)

    def mysql(name: str, volume: dict, path: str) -> str:
        pod, mounts = {"volumes": [{"name": "data", **volume}]}, [{"name": "data", "mountPath": path}]
        return deployment(
            name, None, "mysql:8.0", 1, pod, volumeMounts=mounts, livenessProbe={"tcpSocket": {"port": 80}}
        )

    variables = [
        {"name": "DB_HOST", "value": "db:80"},
        {"name": "TOKEN", "valueFrom": {"secretKeyRef": {"name": "absent", "key": "api"}}},
        {"name": "KEY", "valueFrom": {"secretKeyRef": {"name": "tokens", "key": "api"}}},
    ]
    objects = [
        mysql("db", {"emptyDir": {}}, "/var/lib/mysql") + service("db"),
        deployment("cache", None, "postgres:16", 1, args=["-c", "fsync=off"]),
        deployment("web", env=variables, readinessProbe={"tcpSocket": {"port": "htp"}}),
        deployment("api") + pdb("first") + pdb("second"),
        deployment("setup", command=["sh", "-c", "mc anonymous set download store/invoices"]),
        made("v1", "Secret", "tokens", stringData={"other": "x"}),
        made("networking.k8s.io/v1", "NetworkPolicy", "deny", spec={"podSelector": {}, "policyTypes": ["Ingress"]}),
        made("policy/v1beta1", "PodDisruptionBudget", "old", spec={"selector": {"matchLabels": {"app": "web"}}}),
    ]
    return "".join(objects)


def _verified_with_fixes() -> tuple[Report, str]:
    arguments = ["all.yaml", "--no-topology", "--no-server", "--only", "1", "--fix"]
    CliRunner().invoke(verify_manifests, arguments, standalone_mode=False, catch_exceptions=False)
    folder = Path("reports/verify/latest")
    assert json.loads((folder / EVIDENCE_FILE).read_text())["has_facts"]
    return judge_folder(folder), (folder / "fixes.patch").read_text()


def test_manifests_get_the_same_causes_and_the_same_patch(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    subprocess.run(["git", "init", "-q"], check=True)
    Path("all.yaml").write_text(_faulty_manifests())
    report, patch = _verified_with_fixes()
    assert {cause.key for cause in (*causes_of(report), *expected_causes(report))} >= {
        "api-not-served/policy/v1beta1",
        "bucket-public/invoices",
        "data-not-persistent/mysql",
        "ingress-blocked/default/db",
        "key-missing/secret-tokens",
        "reference-missing/secret-absent",
    }
    assert "+            port: http" in patch

    make_result = Rule._result
    monkeypatch.setattr(Rule, "_result", lambda *arguments: _reworded(make_result(*arguments)))
    reworded, patch_again = _verified_with_fixes()

    _assert_the_same_causes(report, reworded)
    assert patch_again == patch
    assert {(key, fix.state) for fix in reworded.fixes for key in fix.keys} == {
        (key, fix.state) for fix in report.fixes for key in fix.keys
    }
