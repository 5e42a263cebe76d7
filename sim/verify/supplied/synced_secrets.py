"""The Secrets that the Secrets Store CSI driver would sync. On sim's cluster its volumes are empty directories."""

from __future__ import annotations

from collections.abc import Iterator

from sim.manifests.audit.absent import AbsentObject
from sim.manifests.audit.pod_references import required_by
from sim.manifests.discover.containers import at
from sim.manifests.discover.inventory import Inventory
from sim.manifests.read.values import entries
from sim.support.object_id import ObjectId


def synced_keys(inventory: Inventory) -> dict[ObjectId, list[str]]:
    """By Secret that the manifests lack. The driver syncs only for a SecretProviderClass that a pod has as a volume."""
    mounted = {
        (workload.namespace, str(at(volume, "csi", "volumeAttributes", "secretProviderClass")))
        for workload in inventory.workloads
        for volume in entries(workload.spec.get("volumes"))
    }
    written = {(secret.created_in, secret.name) for secret, _ in inventory.of("Secret")}
    keys = {}
    for provider, body in inventory.of("SecretProviderClass"):
        for synced in entries(at(body, "spec", "secretObjects")):
            namespace, name = provider.created_in, str(at(synced, "secretName"))
            if (namespace, provider.name) in mounted and (namespace, name) not in written:
                named = (at(entry, "key") for entry in entries(at(synced, "data")))
                keys[ObjectId(namespace, "Secret", name)] = [str(key) for key in named if key]
    return keys


def absent_synced_secrets(inventory: Inventory) -> Iterator[AbsentObject]:
    """Those of them that a pod needs."""
    for secret in synced_keys(inventory):
        uses = [
            (workload, reference)
            for workload in inventory.workloads
            for reference in required_by(workload)
            if ObjectId(workload.namespace, reference.kind, reference.name) == secret
        ]
        if uses:
            yield AbsentObject(secret, uses, meant=None)
