"""The pods, namespaces and network policies of manifests, as a cluster whose connections can be worked out.

Nothing that could change the result is skipped: an unreadable file that may hold one of these kinds is an error.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from functools import partial
from pathlib import Path

from sim.errors import BadInput
from sim.manifests.policies.loading import PolicyManifests, Written, manifests_of
from sim.manifests.read.files import ManifestErrors, holds_deciding_kind, read_text, skimmed
from sim.manifests.read.kustomizations import kustomization_in
from sim.manifests.read.manifest_set import FieldPath, Manifest, ManifestSet, Unread, UnreadCause, errors_of
from sim.manifests.read.paths import read_paths

_TYPE_FIELDS = frozenset({("kind",), ("apiVersion",)})


def load_manifests(root: Path) -> PolicyManifests:
    """Reads the policies and pods of everything under ``root``. Raises BadInput with all errors of all files."""
    found = read_paths([root], prepare=skimmed)
    harmless = list(filter(_decides_nothing, found.failures))
    errors = errors_of(found, [failure for failure in found.failures if failure not in harmless])
    notes = list(found.notes)
    if names := sorted({errors.shown(problem.location.file) for problem in harmless}):
        notes.append(f"not YAML, and ignored: {', '.join(names)}")
    # Of two objects of one name, the reader refuses only those that differ in what matters to it.
    manifests = manifests_of(_written(found.read, errors), errors, notes)
    if not manifests.workloads and not manifests.cluster.policies:
        raise BadInput(
            f"{found.paths[0]}: no pods, workloads or NetworkPolicies in its manifests.",
            evidence="; ".join(manifests.left_out),
            next_step="name a folder of Kubernetes manifests",
        )
    return manifests


def policies_and_pods(found: ManifestSet) -> PolicyManifests:
    """Returns the policies and pods of a deployment that has to be valid as a whole. Raises BadInput."""
    errors = errors_of(found, found.unread)
    return manifests_of(_written(list(found.manifests.values()), errors), errors)


def _decides_nothing(unread: Unread) -> bool:
    """Whether the failure is in a plain file that cannot hold a pod, a namespace or a policy."""
    file = unread.location.file
    if unread.path in _TYPE_FIELDS or file == kustomization_in(file.parent):
        return False
    is_plain = unread.cause is UnreadCause.INVALID or unread.is_template
    return is_plain and read_text(file, ManifestErrors(file)) is not None and not holds_deciding_kind(file)


def _written(manifests: Sequence[Manifest], errors: ManifestErrors) -> Iterator[Written]:
    for manifest in manifests:
        yield Written(manifest.top, partial(_place, manifest), partial(_source, manifest, errors))


def _place(manifest: Manifest, path: FieldPath) -> tuple[Path, int]:
    location = manifest.locate(*path)
    return location.file, location.line


def _source(manifest: Manifest, errors: ManifestErrors) -> str:
    """The kustomization that builds it, or its file and its place there."""
    if (built := kustomization_in(manifest.part)) and errors.root.is_dir():
        return errors.shown(built)
    file = errors.shown(manifest.locate().file)
    return f"{file}, document {manifest.number}" if manifest.number > 1 else file
