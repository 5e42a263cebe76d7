"""What the user has named as one deployment, and how its parts are divided among clusters."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field

from sim.manifests.units.grouping import is_workload
from sim.manifests.units.part import Part
from sim.support.settings.deployments import HelmRelease


@dataclass(frozen=True, slots=True, kw_only=True)
class Named:
    """What is deployed beside some paths. ``name``: that of ``sim.toml``. ``streams``: each pipe's text by its name."""

    name: str = ""
    releases: tuple[HelmRelease, ...] = ()
    namespace: str = ""
    variables: Mapping[str, str] = field(default_factory=dict, repr=False)
    streams: Mapping[str, str] = field(default_factory=dict, repr=False)
    only: tuple[str, ...] = ()


def by_cluster(parts: Sequence[Part]) -> Mapping[str, list[Part]]:
    """Divides the parts among the clusters that get workloads. The other parts go with each."""
    clusters = [part.cluster for part in parts if part.cluster and any(map(is_workload, part.manifests.read))]
    return {
        cluster: [part for part in parts if part.cluster == cluster or part.cluster not in clusters]
        for cluster in dict.fromkeys(clusters or [""])
    }
