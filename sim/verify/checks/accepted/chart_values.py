"""Step 1's rule about Helm values that switch on something that the chart does not have."""

from __future__ import annotations

import json
import re
from collections.abc import Iterator, Sequence
from pathlib import Path

from sim.manifests.read.chart_values import document_of, text_of
from sim.manifests.read.manifest_set import Location, ManifestSet
from sim.manifests.read.repository import CHART_FILE
from sim.manifests.read.values import entries, mapping
from sim.result import Place, Result, Rule, Severity, Step
from sim.support.marked_yaml import Plain

WITHOUT_EFFECT = Rule(
    "helm-value-without-effect",
    Step.ACCEPTED,
    Severity.WARNING,
    "Helm values enable something that the chart does not have",
    finds="The values set `ingress.enabled: true` or a similar switch, but no template or dependency of the chart "
    "reads it.",
    reason="Readers of the values assume that an Ingress, an HPA or a NetworkPolicy is deployed, and it is not.",
    fix="Add the template or the chart dependency that reads the value, or remove the value.",
)
# Below the top, a key may be one of a map that a template iterates over. These are features by convention.
_FEATURES = re.compile(
    r"autoscaling|hpa|ingress|networkPolic(?:y|ies)|podDisruptionBudget|pdb|persistence|serviceMonitor|externalSecrets?"
)
_READ_KEY = re.compile(r"""[."]([\w-]+)""")  # .Values.ingress, or index .Values "ingress"
_Path = tuple[str, ...]


def chart_value_results(manifests: ManifestSet, values: Sequence[Path], base: Path) -> Iterator[Result]:
    """Finds the switches in each chart's values that nothing reads.

    The same ``values`` go to every chart, so they are judged only if there is one chart.
    """
    parts = {manifest.part for manifest in manifests.read}
    charts = sorted(part for part in parts if (part / CHART_FILE).is_file())
    extra_files = values if len(charts) == 1 else ()
    for chart in charts:
        output = json.dumps([manifest.data for manifest in manifests.read if manifest.part == chart])
        for path, location in _unread_switches(chart, (chart / "values.yaml", *extra_files), output):
            name = ".".join(path)
            yield WITHOUT_EFFECT.failed(
                f"Chart {chart.name}",
                f"{name}.enabled is true, but no template reads {path[-1]}",
                place=Place(location.relative_to(base), location.line),
                aspect=name,
            )


def _unread_switches(chart: Path, files: Sequence[Path], output: str) -> Iterator[tuple[_Path, Location]]:
    """The chart's own switches that are on, and whose key is neither in a template nor in its rendered ``output``."""
    templates = [file for file in (chart / "templates").rglob("*") if file.is_file()]
    read_keys = set(_READ_KEY.findall("\n".join(map(text_of, templates))))
    foreign_keys = {*_subcharts(chart), "global"}
    for path, location in _enabled_switches(files):
        key = path[-1]
        is_own_feature = path[0] not in foreign_keys and (len(path) == 1 or _FEATURES.fullmatch(key))
        if is_own_feature and key not in read_keys and not re.search(rf"\b{re.escape(key)}\\?\"?:", output):
            yield path, location


def _enabled_switches(files: Sequence[Path]) -> Iterator[tuple[_Path, Location]]:
    """The switches that are on, like all those above them. A later file overrides an earlier one."""
    is_enabled: dict[_Path, bool] = {}
    locations: dict[_Path, Location] = {}
    for file in files:
        document = document_of(file)
        for path, enabled in _switches(document.data, ()):
            is_enabled[path] = enabled
            locations[path] = Location(file.resolve(), document.position((*path, "enabled")).key.line)
    for path, location in locations.items():
        if all(is_enabled.get(path[:end], True) for end in range(1, len(path) + 1)):
            yield path, location


def _switches(value: Plain, path: _Path) -> Iterator[tuple[_Path, bool]]:
    for key, inner in mapping(value).items():
        if key == "enabled" and path:
            yield path, inner is True
        yield from _switches(inner, (*path, key))


def _subcharts(chart: Path) -> Iterator[str]:
    """The top-level keys that belong to subcharts: their names, aliases and conditions. Other templates read those."""
    yield from (re.sub(r"-v?\d.*", "", subchart.name) for subchart in chart.glob("charts/*"))
    for file in (CHART_FILE, "requirements.yaml"):
        for dependency in map(mapping, entries(mapping(document_of(chart / file).data).get("dependencies"))):
            yield str(dependency.get("name"))
            yield str(dependency.get("alias"))
            yield from (path.strip().partition(".")[0] for path in str(dependency.get("condition")).split(","))
