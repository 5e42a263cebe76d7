"""What a chart sees as ``.Capabilities``: the version and the APIs of the cluster that it is rendered for."""

from __future__ import annotations

import re
from collections.abc import Collection
from dataclasses import dataclass

from sim.support.programs import KUBERNETES_VERSION

_LOWER_BOUND = re.compile(r"\s*(?:>=|\^|~)\s*v?(\d{1,4})\.(\d{1,4})(?:\.(\d{1,4}))?")


@dataclass(frozen=True, slots=True)
class Capabilities:
    """Those of a target, as far as it says. ``api_versions`` are such as ``apps/v1``."""

    kube_version: str = ""
    api_versions: frozenset[str] = frozenset()

    def version_for(self, required: str) -> str:
        """``required`` is the chart's ``kubeVersion``. Nobody deploys a chart to a cluster that is too old for it."""
        if self.kube_version:
            return self.kube_version
        bound = _LOWER_BOUND.match(required)
        oldest = tuple(int(number or 0) for number in bound.groups()) if bound else ()
        own = tuple(map(int, KUBERNETES_VERSION.split(".")))
        return ".".join(map(str, max(own, oldest)))

    def served_among(self, asked: Collection[str]) -> list[str]:
        """All its APIs, and the kinds that a chart asks for in them: a target's file does not list kinds."""
        kinds = [api for api in asked if api.rpartition("/")[0] in self.api_versions and is_added(api)]
        return sorted({*self.api_versions, *kinds})


def is_added(api: str) -> bool:
    """Whether a cluster has that API only once something installs it."""
    group = api.partition("/")[0]
    added_to_kubernetes = ("gateway.networking.k8s.io", "autoscaling.k8s.io", "snapshot.storage.k8s.io")
    return "." in group and (not group.endswith(".k8s.io") or group in added_to_kubernetes or "metrics" in group)
