"""Finds the charts that get in each other's way only because sim has given them one release name."""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Sequence
from pathlib import Path

from sim.manifests.read.chart_options import DEFAULT_RELEASE
from sim.manifests.read.manifest_set import in_cluster
from sim.manifests.units.grouping import is_workload
from sim.manifests.units.part import Part
from sim.manifests.workloads import WORKLOADS
from sim.support.object_id import ObjectId
from sim.support.plain import at, labels

_LONGEST_NAME = 53


def release_name_for(chart: Path) -> str:
    return re.sub(r"[^a-z0-9]+", "-", chart.name.lower())[:_LONGEST_NAME].strip("-") or DEFAULT_RELEASE


def sharing_names(charts: Sequence[Part]) -> set[Path]:
    """Returns those that define an object of the same name as another."""
    owners: dict[ObjectId, set[Path]] = defaultdict(set)
    for chart in charts:
        for known in (known for known in chart.manifests.objects if DEFAULT_RELEASE in known.name):
            owners[in_cluster(known)].add(chart.path)
    return {path for paths in owners.values() if len(paths) > 1 for path in paths}


def sharing_pods(charts: Sequence[Part]) -> set[Path]:
    """Returns those that select another's pods by the release name, and those others."""
    manifests = [(chart.path, manifest) for chart in charts for manifest in chart.manifests.read]
    having: dict[tuple[str, str], set[int]] = defaultdict(set)
    for index, (_, manifest) in enumerate(manifests):
        if is_workload(manifest):
            for label in labels(at(manifest.data, *WORKLOADS[manifest.id.kind].template, "metadata", "labels")).items():
                having[label].add(index)
    sharing = set()
    for path, manifest in manifests:
        selector = at(manifest.data, "spec", "selector")
        wanted = labels(at(selector, "matchLabels") or selector)
        if any(DEFAULT_RELEASE in value for value in wanted.values()):
            selected = {manifests[index][0] for index in set.intersection(*(having[each] for each in wanted.items()))}
            sharing |= selected | {path} if selected - {path} else set()
    return sharing
