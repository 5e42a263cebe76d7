"""The Helm releases among the manifests, and Helm's own records of them on a cluster."""

from __future__ import annotations

import json
from collections import Counter, defaultdict
from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass, field

from sim.cluster.api import KubernetesApi
from sim.cluster.resources import SECRETS, Object, name_of
from sim.manifests.read.manifest_set import HelmInstallation, Manifest, ManifestSet
from sim.support.object_id import ObjectId
from sim.verify.deployment.applying import defined_kinds

_NAMED_BY_PODS = frozenset({"Secret", "ConfigMap", "ServiceAccount", "PersistentVolumeClaim"})
_DEPLOYED = "deployed"
_Needs = Mapping[ObjectId, Collection[ObjectId]]


@dataclass(frozen=True, slots=True, eq=False)
class ChartRelease:
    """``manifests`` are sim's rendering of its chart."""

    installation: HelmInstallation
    manifests: Mapping[ObjectId, Manifest] = field(repr=False)
    has_own_name: bool = True
    """Charts that nobody has named may share the default. Helm can then install each, but keep no record."""

    @property
    def name(self) -> str:
        return self.installation.name

    @property
    def key(self) -> tuple[str, str]:
        return self.installation.namespace, self.installation.name

    @property
    def defined_kinds(self) -> set[str]:
        return defined_kinds([manifest.data for manifest in self.manifests.values()])

    def needs_objects_of(self, other: ChartRelease) -> bool:
        """Whether it has a kind that the other defines, or names an object of the other as pods do."""
        if not other.defined_kinds.isdisjoint(object_id.kind for object_id in self.manifests):
            return True
        text = json.dumps([manifest.data.get("spec") for manifest in self.manifests.values()], default=str)
        namespaces = {object_id.created_in for object_id in self.manifests}
        nameable = (each for each in other.manifests if each.kind in _NAMED_BY_PODS and each.created_in in namespaces)
        return any(f'"{each.name}"' in text for each in nameable)

    def needs_workloads_of(self, other: ChartRelease, needs: _Needs) -> bool:
        return any(needed in other.manifests for client in self.manifests for needed in needs.get(client, ()))


def next_wave(releases: Sequence[ChartRelease], named: _Needs, guessed: _Needs) -> list[ChartRelease]:
    """Those that need none of the others. A need that the manifests have ``named`` outweighs a ``guessed`` one.

    Releases that need each other go together.
    """

    def independent(
        among: Sequence[ChartRelease], needs: Callable[[ChartRelease, ChartRelease], bool]
    ) -> list[ChartRelease]:
        free = [each for each in among if not any(needs(each, other) for other in among if other is not each)]
        return free or list(among)

    first = independent(
        releases, lambda each, other: each.needs_workloads_of(other, named) or each.needs_objects_of(other)
    )
    return independent(first, lambda each, other: each.needs_workloads_of(other, guessed))


def releases_in(manifests: ManifestSet) -> list[ChartRelease]:
    """Those that Helm installs in production: not what Argo CD renders, nor what a pipe brings."""
    by_installation: dict[HelmInstallation, dict[ObjectId, Manifest]] = defaultdict(dict)
    for object_id, manifest in manifests.manifests.items():
        if manifest.release and manifest.release.installation:
            by_installation[manifest.release.installation][object_id] = manifest
    uses = Counter((each.namespace, each.name) for each in by_installation)
    return [ChartRelease(each, own, uses[each.namespace, each.name] == 1) for each, own in by_installation.items()]


@dataclass(frozen=True, slots=True)
class Revisions:
    """Helm's records of one release, the oldest first."""

    api: KubernetesApi
    namespace: str
    records: Sequence[Object] = field(repr=False)

    @classmethod
    def of(cls, release: ChartRelease, api: KubernetesApi) -> Revisions:
        namespace, name = release.key
        records = api.items(SECRETS, namespace, labelSelector=f"owner=helm,name={name}") if release.has_own_name else []
        return cls(api, namespace, sorted(records, key=lambda record: int(record["metadata"]["labels"]["version"])))

    @property
    def is_installed(self) -> bool:
        return _DEPLOYED in map(_status_of, self.records)

    @property
    def is_latest_deployed(self) -> bool:
        return bool(self.records) and _status_of(self.records[-1]) == _DEPLOYED

    def forget_unfinished(self) -> None:
        """Helm refuses to work after a command that was killed, and to install where an installation has failed."""
        for record in self.records:
            if _status_of(record).startswith("pending") or not self.is_installed:
                self.api.delete(SECRETS, self.namespace, name_of(record))


def _status_of(record: Object) -> str:
    return str(record["metadata"]["labels"].get("status"))
