"""What the readers of charts and GitOps objects share while they read one repository."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from dataclasses import dataclass, field
from pathlib import Path

from sim.manifests.read.chart_options import ChartOptions
from sim.manifests.read.manifest_set import Manifest
from sim.manifests.read.repository import Repository


@dataclass(frozen=True, slots=True)
class Scope:
    """What the readers of GitOps objects share.

    ``objects``: those read so far, by kind, namespace and name. ``variables`` are those of ``--set``.
    """

    repository: Repository
    charts: ChartOptions
    variables: Mapping[str, str]
    objects: dict[tuple[str, str, str], Manifest] = field(default_factory=dict)
    named_apart: Collection[Path] = ()
    """The charts that get their folder's name as the release name, in place of the default."""

    def find(self, kind: object, namespace: object, name: object) -> Manifest | None:
        """Finds an object, also one without a namespace, which goes where its neighbours go."""
        return next(
            filter(None, (self.objects.get((str(kind), str(place), str(name))) for place in (namespace, ""))), None
        )
