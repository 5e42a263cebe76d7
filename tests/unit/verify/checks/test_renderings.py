"""Charts whose renderings differ in a pod template, as the real helm renders them."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from sim.manifests.read.chart_options import ChartOptions
from sim.manifests.read.charts import read_chart
from sim.manifests.read.paths import read_paths
from sim.verify.checks.accepted.renderings import rendering_results

_TEMPLATE = """\
apiVersion: v1
kind: Secret
metadata: {name: web}
data: {key: YQ==}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  template:
    metadata:
      annotations:
        checksum/key: "{{ VALUE }}"
"""
_RANDOM = "randAlphaNum 20"
_KEPT = f'dig "data" "key" ({_RANDOM}) (lookup "v1" "Secret" .Release.Namespace "web")'
_OF_WEB = {"group": "apps", "kind": "Deployment"}
_IGNORED = {"ignoreDifferences": [_OF_WEB | {"jsonPointers": ["/spec/template/metadata/annotations/checksum~1key"]}]}
_BY_JQ = {
    "ignoreDifferences": [_OF_WEB | {"jqPathExpressions": ['.spec.template.metadata.annotations."checksum/key"']}]
}
_RESPECTED = {"syncPolicy": {"syncOptions": ["RespectIgnoreDifferences=true"]}}


@pytest.mark.parametrize(
    ("value", "application", "expected"),
    [
        (_RANDOM, None, ["warning"]),
        ("now | unixEpoch", None, ["warning"]),
        (f'"given" | default ({_RANDOM})', None, []),
        (_KEPT, None, []),
        (_KEPT, {}, ["error"]),
        (_KEPT, _IGNORED, ["warning"]),
        (_KEPT, _BY_JQ | _RESPECTED, []),
    ],
)
def test_a_value_counts_unless_its_tool_keeps_it(
    tmp_path: Path, value: str, application: dict[str, object] | None, expected: list[str]
) -> None:
    chart, file = tmp_path / "web", tmp_path / "application.yaml"
    (chart / "templates").mkdir(parents=True)
    (chart / "Chart.yaml").write_text("{apiVersion: v2, name: web, version: 1.0.0}")
    (chart / "templates" / "all.yaml").write_text(_TEMPLATE.replace("VALUE", value))
    heading = {"apiVersion": "argoproj.io/v1alpha1", "kind": "Application", "metadata": {"name": "web"}}
    file.write_text(json.dumps(heading | {"spec": application}))
    options = ChartOptions(application=None if application is None else read_paths([file]).read[0])
    manifests = read_chart(chart, options, "shop")
    assert len(manifests.read) == 2
    assert [result.severity.value for result in rendering_results(manifests, tmp_path)] == expected
