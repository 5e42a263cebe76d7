"""Step 1's rule about Helm values that switch on something that the chart does not have."""

from __future__ import annotations

import json
import re
from collections.abc import Iterator, Sequence
from pathlib import Path

from sim.manifests.read.chart_values import document_of, text_of
from sim.manifests.read.charts import CHART_FILE
from sim.manifests.read.manifest_set import Location, ManifestSet
from sim.manifests.read.values import entries, mapping
from sim.result import Place, Result, Rule, Severity, Step
from sim.topology.marked_yaml import Plain

WITHOUT_EFFECT = Rule(
    "helm-value-without-effect",
    Step.ACCEPTED,
    Severity.WARNING,
    "Helm values enable something that the chart does not have",
    finds="The values set `ingress.enabled: true` or a similar switch, but no template or dependency of the chart "
    "reads it.",
    reason="Readers of the values assume that an Ingress, an HPA or a NetworkPolicy is deployed, and it is not.",
    mend="Add the template or the chart dependency that reads the value, or remove the value.",
)
# Below the top, a key may be one of a map that a template iterates over. These are features by convention.
_FEATURES = re.compile(
    r"autoscaling|hpa|ingress|networkPolic(?:y|ies)|podDisruptionBudget|pdb|persistence|serviceMonitor|externalSecrets?"
)
_READ_KEY = re.compile(r"""[."]([\w-]+)""")  # .Values.ingress, or index .Values "ingress"
_Path = tuple[str, ...]


def chart_value_results(manifests: ManifestSet, values: Sequence[Path], base: Path) -> Iterator[Result]:
    """The same ``values`` go to every chart, so they are judged only if there is one chart."""
    charts = [part for part in {each.part for each in manifests.read} if (part / CHART_FILE).is_file()]
    for chart in sorted(charts):
        sources = [each for each in (chart / "templates").rglob("*") if each.is_file()]
        output = json.dumps([each.data for each in manifests.read if each.part == chart])
        words = set(_READ_KEY.findall("\n".join(map(text_of, sources))))
        subcharts = set(_subcharts(chart))
        switches: dict[_Path, tuple[bool, Location]] = {}
        for file in (chart / "values.yaml", *(values if len(charts) == 1 else ())):
            document = document_of(file)
            for path, enabled in _switches(document.data, ()):
                switches[path] = enabled, Location(file.resolve(), document.position((*path, "enabled")).key.line)
        for path, (enabled, location) in switches.items():
            key = path[-1]
            switched_off = any(not switches[path[:end]][0] for end in range(1, len(path)) if path[:end] in switches)
            ours = path[0] not in {*subcharts, "global"} and (len(path) == 1 or _FEATURES.fullmatch(key))
            if (
                enabled
                and ours
                and not switched_off
                and key not in words
                and not re.search(rf"\b{re.escape(key)}\\?\"?:", output)
            ):
                name = ".".join(path)
                place = Place(location.relative_to(base), location.line)
                yield WITHOUT_EFFECT.failed(
                    f"Chart {chart.name}",
                    f"{name}.enabled is true, but no template reads {key}",
                    place=place,
                    aspect=name,
                )


def _switches(value: Plain, path: _Path) -> Iterator[tuple[_Path, bool]]:
    for key, inner in mapping(value).items():
        if key == "enabled" and path:
            yield path, inner is True
        yield from _switches(inner, (*path, key))


def _subcharts(chart: Path) -> Iterator[str]:
    """Their values are read by templates that are not this chart's; so are the keys of their conditions."""
    yield from (re.sub(r"-v?\d.*", "", each.name) for each in chart.glob("charts/*"))
    for file in (CHART_FILE, "requirements.yaml"):
        for each in map(mapping, entries(mapping(document_of(chart / file).data).get("dependencies"))):
            yield from (str(each.get("name")), str(each.get("alias")))
            yield from (path.strip().partition(".")[0] for path in str(each.get("condition")).split(","))
