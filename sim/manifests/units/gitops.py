"""Recognises GitOps objects. The modules that follow them are loaded only where there are some."""

from __future__ import annotations

from dataclasses import replace

from sim.manifests.read.manifest_set import Manifest, ManifestSet

DEPLOYER_KINDS = frozenset(
    {
        ("argoproj.io", "Application"),
        ("argoproj.io", "ApplicationSet"),
        ("kustomize.toolkit.fluxcd.io", "Kustomization"),
        ("helm.toolkit.fluxcd.io", "HelmRelease"),
        ("helm.cattle.io", "HelmChart"),
        ("helm.fluxcd.io", "HelmRelease"),
        ("helm.crossplane.io", "Release"),
        ("helm.m.crossplane.io", "Release"),
        ("fluxcd.controlplane.io", "ResourceSet"),
        ("fleet.cattle.io", "GitRepo"),
        ("fleet.cattle.io", "HelmOp"),
        ("fleet.cattle.io", "Bundle"),
        ("kappctrl.k14s.io", "App"),
        ("packaging.carvel.dev", "PackageInstall"),
        ("core.oam.dev", "Application"),
        ("configsync.gke.io", "RootSync"),
        ("configsync.gke.io", "RepoSync"),
        ("template.openshift.io", "Template"),
    }
)
"""The API group and kind of each of ``following.DEPLOYERS``."""
_FLUX_COMPONENTS_FILE = "gotk-components.yaml"


def deployers_in(manifests: ManifestSet) -> list[Manifest]:
    return [manifest for manifest in manifests.read if (manifest.id.group, manifest.id.kind) in DEPLOYER_KINDS]


def without_flux_itself(manifests: ManifestSet) -> ManifestSet:
    """Removes Flux's own objects.

    Its controllers are not the user's workloads, and on sim's cluster they would fetch from Git.
    """
    kept = [
        manifest
        for manifest in manifests.read
        if manifest.id.kind == "Namespace" or not manifest.file or manifest.file.name != _FLUX_COMPONENTS_FILE
    ]
    return replace(manifests, read=kept)
