"""Follows GitOps objects to what they deploy from this repository, also through those that they deploy."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field, replace
from pathlib import Path

from sim.manifests.read.builds import AT_ONCE
from sim.manifests.read.manifest_set import Beyond, Manifest, ManifestSet, Unread, UnreadCause, in_cluster, join_sets
from sim.manifests.units import argo_cd, flux
from sim.manifests.units.application_sets import APPLICATION_SET
from sim.manifests.units.gitops import deployers_in
from sim.manifests.units.other_deployers import OTHER_DEPLOYERS
from sim.manifests.units.scope import Scope
from sim.manifests.units.target import Deployer, SourceFolder, elsewhere
from sim.support.object_id import ObjectId

DEPLOYERS = {
    (deployer.group, deployer.kind): deployer
    for deployer in (argo_cd.APPLICATION, APPLICATION_SET, flux.KUSTOMIZATION, flux.HELM_RELEASE, *OTHER_DEPLOYERS)
}
_MOST_FOLLOWED = 5_000
"""A chart can render an Application for itself under ever new names."""
_NAMED = 3


@dataclass(slots=True, eq=False)
class Branch:
    """What is deployed by the objects that the user applies (``by`` is None), or by one Application."""

    folder: Path
    by: Manifest | None = None
    cluster: str = ""
    sets: list[ManifestSet] = field(default_factory=list)
    root: Manifest | None = None
    """The topmost Application or ApplicationSet, if that deploys others."""

    def manifests(self, without: Sequence[Manifest]) -> ManifestSet:
        """An object that is read twice, as by a Kustomization that deploys its own folder, counts once."""
        whole = join_sets([self.folder], self.sets)
        gone = {manifest.id for manifest in without}
        once = {
            (manifest.id, manifest.file or id(manifest)): manifest for manifest in whole.read if manifest.id not in gone
        }
        return replace(whole, read=[*([self.by] if self.by else ()), *once.values()])


@dataclass(frozen=True, slots=True)
class _Pending:
    by: Manifest
    branch: Branch
    above: tuple[Manifest, ...] = ()

    @property
    def deployer(self) -> Deployer:
        return DEPLOYERS[self.by.id.group, self.by.id.kind]


def folders_named(found: ManifestSet, scope: Scope) -> Iterator[Path]:
    for by in deployers_in(found):
        targets = DEPLOYERS[by.id.group, by.id.kind].targets(by, scope)
        yield from (
            target.folder for target in targets if isinstance(target, SourceFolder) and not target.is_downloaded
        )


def follow(root: ManifestSet, scope: Scope) -> list[Branch]:
    """The first branch has ``root`` itself. Adds to the scope's objects."""
    return _Following(scope).run(root)


def _without_overridden(sets: Sequence[ManifestSet]) -> list[ManifestSet]:
    last_with = {manifest.id: found for found in sets for manifest in found.read}
    trimmed = []
    for found in sets:
        own = [manifest for manifest in found.read if last_with[manifest.id] is found]
        trimmed.append(replace(found, read=own))
    return trimmed


