"""Helm values that enable what the chart does not have are found, and no others."""

from __future__ import annotations

from pathlib import Path

from sim.manifests.read.chart_options import ChartOptions
from sim.manifests.read.paths import read_paths
from sim.verify.checks.accepted.chart_values import chart_value_results

_VALUES = """\
ingress: {enabled: true}
cache: {enabled: true, persistence: {enabled: true}}
web:
  autoscaling:
    enabled: true
  pdb: {enabled: true}
  settings: {persistence: {enabled: true}}
backup: {enabled: true}
"""


def test_only_values_that_nothing_reads(tmp_path: Path) -> None:
    """Not those of a dependency, those that a template names or copies, or those that a later file turns off."""
    files = {
        "chart/Chart.yaml": "name: shop\ndependencies: [{name: redis, alias: cache}]\n",
        "chart/values.yaml": _VALUES,
        "chart/templates/all.yaml": "{{ if .Values.web.pdb.enabled }}{{ toYaml .Values.web.settings }}{{ end }}",
        "own.yaml": "backup: {enabled: false}\n",
        "helm": "#!/bin/sh\necho '{apiVersion: v1, kind: ConfigMap, metadata: {name: a}, data: {persistence: x}}'\n",
    }
    for name, text in files.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(text)
    (tmp_path / "helm").chmod(0o700)
    values = [tmp_path / "own.yaml"]
    manifests = read_paths([tmp_path / "chart"], ChartOptions(values, helm=lambda: tmp_path / "helm"))
    found = [(each.aspect, str(each.place)) for each in chart_value_results(manifests, values, tmp_path)]
    assert found == [("ingress", "chart/values.yaml:1"), ("web.autoscaling", "chart/values.yaml:5")]
