"""Applies the old version of objects and dry-runs the new one, to find the updates that a server refuses."""

from __future__ import annotations

from copy import deepcopy

from sim.cluster.api import KubernetesApi
from sim.cluster.dry_run.admission import prepare
from sim.cluster.dry_run.objects import check, without_addresses
from sim.cluster.dry_run.session import DryRunSession, sendable
from sim.cluster.resources import Object
from sim.manifests.audit.answers import Asked, ServerAnswers
from sim.manifests.diff.updates import is_recreated
from sim.manifests.discover.containers import at, requested_bytes
from sim.manifests.read.objects import Objects
from sim.manifests.read.values import mapping
from sim.manifests.workloads import WORKLOADS
from sim.support.object_id import ObjectId

_ADMISSION = frozenset({"Namespace", "LimitRange", "ResourceQuota"})
# Once stored, these make the server call the addresses that they name, or refuse the objects that follow.
_NEVER_STORED = frozenset(
    {
        *_ADMISSION,
        "APIService",
        "CustomResourceDefinition",
        "FlowSchema",
        "MutatingAdmissionPolicyBinding",
        "MutatingWebhookConfiguration",
        "ValidatingAdmissionPolicyBinding",
        "ValidatingWebhookConfiguration",
    }
)


def dry_run_updates(api: KubernetesApi, old: Objects, new: Objects) -> ServerAnswers:
    """Makes a dry run of the objects that are new or differ.

    The server must be one without controllers: it gets real workloads.
    """
    changed = {known: data for known, data in new.items() if old.get(known) != data}
    session = DryRunSession(api)
    prepare(
        session,
        {known: data for known, data in new.items() if known not in changed or not known.kind.endswith("Class")},
    )
    # Where admission changes, the next pods of unchanged workloads may be refused.
    stricter = {
        object_id.name if object_id.kind == "Namespace" else object_id.created_in
        for object_id in changed
        if object_id.kind in _ADMISSION
    }
    affected = {known: data for known, data in new.items() if known.kind in WORKLOADS and known.created_in in stricter}
    check(session, changed | affected, new)
    refused = {refusal.subject for refusal in session.answers().refusals if refusal.asked is Asked.OBJECT}

    def update(known: ObjectId) -> None:
        before, after = (deepcopy(without_addresses(sendable(side[known]))) for side in (old, new))
        if not session.serves(after):
            return
        for key in ("strategy", "updateStrategy"):
            # It may change. Server-side apply would keep the old type's defaults, which kubectl apply and helm clear.
            if known.group == "apps" and at(after, "spec", key) and isinstance(before.get("spec"), dict):
                before["spec"][key] = after["spec"][key]
        if at(old[known], "metadata", "uid") and known.kind in {"Pod", "PersistentVolume", "PersistentVolumeClaim"}:
            # An export has what the cluster has filled in, such as a claim's volume. Applying does not remove that.
            if known.kind == "Pod":
                session.leave_unchecked(known, "exported from a cluster")
                return
            after["spec"] = {**mapping(before.get("spec")), **after["spec"]}
        if not session.store(before):
            session.leave_unchecked(known, "it rejects the old version")
            return
        if known.kind == "PersistentVolumeClaim":
            _bind(session, before, after)
        session.dry_run(known, after, update=True)

    updated = (known for known in changed if known in old and known not in refused)
    session.for_each(
        [
            object_id
            for object_id in updated
            if object_id.kind not in _NEVER_STORED and not is_recreated(new[object_id])
        ],
        update,
    )
    return session.answers()


def _bind(session: DryRunSession, before: Object, after: Object) -> None:
    """A claim in use is bound. Whether it may grow is up to the real cluster's storage class."""
    size = at(before, "spec", "resources", "requests", "storage")
    session.set_status(before, {"phase": "Bound", "capacity": {"storage": size}})
    if (requested_bytes(after) or 0) > (requested_bytes(before) or 0):
        after["spec"]["resources"]["requests"]["storage"] = size