class _Following:
    def __init__(self, scope: Scope) -> None:
        self._scope = scope
        self._branches: list[Branch] = []
        self._waiting: list[_Pending] = []
        self._seen: dict[tuple[Manifest | None, ObjectId], Manifest] = {}
        """By the Application at the top, too: each cluster's Argo CD may have the same names."""
        self._parents: dict[Manifest, Manifest] = {}
        self._deployed: list[tuple[_Pending, Branch, ManifestSet]] = []

    def run(self, root: ManifestSet) -> list[Branch]:
        self._branches.append(Branch(root.paths[0]))
        self._take(root, self._branches[0], ())
        with ThreadPoolExecutor(AT_ONCE, thread_name_prefix="following") as pool:
            while self._waiting:
                names = {(kind, name) for kind, _, name in self._scope.objects}
                # What one of them needs, another may deploy.
                now = [
                    pending for pending in self._waiting if names.issuperset(pending.deployer.needs(pending.by))
                ] or self._waiting
                now = [pending for pending in now if pending.deployer.deploys_itself(pending.by, self._scope)] or now
                chosen = set(map(id, now))
                self._waiting = [pending for pending in self._waiting if id(pending) not in chosen]
                for pending, read in zip(now, list(pool.map(self._read, now)), strict=True):
                    self._add(pending, *read)
        for branch in self._branches:
            branch.root = self._root_of(branch.by) if branch.by else None
        self._find_overlaps()
        return self._branches

    def _root_of(self, by: Manifest) -> Manifest | None:
        chain = [by]
        while (parent := self._parents.get(chain[-1])) and parent not in chain:
            chain.append(parent)
        return chain[-1] if chain[-1] in self._parents.values() else None

    def _take(self, found: ManifestSet, branch: Branch, above: tuple[Manifest, ...]) -> None:
        branch.sets.append(found)
        self._scope.objects.update(
            {(manifest.id.kind, manifest.id.namespace, manifest.id.name): manifest for manifest in found.read}
        )
        for by in deployers_in(found):
            chain = [manifest.id for manifest in above]
            if by.id in chain[:-1]:
                circle = " deploys ".join(link.name for link in (*chain[chain.index(by.id) :], by.id))
                branch.sets.append(ManifestSet((), (), notes=[f"a cycle of {by.id.kind}s, followed once: {circle}"]))
            elif len(self._seen) < _MOST_FOLLOWED:
                self._queue(_Pending(by, branch, above))
            else:
                why = f"is not followed, because {_MOST_FOLLOWED} GitOps objects have been"
                branch.sets.append(ManifestSet((), (), [elsewhere(by, why)]))

    def _queue(self, pending: _Pending) -> None:
        by = pending.by
        of_argo = [parent for parent in pending.above if parent.id.group == argo_cd.APPLICATION.group]
        top = of_argo[0] if of_argo else None
        known = self._seen.get((None, by.id)) or self._seen.get((top, by.id))
        if top and not known:  # its file may leave the namespace to the Application above it
            known = self._seen.get((None, replace(by.id, namespace="")))
        if known is None:
            known = self._seen[top, by.id] = by
            self._waiting.append(pending)
        elif pending.above and not of_argo and known.file == by.file and known.data != by.data:
            self._supersede(known, pending)
        if of_argo and of_argo[-1] is not known:
            self._parents.setdefault(known, of_argo[-1])

    def _supersede(self, written: Manifest, patched: _Pending) -> None:
        """Follows a given object as a Kustomization applies it, with its patches and variables."""
        for index, pending in enumerate(self._waiting):
            if pending.by is written and not pending.above:
                self._waiting[index] = patched

    def _read(self, pending: _Pending) -> tuple[list[Path], ManifestSet]:
        found = pending.deployer.targets(pending.by, self._scope)
        targets = [outcome for outcome in found if isinstance(outcome, SourceFolder)]
        unread = [outcome for outcome in found if isinstance(outcome, Unread)]
        sets = [target.read() for target in targets]
        deployed = join_sets((), _without_overridden(sets) if pending.deployer.last_target_wins else sets)
        remarks = pending.deployer.contradictions(pending.by, deployed)
        around = Beyond(followed=frozenset(() if unread else {pending.by.id}))
        own = ManifestSet((), (), unread, ignored=remarks, around=around)
        return [target.folder for target in targets], join_sets((), [deployed, own])

    def _add(self, pending: _Pending, folders: Sequence[Path], deployed: ManifestSet) -> None:
        branch = pending.branch
        if folders and pending.deployer.is_apart:
            branch = Branch(folders[0], pending.by, pending.deployer.cluster(pending.by))
            self._branches.append(branch)
        self._deployed.append((pending, branch, deployed))
        self._take(deployed, branch, (*pending.above, pending.by))

    def _find_overlaps(self) -> None:
        """Nearly every application lists its Namespace, and nothing comes of that."""
        first: dict[tuple[Manifest | None, str, ObjectId], Manifest] = {}
        for pending, branch, deployed in self._deployed:
            if pending.deployer is APPLICATION_SET:
                continue
            # Two root Applications may belong to two clusters, each of which calls itself "in-cluster".
            root = branch.root if branch.root and branch.root.id.kind == argo_cd.APPLICATION.kind else None
            shared: dict[Manifest, list[ObjectId]] = defaultdict(list)
            for known in (manifest for manifest in deployed.manifests if manifest.kind != "Namespace"):
                if (other := first.setdefault((root, branch.cluster, in_cluster(known)), pending.by)) is not pending.by:
                    shared[other].append(known)
            for other, both in shared.items():
                listed = ", ".join(map(str, both[:_NAMED]))
                if len(both) > _NAMED:
                    listed += f" and {len(both) - _NAMED} more"
                message = f"{pending.by.id.kind} {pending.by.id.name} and {other.id.name} both deploy {listed}"
                branch.sets.append(
                    ManifestSet((), (), ignored=[Unread(UnreadCause.OVERLAP, pending.by.locate(), message)])
                )
