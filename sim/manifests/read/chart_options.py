"""The options with which Helm charts are rendered."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path

from sim.manifests.read.capabilities import Capabilities
from sim.manifests.read.manifest_set import Manifest
from sim.support.programs import program_path
from sim.support.settings.helm_flags import HelmUse

DEFAULT_RELEASE = "release-name"


@dataclass(frozen=True, slots=True)
class ChartOptions:
    """How charts are rendered.

    ``helm`` returns the program's path, and is called only if there is a chart. ``values`` go to every chart.
    ``settings`` are those of ``--set``. ``inline``: the values that a GitOps object has, each with helm's flag for a
    setting or else as YAML. ``is_complete``: nobody adds values when it is installed. ``pull``: dependencies may be
    downloaded. ``application``: the Argo CD Application that renders it. Without ``has_defaults``, its
    ``values.yaml`` is not read. ``is_named``: the user has named this release. ``capabilities`` returns those of the
    target, and is called only if there is a chart.
    """

    values: Sequence[Path] = ()
    release: str = DEFAULT_RELEASE
    helm: Callable[[], str | Path] = partial(program_path, "helm")  # noqa: RUF009 - a function, no value
    settings: Sequence[str] = ()
    inline: Sequence[tuple[str, str]] = ()
    is_complete: bool = False
    pull: bool = False
    application: Manifest | None = None
    is_upgrade: bool = False
    has_defaults: bool = True
    is_named: bool = False
    may_download: bool = True
    """The charts that the user has named. Only ``--no-pull`` forbids that."""
    value_files: Mapping[str, Path] = field(default_factory=dict)
    """Those of ``--set-file``, by the names of their values."""
    capabilities: Callable[[], Capabilities] = Capabilities
    capability_flags: Sequence[str] = ()
    """What helm is told of those for one chart."""
    helm_use: HelmUse = HelmUse()  # noqa: RUF009 - it is frozen

    @property
    def has_settings(self) -> bool:
        """Whether anything but a values file overrides the defaults. A GitOps object means even those."""
        return bool(self.settings or self.inline or self.value_files or self.is_complete)


def as_one_setting(text: str) -> str:
    """Escapes its commas. In helm's ``--set``, a comma begins the next."""
    return text.replace("\\,", ",").replace(",", "\\,")
