"""Reads the Helm charts that a search has found, each in all its variants."""

from __future__ import annotations

from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from pathlib import Path

from sim.manifests.read.builds import AT_ONCE
from sim.manifests.read.paths import FoundSources
from sim.manifests.read.repository import CHART_FILE
from sim.manifests.units.chart_parts import chart_parts
from sim.manifests.units.deployed_parts import deployed_by_chart, renders_applications
from sim.manifests.units.part import Part
from sim.manifests.units.release_names import sharing_names, sharing_pods
from sim.manifests.units.scope import Scope


def parts_of_applications(found: FoundSources, scope: Scope, namespace: str, covered: set[Path]) -> list[Part]:
    """What the charts of Argo CD Applications deploy. Adds the files that it reads to ``covered``."""
    parts: list[Part] = []
    for chart in found.charts:
        if chart / CHART_FILE not in covered and renders_applications(chart):
            parts += deployed_by_chart(chart, scope, namespace, found.root)
            covered.update({chart / CHART_FILE}, *(part.manifests.entries for part in parts))
    return parts


def parts_of_charts(found: FoundSources, scope: Scope, namespace: str, covered: set[Path]) -> list[Part]:
    """The variants of each chart that no GitOps object deploys."""
    is_named = bool(scope.charts.values) or found.charts == [found.root] or found.root.name == CHART_FILE
    charts = [chart for chart in found.charts if chart / CHART_FILE not in covered]
    variants = _variants(charts, scope, namespace, is_named=is_named)
    # Charts that share names are alternatives, and never in one unit.
    colliding = sharing_pods(variants) - sharing_names(variants)
    if colliding:
        return _variants(charts, replace(scope, named_apart=colliding), namespace, is_named=is_named)
    return variants


def _variants(charts: Sequence[Path], scope: Scope, namespace: str, *, is_named: bool) -> list[Part]:
    with ThreadPoolExecutor(AT_ONCE, thread_name_prefix="helm") as pool:
        variants = pool.map(lambda chart: chart_parts(chart, scope, namespace, is_named=is_named), charts)
        return [part for variant in variants for part in variant]
