"""Finds hooks that keep Helm from installing a chart, or that make each upgrade delete something."""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import dataclass

from sim.facts import Facts
from sim.manifests.audit.audited import Audited
from sim.manifests.audit.model import AuditRule, Remark, Severity
from sim.manifests.audit.pod_references import made_secrets, required_by
from sim.manifests.read.manifest_set import Manifest, Release
from sim.support.plain import at, labels

_HOOK = "helm.sh/hook"
_ARGO_HOOK = "argocd.argoproj.io/hook"
_AWAITED_KINDS = frozenset({"Job", "Pod"})
_UPGRADE_EVENTS = frozenset({"pre-upgrade", "post-upgrade"})
_LOST_WITH = {
    "Deployment": "all its pods stop at once",
    "StatefulSet": "all its pods stop at once",
    "DaemonSet": "all its pods stop at once",
    "Service": "its address changes",
    "PersistentVolumeClaim": "its data is lost, or the upgrade hangs while a pod uses it",
}


@dataclass(frozen=True, slots=True)
class _Hook:
    """Without ``events``, it is an ordinary object of its release."""

    events: frozenset[str]
    weight: int
    delete_policies: frozenset[str]


def _hook_of(manifest: Manifest) -> _Hook:
    annotations = labels(at(manifest.data, "metadata", "annotations"))

    def words(name: str) -> frozenset[str]:
        return frozenset(annotations.get(name, "").lower().replace(",", " ").split())

    weight = annotations.get(f"{_HOOK}-weight", "")
    return _Hook(
        events=words(_HOOK),
        weight=int(weight) if re.fullmatch(r"[+-]?[0-9]{1,9}", weight) else 0,
        delete_policies=words(f"{_HOOK}-delete-policy") or frozenset({"before-hook-creation"}),
    )


def _runs_hooks(release: Release | None) -> bool:
    if release is None:
        return False
    return release.installation is None or release.installation.use.runs_hooks


def _with_helms_hooks(audited: Audited) -> list[Manifest]:
    """The objects of charts. Argo CD ignores Helm's hooks in an Application that has one of its own."""
    rendered = [manifest for manifest in audited.found.manifests.values() if _runs_hooks(manifest.release)]
    with_own_hooks = {
        manifest.application.id
        for manifest in rendered
        if manifest.application and at(manifest.data, "metadata", "annotations", _ARGO_HOOK)
    }
    return [each for each in rendered if not (each.application and each.application.id in with_own_hooks)]


def _why_too_late(needed: Manifest, waiting: Manifest) -> str:
    """Empty if it exists when the pre-install hook ``waiting`` runs."""
    if (needed.part, needed.release) != (waiting.part, waiting.release):
        return ""
    hook, own = _hook_of(needed), _hook_of(waiting)
    if "pre-install" not in hook.events:
        return "is created only after all pre-install hooks"
    if hook.weight > own.weight:
        return "is a hook of a higher weight"
    # Argo CD applies a wave together. Helm takes one hook at a time, and those of one weight by name.
    if hook.weight == own.weight and needed.id.name > waiting.id.name and not waiting.application:
        return "is a hook of the same weight, and later by name"
    return ""


def _needs_of_early_hooks(audited: Audited) -> Iterator[Remark]:
    rendered = {manifest.id: manifest for manifest in _with_helms_hooks(audited)}
    makers = {(known.created_in, known.kind, known.name): manifest for known, manifest in rendered.items()}
    for known, secret, _ in made_secrets(audited):
        if known in rendered:
            makers.setdefault((known.created_in, "Secret", secret), rendered[known])
    for workload in audited.templates:
        waiting = rendered.get(workload.id)
        if not waiting or workload.id.kind not in _AWAITED_KINDS or "pre-install" not in _hook_of(waiting).events:
            continue
        first_paths = {(each.kind, each.name): each.path for each in reversed(list(required_by(workload)))}
        for (kind, name), path in reversed(first_paths.items()):
            needed = makers.get((workload.namespace, kind, name))
            if needed and (why := _why_too_late(needed, waiting)) and (kind, name) != ("ServiceAccount", "default"):
                message = f"this pre-install hook needs {kind} {name}, which {why}"
                yield Remark(workload.id, message, path, facts=Facts(referenced=f"{kind} {name}"))


def _deleted_by_upgrades(audited: Audited) -> Iterator[Remark]:
    for manifest in _with_helms_hooks(audited):
        loss = _LOST_WITH.get(manifest.id.kind)
        hook = _hook_of(manifest)
        # With hook-succeeded, it is meant to exist only while the hooks run.
        is_meant_to_stay = "hook-succeeded" not in hook.delete_policies
        is_replaced = hook.events & _UPGRADE_EVENTS and "before-hook-creation" in hook.delete_policies
        if loss and is_meant_to_stay and is_replaced:
            message = f"it is a Helm hook, so each upgrade deletes it and creates it again: {loss}"
            is_data = manifest.id.kind == "PersistentVolumeClaim"
            yield Remark(manifest.id, message, ("metadata", "annotations", _HOOK), breaks=is_data)


RULES = (
    AuditRule(
        "hook-runs-too-early",
        Severity.ERROR,
        "A pre-install hook needs an object that its release creates later",
        finds="A chart's Job or Pod with `helm.sh/hook: pre-install` needs a ServiceAccount, Secret, ConfigMap or PVC "
        "of the same release that is not an earlier hook. Helm orders hooks by weight, and then by name.",
        reason="Helm waits for the hook before it creates the rest, so a first installation times out. An upgrade "
        "hides this, until the release is installed in a new cluster or namespace.",
        fix="Make that object a pre-install hook with a lower helm.sh/hook-weight, or run this hook post-install.",
        check=_needs_of_early_hooks,
    ),
    AuditRule(
        "hook-deleted-by-upgrade",
        Severity.WARNING,
        "Each Helm upgrade deletes something that is meant to stay",
        finds="A chart's Deployment, StatefulSet, DaemonSet or Service is a `pre-upgrade` or `post-upgrade` hook with "
        "the delete policy `before-hook-creation`, which is the default. For a PVC it is an error.",
        reason="Helm never updates a hook. It deletes the old one first, also with `helm.sh/resource-policy: keep`, "
        "so there is no rolling update.",
        fix="Remove the annotation helm.sh/hook. To order the start, use a hook Job or an init container.",
        check=_deleted_by_upgrades,
    ),
)
