"""The custom resources that deploy manifests which sim cannot render."""

from __future__ import annotations

from sim.manifests.read.manifest_set import Manifest, Unread
from sim.manifests.units.scope import Scope
from sim.manifests.units.target import Deployer, SourceFolder, elsewhere

_KINDS = {
    "helm.cattle.io": ("HelmChart",),
    "helm.fluxcd.io": ("HelmRelease",),
    "helm.crossplane.io": ("Release",),
    "helm.m.crossplane.io": ("Release",),
    "fluxcd.controlplane.io": ("ResourceSet",),
    "fleet.cattle.io": ("GitRepo", "HelmOp", "Bundle"),
    "kappctrl.k14s.io": ("App",),
    "packaging.carvel.dev": ("PackageInstall",),
    "core.oam.dev": ("Application",),
    "configsync.gke.io": ("RootSync", "RepoSync"),
    "template.openshift.io": ("Template",),
}


def _not_followed(by: Manifest, _scope: Scope) -> list[SourceFolder | Unread]:
    return [elsewhere(by, "deploys objects that sim cannot render", "spec")]


OTHER_DEPLOYERS = tuple(
    Deployer(group=group, kind=kind, targets=_not_followed) for group, kinds in _KINDS.items() for kind in kinds
)
