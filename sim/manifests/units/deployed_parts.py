"""The parts that GitOps objects deploy, each with its root and its cluster."""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import replace
from pathlib import Path

from sim.manifests.discover.containers import at
from sim.manifests.read.chart_values import text_of
from sim.manifests.read.manifest_set import Manifest, ManifestSet, join_sets
from sim.manifests.read.recognising import OF_ENVIRONMENTS, environment_named
from sim.manifests.units.chart_parts import chart_parts
from sim.manifests.units.following import Branch, folders_named, follow
from sim.manifests.units.gitops import deployers_in
from sim.manifests.units.part import Part, Root, variant_of
from sim.manifests.units.scope import Scope

_APPLICATION = re.compile(r"^kind: Application(?:Set)?\s*$", re.MULTILINE)


def followed_parts(sets: Sequence[ManifestSet], scope: Scope, root: Path) -> tuple[list[Part], set[Path]]:
    """And the files that were read on the way. It begins with the sets that no other points at."""
    pointing = [manifests for manifests in sets if deployers_in(manifests)]
    known = {
        (manifest.id.kind, manifest.id.namespace, manifest.id.name): manifest
        for manifests in sets
        for manifest in manifests.read
    }
    scope = replace(scope, objects=known)
    named = defaultdict(list)
    for deployer in pointing:
        for folder in folders_named(deployer, scope):
            named[folder].append(deployer)

    def pointers(one: ManifestSet) -> int:
        folders = (one.paths[0], *one.paths[0].parents)
        return len({id(other) for folder in folders for other in named.get(folder, ()) if other is not one})

    parts = list[Part]()
    covered = set[Path]()
    for first in sorted(pointing, key=lambda part: (pointers(part), len(part.paths[0].parts))):
        if covered.issuperset(first.entries):
            continue
        # Each cluster has settings of its own under the same names. Only its sources may be applied by hand.
        sources = {key: manifest for key, manifest in known.items() if manifest.id.group.startswith("source.")}
        branches = follow(first, replace(scope, objects=sources))
        apart = [branch.by for branch in branches if branch.by]
        roots = {branch.root: _root_of(branch.root, branches) for branch in branches if branch.root}
        for branch in branches:
            own_roots = [roots[by] for by in roots if by is branch.root or branch.by is None]
            manifests = branch.manifests(apart)
            path = branch.folder
            path = path.parent if path.name == "flux-system" and path != root else path
            application = branch.by.id.name if branch.by else ""
            part = Part(path, manifests, application=application, cluster=branch.cluster, roots=frozenset(own_roots))
            parts.append(replace(part, environment=_environment_of(branch)))
            covered |= manifests.entries
    return _each_once([part for part in parts if part.manifests.read or part.manifests.failures]), covered


def renders_applications(chart: Path) -> bool:
    return any(_APPLICATION.search(text_of(file)) for file in chart.glob("templates/**/*") if file.is_file())


def deployed_by_chart(chart: Path, scope: Scope, namespace: str, folder: Path) -> Iterator[Part]:
    """Yields what a chart's Applications deploy.

    Each variant of a chart of Applications is a root, although no Application names it.
    """
    for variant in chart_parts(chart, scope, namespace, is_named=bool(scope.charts.values)):
        parts, _ = followed_parts([variant.manifests], scope, folder)
        parts = [_with_guesses_of(variant, part) if part.is_chart else part for part in parts]
        if any(part.application for part in parts):
            root = Root(chart, variant_of(variant.values) if variant.values else chart.name)
            deploys_itself = any(part.application and part.path == chart for part in parts)
            yield from (
                replace(part, roots=frozenset({root})) for part in parts if part.application or not deploys_itself
            )
        else:
            yield variant


def _with_guesses_of(parent: Part, part: Part) -> Part:
    """A chart of Applications passes its values on."""
    return replace(part, guesses=tuple(replace(guess, chart=part.path) for guess in parent.guesses))


def _root_of(by: Manifest, branches: Sequence[Branch]) -> Root:
    own = (Root(branch.folder, by.id.name) for branch in branches if branch.by is by)
    return next(own, Root(branches[0].folder, ""))


def _environment_of(branch: Branch) -> str:
    """Returns the one that an Application's namespace or name ends with, unless its folder has another's name."""
    if branch.by is None or branch.folder.parent.name in OF_ENVIRONMENTS or environment_named(branch.folder.name):
        return ""
    names = (str(at(branch.by.data, "spec", "destination", "namespace")), branch.by.id.name)
    return next(filter(None, (environment_named(name.rpartition("-")[2]) for name in names)), "")


def _each_once(parts: Sequence[Part]) -> list[Part]:
    """Applications that deploy the same objects from one folder, perhaps to many clusters, make one part."""
    kept: dict[Path, list[Part]] = defaultdict(list)
    for part in parts:
        same = kept[part.path]
        deployed = [manifest.data for manifest in part.manifests.read[1:]]
        for index, other in enumerate(same):
            theirs = [manifest.data for manifest in other.manifests.read[1 : len(deployed) + 1]]
            rest = other.manifests.read[len(deployed) + 1 :]
            if (
                part.application
                and other.application
                and part.roots == other.roots
                and deployed == theirs
                and all(manifest.id.kind == "Application" for manifest in rest)
            ):
                own = replace(part.manifests, read=part.manifests.read[:1])
                manifests = join_sets([part.path], [other.manifests, own])
                same[index] = replace(other, manifests=manifests, other_clusters=other.other_clusters | {part.cluster})
                break
        else:
            same.append(part)
    return [part for same in kept.values() for part in same]
