"""Makes custom resources fit the operators that run on sim's cluster. Pure."""

from __future__ import annotations

import copy
from collections.abc import Collection, Mapping

from sim.cluster.operators.real.cert_manager import local_issuer
from sim.cluster.resources import Object, name_of
from sim.manifests.discover.containers import at
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Workload
from sim.manifests.discover.operated import operator_of
from sim.manifests.read.values import entries, texts
from sim.support.marked_yaml import Plain
from sim.support.object_id import ObjectId
from sim.verify.deployment.adaptations import Adapted, mapping_at
from sim.verify.deployment.operators.choice import own_operators
from sim.verify.images import RESOURCE_IMAGE_FIELDS

_WEBHOOKS = ("MutatingWebhookConfiguration", "ValidatingWebhookConfiguration")
_BACKUPS = frozenset({"Backup", "ScheduledBackup"})
_CERT_MANAGER = "cert-manager.io"
_ISSUERS = frozenset({"Issuer", "ClusterIssuer"})
_OWN_ISSUER = "sim-issuer"


def available_operators(adapted: Adapted, inventory: Inventory) -> dict[str, list[Workload]]:
    """The manifests' own operators whose images are there, by API group."""
    return {
        group: real
        for group, operators in own_operators(inventory).items()
        if (real := [operator for operator in operators if any(adapted.provided[operator.id].values())])
    }


def adapt_to_operators(
    adapted: Adapted, inventory: Inventory, installed: Collection[str], images: Mapping[str, str]
) -> None:
    """``installed``: the API groups of the operators that sim has installed. ``images``: those of ``--image``."""
    own = available_operators(adapted, inventory)
    groups = {*installed, *own}
    for object_id, body in list(adapted.objects.items()):
        if object_id.kind == "CustomResourceDefinition" and str(at(body, "spec", "group")) in installed:
            _leave_out(adapted, object_id, "the operator that sim has installed brings its own")
        elif object_id.group in groups and object_id.kind in _BACKUPS:
            _leave_out(adapted, object_id, "its destination is outside the cluster")
        elif object_id.group in groups:
            _adapt_resource(adapted, object_id, mapping_at(body, "spec"), images)
    if _CERT_MANAGER in groups:
        _issue_in_the_cluster(adapted)
    for object_id, written in inventory.of(*_WEBHOOKS):
        webhooks = entries(written.get("webhooks"))
        if webhooks and all(_is_operators_webhook(webhook, adapted, inventory, own) for webhook in webhooks):
            adapted.objects[object_id] = copy.deepcopy(dict(written))
            adapted.forget_notes(object_id)


def _leave_out(adapted: Adapted, object_id: ObjectId, why: str) -> None:
    del adapted.objects[object_id]
    adapted.note(object_id, f"{object_id.kind} not applied: {why}")


def _adapt_resource(adapted: Adapted, resource: ObjectId, spec: Object, images: Mapping[str, str]) -> None:
    for key in RESOURCE_IMAGE_FIELDS:
        if str(spec.get(key)) in images:
            spec[key] = images[spec[key]]
    if operator := operator_of(resource):
        for change in dict.fromkeys(operator.adapt(spec)):
            adapted.note(resource, change)
    if _drop_storage_classes(spec):
        adapted.note(resource, "storageClassName dropped: PVCs get volumes of the cluster's default class")


def _drop_storage_classes(value: object) -> int:
    """Wherever a PVC template has one. Returns their number."""
    if isinstance(value, list):
        return sum(map(_drop_storage_classes, value))
    if not isinstance(value, dict):
        return 0
    own = 0 if value.pop("storageClassName", None) is None else 1
    return own + sum(map(_drop_storage_classes, value.values()))


def _issue_in_the_cluster(adapted: Adapted) -> None:
    """Replaces each issuer that is elsewhere, such as an ACME server, or that is not in the manifests."""
    resources = {object_id: body for object_id, body in adapted.objects.items() if object_id.group == _CERT_MANAGER}
    secrets = [at(body, "spec", "secretName") for body in resources.values()]
    usable = []
    for issuer in (object_id for object_id in resources if object_id.kind in _ISSUERS):
        spec = mapping_at(resources[issuer], "spec")
        if "selfSigned" in spec or ("ca" in spec and at(spec, "ca", "secretName") in secrets):
            usable.append((issuer.kind, issuer.name))
        else:
            _leave_out(adapted, issuer, "it needs a server or a key from outside the cluster")
    for certificate in (object_id for object_id in resources if object_id.kind == "Certificate"):
        spec = mapping_at(resources[certificate], "spec")
        if (at(spec, "issuerRef", "kind") or "Issuer", at(spec, "issuerRef", "name")) not in usable:
            spec["issuerRef"] = {"name": _OWN_ISSUER}
            adapted.note(certificate, "Certificate signed by an authority of sim's: its issuer is not available here")
            for body in local_issuer(_OWN_ISSUER, certificate.created_in):
                adapted.objects[ObjectId(certificate.created_in, body["kind"], name_of(body), _CERT_MANAGER)] = body


def _is_operators_webhook(webhook: Plain, adapted: Adapted, inventory: Inventory, groups: Collection[str]) -> bool:
    """Whether real pods serve it, and only for these API groups and those below them."""
    named = at(webhook, "clientConfig", "service")
    servers = [
        workload
        for service in inventory.services
        if (service.id.created_in, service.id.name) == (at(named, "namespace"), at(named, "name"))
        if not service.external_name
        for workload in service.workloads
    ]
    asked_for = [group for rule in entries(at(webhook, "rules")) for group in texts(at(rule, "apiGroups"))]
    is_about_its_own = all(group in groups or group.partition(".")[2] in groups for group in asked_for)
    is_served = any(any(adapted.provided.get(server.id, {}).values()) for server in servers)
    return bool(asked_for) and is_about_its_own and is_served
