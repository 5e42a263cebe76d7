"""The advice of a finding on a chart names the values with which to follow it."""

from __future__ import annotations

import json
import shutil
from dataclasses import replace
from pathlib import Path

import pytest
import yaml

from sim.manifests.read import charts
from sim.result import ChartValue, Step, StepRun
from sim.verify.checks.rules import rules_by_name
from sim.verify.checks.starts.workloads import NOT_STARTED
from sim.verify.fixes.named_values import named_values
from sim.verify.report.cause_wording import with_chart_values
from sim.verify.report.causes import advice_of, causes_of
from sim.verify.saved.folder import judge_folder
from sim.verify.sources import Sources
from tests.unit.samples.repositories import app, chart, made, verified, write

_WEB = """\
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  replicas: {{ include "replicas" . }}
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      containers:
      - name: main
        {{- $image := .Values.image }}
        image: {{ $image.repository }}:{{ $image.tag | default "latest" }}
        env:
        {{- range $name, $value := .Values.env }}
        - {name: {{ $name }}, value: {{ $value | quote }}}
        {{- end }}
        {{- with .Values.resources }}
        resources: {{ toYaml . | nindent 10 }}
        {{- end }}
        {{- if .Values.readinessProbe.enabled }}
        readinessProbe: {tcpSocket: {port: 80}}
        {{- end }}
      volumes:
      - name: data
        {{- if .Values.persistence.enabled }}
        persistentVolumeClaim: {claimName: data}
        {{- else }}
        emptyDir: {}
        {{- end }}
{{- if .Values.pdb.enabled }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: web}
spec:
  minAvailable: {{ .Values.pdb.minAvailable }}
  selector: {matchLabels: {app: web}}
{{- end }}
{{- define "replicas" }}{{ if gt (int .Values.size) 3 }}{{ fail "too many" }}{{ end }}{{ .Values.size }}{{ end }}
"""
_DEFAULTS = {
    "size": 1,
    "replicaCount": 1,  # no template reads it
    "image": {"repository": "example.org/web", "tag": "1"},
    "env": {},
    "resources": {},
    "readinessProbe": {"enabled": False},
    "persistence": {"enabled": False},
    "pdb": {"enabled": False, "minAvailable": 1},
}
_CHART = chart("web", _WEB, yaml.safe_dump(_DEFAULTS))
_CONTAINER = ("spec", "template", "spec", "containers", 0)
_BLOCKING = {"own.yaml": "pdb: {enabled: true}"}


@pytest.fixture(autouse=True)
def _in_an_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def _names(report, rule):
    (finding,) = (each for each in report["results"] if (each["rule"], each["status"]) == (rule, "FAIL"))
    return [(value["name"], value["file"]) for value in finding["chart_values"]]


def _measured(files, rule, *path, chart_name="web"):
    """The values for a finding of step 5 at that field."""
    write(files)
    units = Sources(paths=(Path(chart_name),)).read()
    (workload,) = units[0].inventory.workloads
    measured = replace(rules_by_name()[rule], step=Step.SURVIVES)
    finding = measured.failed(workload.id, "", place=units[0].inventory.locate(workload.id, *path))
    named = named_values(units, [StepRun(Step.SURVIVES, (finding,))])
    return [value.name for each in named for value in each.values]


@pytest.mark.parametrize(
    ("rule", "path", "names"),
    [
        ("single-point-of-failure", ("spec", "replicas"), ["pdb.enabled", "size"]),
        ("files-lost", _CONTAINER, ["persistence.enabled"]),
        ("traffic-before-ready", _CONTAINER, ["readinessProbe.enabled"]),
        ("server-too-slow", (*_CONTAINER, "resources"), ["resources"]),
        ("server-too-slow", (*_CONTAINER, "resources", "limits", "memory"), ["resources.limits.memory"]),
        ("does-not-start", (*_CONTAINER, "image"), ["image.repository", "image.tag"]),
    ],
)
def test_a_value_is_named_only_if_it_has_the_effect(rule, path, names):
    assert _measured(_CHART, rule, *path) == names
    assert not _measured(chart("web", app("web"), yaml.safe_dump(_DEFAULTS)), rule, *path)


def test_the_switch_of_another_workloads_pdb_is_not_named():
    files = chart("web", _WEB.replace("{app: web}}\n{{- end", "{app: db}}\n{{- end"), yaml.safe_dump(_DEFAULTS))
    assert not _measured(files, "service-interrupted")
    assert _measured(_CHART, "service-interrupted") == ["pdb.enabled"]


@pytest.mark.parametrize("is_packed", [False, True])
def test_the_values_of_a_subchart_begin_with_its_alias(is_packed):
    dependencies = [{"name": "web", "version": "0.1.0", "alias": "front"}]
    write(chart("shop", "", "{size: 1, front: {pdb: {enabled: true}}}", dependencies=dependencies) | _CHART)
    if is_packed:
        Path(shutil.make_archive("shop/charts/web-0.1.0", "gztar", ".", "web")).rename("shop/charts/web-0.1.0.tgz")
    else:
        shutil.copytree("web", "shop/charts/web")
    assert _names(verified({}, "shop").report, "drain-blocked") == [
        ("front.pdb.minAvailable", ""),
        ("front.pdb.enabled", ""),
    ]
    assert _measured({}, "does-not-recover", "spec", "replicas", chart_name="shop") == ["front.size"]


def test_a_value_that_is_named_after_its_field_is_said_once():
    values = (ChartValue("resources", "for resources"), ChartValue("size", "for replicas"))
    finding = replace(NOT_STARTED.failed("Deployment web", "It crashes."), chart_values=values)
    assert with_chart_values("", [finding]) == "Chart values: resources; size for replicas."


def test_the_advice_names_the_users_file_and_is_the_same_without_the_chart():
    report = verified(_CHART | _BLOCKING, "web", "--values", "own.yaml").report
    (cause,) = (each for each in report["causes"] if each["key"] == "drain-blocked")
    assert cause["fix"].endswith(
        " Chart values, in own.yaml: pdb.minAvailable for minAvailable; pdb.enabled for the PodDisruptionBudget itself."
    )
    assert list(cause["places"][0]) == ["file", "line"]

    shutil.rmtree("web")
    judged = causes_of(judge_folder(Path(report["report"])))
    assert [advice_of(each) for each in judged if each.key == "drain-blocked"] == [[cause["fix"]]]


def test_no_file_is_named_for_a_value_that_a_setting_overrides():
    report = verified(_CHART | _BLOCKING, "web", "--values", "own.yaml", "--set", "pdb.minAvailable=2").report
    assert _names(report, "drain-blocked") == [("pdb.minAvailable", ""), ("pdb.enabled", "own.yaml")]


def test_a_password_is_named_and_never_printed():
    ran = verified(_CHART | {"own.yaml": "env: {DB_PASSWORD: tr0ub4dor-and-3}"}, "web", "--values", "own.yaml")
    assert _names(ran.report, "password-literal") == [("env.DB_PASSWORD", "own.yaml")]
    stored = "".join(file.read_text() for file in Path(ran.report["report"]).glob("*.*"))
    assert "tr0ub4dor" not in json.dumps(ran.report) + stored


def test_a_chart_without_findings_is_rendered_once(monkeypatch):
    calls = []
    run_helm = charts.run_helm
    monkeypatch.setattr(charts, "run_helm", lambda *arguments: calls.append(1) or run_helm(*arguments))
    assert not verified(chart("web", app("web") + made("v1", "ConfigMap", "web")), "web").warnings
    assert len(calls) == 1
