"""The smallest thing that a folder can deploy: a leaf kustomization, a chart with its values, a folder of files."""

from __future__ import annotations

import re
from dataclasses import dataclass
from pathlib import Path

from sim.manifests.read.manifest_set import ManifestSet
from sim.manifests.read.repository import CHART_FILE
from sim.support.settings.deployments import HelmRelease

VALUES_FILE = re.compile(r"(?:values[-_.](.+)|(.+)[-_.]values)\.ya?ml")


@dataclass(frozen=True, slots=True, order=True)
class Root:
    """An Application that deploys others, from ``folder``. Without a ``name``: the ApplicationSets of a folder."""

    folder: Path
    name: str


@dataclass(frozen=True, slots=True, kw_only=True)
class Guess:
    """A ``chart`` that a search has found, and has ``rendered_with`` what nobody has named.

    ``release`` is how it is most likely installed, perhaps by a ``script``. sim knows that it ``lacks_values``.
    """

    chart: Path
    rendered_with: str
    release: HelmRelease
    script: Path | None
    lacks_values: bool


@dataclass(frozen=True, slots=True, eq=False)
class Part:
    """A kustomization, a chart or a folder of files that can be deployed by itself.

    ``path`` is a folder, or a file that others beside it exclude. ``values``: a chart's own file for one variant.
    ``application`` deploys it, into ``cluster``. ``environment``: the one that a file is named after.
    """

    path: Path
    manifests: ManifestSet
    values: Path | None = None
    application: str = ""
    cluster: str = ""
    environment: str = ""
    roots: frozenset[Root] = frozenset()
    other_clusters: frozenset[str] = frozenset()
    """Those that get the same objects."""
    is_installed: bool = False
    """A script of the repository installs the chart with these values."""
    guesses: tuple[Guess, ...] = ()

    @property
    def is_deployed(self) -> bool:
        """Whether a GitOps object of the repository deploys it."""
        return bool(self.application or self.manifests.around.followed)

    @property
    def is_chart(self) -> bool:
        return (self.path / CHART_FILE).is_file()


def variant_of(values: Path) -> str:
    """Returns ``production`` of ``values-production.yaml``."""
    named = VALUES_FILE.fullmatch(values.name)
    return (named[1] or named[2]) if named else values.stem
