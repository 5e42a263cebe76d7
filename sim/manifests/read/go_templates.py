"""Evaluates Go templates with helm, which has the same language and nearly the same functions as Argo CD."""

from __future__ import annotations

import json
import tempfile
from collections.abc import Sequence
from pathlib import Path

from sim.errors import BadInput
from sim.manifests.read.chart_options import ChartOptions
from sim.manifests.read.chart_values import document_in
from sim.manifests.read.charts import run_helm
from sim.manifests.read.repository import CHART_FILE
from sim.manifests.read.values import entries, texts
from sim.support.marked_yaml import Plain
from sim.support.plain import at

_CHART = "apiVersion: v2\nname: templates\nversion: 0.0.0\n"
_ROWS = """\
rows:
{{- range $values := .Values.rows }}
-
{{- range $number := until (int $.Values.count) }}
  - {{ include (toString $number) $values | toJson }}
{{- end }}
{{- end }}
"""


def render_templates(templates: Sequence[str], rows: Sequence[Plain], options: ChartOptions) -> list[list[str]]:
    """Returns all templates for each row of values. Raises BadInput."""
    definitions = "".join(f'{{{{define "{number}"}}}}{text}{{{{end}}}}' for number, text in enumerate(templates))
    files = {
        CHART_FILE: _CHART,
        "values.yaml": json.dumps({"rows": rows, "count": len(templates)}),
        "templates/_definitions.tpl": definitions,
        "templates/rows.yaml": _ROWS,
    }
    with tempfile.TemporaryDirectory(prefix="sim-templates-") as folder:
        Path(folder, "templates").mkdir()
        for name, text in files.items():
            Path(folder, name).write_text(text, encoding="utf-8", errors="replace")
        done = run_helm(Path(folder), ChartOptions(helm=options.helm), "")
    rendered = [list(texts(row)) for row in entries(at(document_in(done.stdout).data, "rows"))]
    if len(rendered) != len(rows):
        reason = done.stderr.partition("\n\n")[0].rpartition(": ")[2].strip()
        raise BadInput(f"helm cannot evaluate its template ({reason})")
    if "<no value>" in str(rendered):
        raise BadInput("its template needs a parameter that sim does not have")
    return rendered
