"""``sim audit`` and ``sim verify --only 1`` find the same, and exit alike."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from tests.unit.samples.audit_mistakes import CORRECT, MISTAKES, manifest, service, workload
from tests.unit.samples.repositories import app, chart, write
from tests.unit.verify.advice.prediction_cases import PREDICTION_CASES

_HEALTHY = workload("web", "readinessProbe: {tcpSocket: {port: 8080}}") + service("web")
_WRONG_PASSWORD = next(case.manifests for case in PREDICTION_CASES if case.rule == "client-password-differs")
_ACCEPTED = "- {rule: client-password-differs, subject: '*', reason: the image has its own%s}\n"
_NOT_PULLED = [{"name": "db", "version": "1.0.0", "repository": "oci://example.invalid/charts"}]
_DEPLOYMENT = '[deployments.live]\npaths = ["k8s"]\n'
_NODE = manifest("Node", "one", "status: {allocatable: {cpu: '2', memory: 4Gi, pods: '110'}}", namespace="")
_ON_TARGET = {
    "sim.toml": f'{_DEPLOYMENT}target = "live.yaml"\n',
    "live.yaml": _NODE + workload("web", spec="replicas: 5"),
    "k8s/app.yaml": workload("web", spec="replicas: 2"),
}
_EXIT_CODES = {
    "healthy": ({"k8s/app.yaml": _HEALTHY}, ["k8s"], 0),
    "a wrong password": ({"k8s/app.yaml": _WRONG_PASSWORD}, ["k8s"], 1),
    "accepted": ({"k8s/app.yaml": _WRONG_PASSWORD, "sim-accepted.yaml": _ACCEPTED % ""}, ["k8s"], 0),
    "no longer accepted": (
        {"k8s/app.yaml": _WRONG_PASSWORD, "sim-accepted.yaml": _ACCEPTED % ", until: 2020-01-01"},
        ["k8s"],
        1,
    ),
    "broken acceptances": ({"k8s/app.yaml": _HEALTHY, "sim-accepted.yaml": "- rule"}, ["k8s"], 2),
    "a warning": ({"k8s/app.yaml": workload("web", "image: web")}, ["k8s"], 0),
    "a warning, strictly": ({"k8s/app.yaml": workload("web", "image: web")}, ["k8s", "--strict"], 1),
    "not checked, strictly": ({"k8s/app.yaml": _HEALTHY}, ["k8s", "--strict"], 3),
    "no workload": ({"k8s/app.yaml": manifest("ConfigMap", "a")}, ["k8s"], 3),
    "no object": ({"k8s/app.yaml": "a: b"}, ["k8s"], 2),
    "no such path": ({}, ["k8s"], 2),
    "broken YAML": ({"k8s/app.yaml": f"{_HEALTHY}---\nkind: ["}, ["k8s"], 1),
    "an unread source": (chart("web", app("web"), dependencies=_NOT_PULLED), ["web"], 3),
    "a guess": (chart("charts/web", app("web", target="htp")), ["."], 3),
    "the default deployment": ({"sim.toml": _DEPLOYMENT, "k8s/app.yaml": _HEALTHY, "old.yaml": service("a")}, [], 0),
    "the default paths": ({"sim.toml": 'verify = ["k8s"]', "k8s/app.yaml": _HEALTHY, "old.yaml": service("a")}, [], 0),
    "a wrong setting": (
        {"sim.toml": f'urls = ["http://wep.shop/"]\n{_DEPLOYMENT}', "k8s/app.yaml": _HEALTHY},
        ["--strict"],
        1,
    ),
    "a target": (_ON_TARGET, ["live"], None),
    "a missing target": ({"sim.toml": _ON_TARGET["sim.toml"], "k8s/app.yaml": _HEALTHY}, [], 2),
    "a broken topology": ({"sim.toml": 'topology = "t.yaml"', "t.yaml": "a: b", "k8s/app.yaml": _HEALTHY}, ["k8s"], 2),
}
_ONE_OF_EACH_RULE = {
    **{rule: text for rule, _, _, text in MISTAKES},
    **{case.rule: case.manifests for case in PREDICTION_CASES},
    **CORRECT,
}


def _exit_code_of_both(sim, *arguments: str) -> int:
    audited = sim("audit", *arguments, "--no-server", "--json")
    assert not Path("reports").exists()
    verified = sim("verify", *arguments, "--only", "1", "--no-server", "--json")
    assert audited.returncode == verified.returncode, audited.stderr
    if audited.returncode != 2:
        results = json.loads(verified.stdout)["results"]
        failures = [result for result in results if result["status"] == "FAIL" and not result.get("accepted")]
        assert _keys(json.loads(audited.stdout)["findings"]) == _keys(failures)
    return audited.returncode


def _keys(findings: list[dict]) -> list[tuple[str, str, str]]:
    return sorted((finding["rule"], finding["subject"], finding["severity"]) for finding in findings)


@pytest.mark.parametrize("name", _EXIT_CODES)
def test_settings_and_options_count_alike(sim, name):
    files, arguments, exit_code = _EXIT_CODES[name]
    write(files)
    assert exit_code in {_exit_code_of_both(sim, *arguments), None}


@pytest.mark.parametrize("name", _ONE_OF_EACH_RULE)
def test_each_rule_counts_alike(sim, name):
    write({"app.yaml": _ONE_OF_EACH_RULE[name]})
    _exit_code_of_both(sim, "app.yaml")


def test_the_audit_says_why_it_is_unknown_and_counts_what_is_accepted(sim):
    write({"empty.yaml": manifest("ConfigMap", "a"), "app.yaml": _WRONG_PASSWORD, "sim-accepted.yaml": _ACCEPTED % ""})
    assert "Unknown\n  No workload was found." in sim("audit", "empty.yaml", "--no-server").stdout
    assert ", 1 accepted;" in sim("audit", "app.yaml", "--no-server").stdout


def test_a_server_that_is_asked_for_and_missing_is_unknown(sim):
    write({"app.yaml": _HEALTHY})
    done = sim("audit", "app.yaml", "--server")
    assert (done.returncode, "no API server was asked" in done.stdout) == (3, True)
