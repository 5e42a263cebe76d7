"""Keeps one Application: reads Git, compares, syncs when its policy or a person says so, and writes its status."""

from __future__ import annotations

import shutil
from collections.abc import Sequence
from datetime import UTC, datetime
from pathlib import Path

from sim.cluster.api import KubernetesApi
from sim.cluster.applying import Applier
from sim.cluster.cache import Cache
from sim.cluster.gitops import repository
from sim.cluster.gitops.application import (
    APPLICATIONS,
    CREATE_NAMESPACE,
    FAILED,
    FINALIZER,
    REFRESH,
    RESPECT_IGNORED,
    STAND_IN,
    SUCCEEDED,
    Settings,
)
from sim.cluster.gitops.comparing import Compared, Comparer, keeping_ignored
from sim.cluster.inspection.health import health_of, worst
from sim.cluster.manifests import ManifestsToApply, read_manifests
from sim.cluster.resources import NAMESPACES, Object, name_of, namespace_of
from sim.errors import BadInput, Refused, RigError, SimError

_MANAGER = "argocd-controller"
_HOOK = "argocd.argoproj.io/hook"
_HISTORY = 10
_SHOWN_REFUSALS = 5


class Syncer:
    """Reconciles one Application. ``folder`` is its own, for the files of the current commit."""

    def __init__(self, api: KubernetesApi, cache: Cache, name: str, folder: Path) -> None:
        self._api = api
        self._folder = folder
        self._applier = Applier(api, _MANAGER)
        self._comparer = Comparer(api, cache, self._applier, name)
        self._built: tuple[tuple[str, str], ManifestsToApply | BadInput] | None = None

    def reconcile(self, application: Object) -> None:
        if application["metadata"].get("deletionTimestamp"):
            self._finalize(application)
            return
        refresh = REFRESH in application["metadata"].get("annotations", {})
        if refresh or application.get("operation") is not None:
            self._comparer.forget()
        before = application.get("status") or {}
        try:
            status = self._status(application, before)
        except (BadInput, RigError) as error:
            status = _unknown(application, error)
        change: Object = {"operation": None} if application.get("operation") is not None else {}
        change |= {"metadata": {"annotations": {REFRESH: None}}} if refresh else {}
        if change or any(before.get(key) != value for key, value in status.items()):
            self._patch(application, {**change, "status": status})

    def close(self) -> None:
        shutil.rmtree(self._folder, ignore_errors=True)

    def _status(self, application: Object, before: Object) -> Object:
        settings = Settings.of(application)
        commit = repository.commit_of(settings.source.repository, settings.source.target_revision)
        manifests = self._manifests(settings, commit)
        compared = self._comparer.compare(manifests.objects, settings, before.get("resources", ()))
        status: Object = {"controller": STAND_IN}
        operation = application.get("operation")
        if operation is None:
            operation = automatic_sync(settings, commit, compared, before)
        if operation is not None:
            prune = bool((operation.get("sync") or {}).get("prune"))
            refusals = self._sync(settings, compared, prune=prune)
            problem = "; ".join(manifests.refusal(*refusal) for refusal in refusals[:_SHOWN_REFUSALS])
            status |= _sync_status(application, commit, settings.source.path, problem)
            self._comparer.forget()
            compared = self._comparer.compare(
                manifests.objects, settings, [comparison.row() for comparison in compared]
            )
        synced = all(comparison.synced for comparison in compared)
        last = status.get("operationState") or before.get("operationState") or {}
        failed = not synced and last.get("phase") == FAILED and last["syncResult"]["revision"] == commit
        return status | {
            "sync": {"status": "Synced" if synced else "OutOfSync", "revision": commit},
            "health": {
                "status": worst(health_of(comparison.live) for comparison in compared if not comparison.to_prune)
            },
            "resources": [comparison.row() for comparison in compared],
            "conditions": [{"type": "SyncError", "message": last["message"]}] if failed else [],
        }

    def _manifests(self, settings: Settings, commit: str) -> ManifestsToApply:
        """Built once for each commit, also when that fails."""
        key = (commit, settings.source.path)
        if self._built is None or self._built[0] != key:
            try:
                self._built = (key, self._build(settings, commit))
            except BadInput as error:
                self._built = (key, BadInput(_one_line(error).replace(f"{self._folder}/", "")))
        if isinstance(self._built[1], BadInput):
            raise BadInput(self._built[1].what)
        return self._built[1]

    def _build(self, settings: Settings, commit: str) -> ManifestsToApply:
        self.close()
        repository.export(settings.source.repository, commit, self._folder)
        root = self._folder.resolve()
        folder = (self._folder / settings.source.path).resolve()
        if not folder.is_relative_to(root) or not folder.is_dir():
            raise BadInput(f"The commit {commit} has no folder {settings.source.path}.")
        manifests = read_manifests(folder, root)
        if not all(file.is_relative_to(root) for file in manifests.read.used):
            raise BadInput(f"{settings.source.path} refers to files outside of the repository.")
        if not all(body.get("apiVersion") and body["metadata"].get("name") for body in manifests.objects):
            raise BadInput(f"{settings.source.path} has an object without apiVersion or metadata.name.")
        return manifests

    def _sync(self, settings: Settings, compared: Sequence[Compared], *, prune: bool) -> list[tuple[Object, str]]:
        """Returns what the server refused. Nothing is applied after a refused dry run, nor pruned after any refusal."""
        options, namespace = settings.sync_policy.sync_options, settings.destination.namespace
        refusals = [
            (comparison.wanted, comparison.refusal)
            for comparison in compared
            if comparison.refusal and not _is_replaced(comparison)
        ]
        if refusals:
            return refusals
        ignored = settings.ignore_differences if RESPECT_IGNORED in options else ()
        wanted = [
            keeping_ignored(comparison, ignored)
            for comparison in compared
            if not (comparison.synced or comparison.to_prune)
        ]
        if CREATE_NAMESPACE in options and self._api.get(NAMESPACES, "", namespace) is None:
            wanted.insert(0, {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": namespace}})
        refusals += self._delete([comparison for comparison in compared if _is_replaced(comparison)])
        for body in wanted:
            try:
                self._applier.apply(body)
            except Refused as error:
                refusals.append((body, error.evidence))
        return refusals or (
            self._delete([comparison for comparison in compared if comparison.to_prune]) if prune else []
        )

    def _delete(self, unwanted: Sequence[Compared]) -> list[tuple[Object, str]]:
        refusals = []
        for named in (comparison.wanted for comparison in reversed(unwanted)):
            try:
                resource = self._applier.served(named["apiVersion"], named["kind"]).resource
                self._api.delete(resource, namespace_of(named), name_of(named), {"propagationPolicy": "Background"})
            except Refused as error:
                refusals.append((named, error.evidence))
        return refusals

    def _finalize(self, application: Object) -> None:
        """Finishes an Application's deletion.

        Only an Application with Argo CD's finalizer takes its objects with it.
        """
        finalizers = application["metadata"].get("finalizers", [])
        rows = (application.get("status") or {}).get("resources", ())
        if FINALIZER in finalizers and not self._delete(self._comparer.tracked(rows)):
            self._patch(
                application,
                {"metadata": {"finalizers": [finalizer for finalizer in finalizers if finalizer != FINALIZER]}},
            )

    def _patch(self, application: Object, change: Object) -> None:
        self._api.patch(APPLICATIONS, namespace_of(application), name_of(application), change)


def _is_replaced(compared: Compared) -> bool:
    """A hook that cannot be changed in place, such as a Job with another image, is deleted and created again."""
    return _HOOK in compared.wanted["metadata"].get("annotations", {}) and "immutable" in compared.refusal


def automatic_sync(settings: Settings, commit: str, compared: Sequence[Compared], before: Object) -> Object | None:
    """Argo CD's rules: one sync for each commit, and with self-heal another whenever the cluster differs from it."""
    automated = settings.sync_policy.automated
    if automated is None or not automated.enabled:
        return None
    if not any(not comparison.synced and (automated.prune or not comparison.to_prune) for comparison in compared):
        return None
    if all(comparison.to_prune for comparison in compared) and not automated.allow_empty:
        return None
    last = before.get("operationState") or {}
    tried = last.get("syncResult") == {"revision": commit, "source": {"path": settings.source.path}}
    if tried and not (automated.self_heal and last["phase"] == SUCCEEDED):
        return None
    return {"sync": {"prune": automated.prune}}


def _sync_status(application: Object, commit: str, path: str, problem: str) -> Object:
    """The part of the status that tells of a sync."""
    now = datetime.now(UTC).strftime("%Y-%m-%dT%H:%M:%SZ")
    state = {
        "operation": {"initiatedBy": {"automated": application.get("operation") is None}},
        "phase": FAILED if problem else SUCCEEDED,
        "message": problem or "successfully synced",
        "finishedAt": now,
        "syncResult": {"revision": commit, "source": {"path": path}},
    }
    history = (application.get("status") or {}).get("history", [])
    if not problem and (not history or history[-1]["revision"] != commit):
        history = [*history, {"revision": commit, "deployedAt": now}][-_HISTORY:]
    return {"operationState": state, "history": history}


def _unknown(application: Object, error: SimError) -> Object:
    """The status of an Application that cannot be compared. Its objects stay as they are."""
    message = _one_line(error)
    status = {
        "controller": STAND_IN,
        "sync": {"status": "Unknown", "revision": ""},
        "health": {"status": "Unknown"},
        "conditions": [{"type": "ComparisonError", "message": message}],
    }
    asked = application.get("operation") is not None
    return status | (_sync_status(application, "", "", message) if asked else {})


def _one_line(error: SimError) -> str:
    return " ".join(str(error).split())
