"""Hands custom resources from a stand-in to the real operator, and back. They stay, and so do Secrets and PVCs."""

from __future__ import annotations

from collections.abc import Collection, Iterator
from contextlib import suppress

from sim.cluster.api import JSON_PATCH, KubernetesApi
from sim.cluster.operators.kinds import CUSTOM_KINDS, STAND_IN
from sim.cluster.resources import SECRETS, SERVICES, STATEFUL_SETS, Object, Resource, name_of, namespace_of
from sim.errors import Refused

_METADATA = ("annotations", "labels")


def is_stand_in(found: Object) -> bool:
    return STAND_IN in found["metadata"].get("annotations", {})


def take_over(api: KubernetesApi, path: str, earlier: Object, wanted: Object, manager: str) -> None:
    """Annotations of others stay, such as a Service's local ports."""
    metadata = {
        field: earlier["metadata"].get(field, {}) | (wanted["metadata"].get(field) or {}) for field in _METADATA
    }
    del metadata["annotations"][STAND_IN]
    overwrite(api, path, {**wanted, "metadata": metadata}, manager)


def overwrite(api: KubernetesApi, path: str, wanted: Object, manager: str) -> None:
    """A server-side apply would keep the fields that only the predecessor has set."""
    values = {f"/metadata/{field}": wanted["metadata"].get(field, {}) for field in _METADATA}
    if "spec" in wanted:
        values["/spec"] = wanted["spec"]
    patch = [{"op": "add", "path": pointer, "value": value} for pointer, value in values.items()]
    api.request("PATCH", path, patch, parameters={"fieldManager": manager}, headers={"Content-Type": JSON_PATCH})


def retire_stand_in(api: KubernetesApi, kinds: Collection[Resource]) -> None:
    """Removes what the stand-in has made. Its status would say Ready before the real operator has done anything."""
    for resource in kinds:
        for found in api.items(resource):
            with suppress(Refused):  # the real kind may have no status
                api.patch(resource, namespace_of(found), name_of(found), {"status": None}, "status")
    delete_servers(api, kinds)


def release_secrets(api: KubernetesApi, kinds: Collection[Resource]) -> None:
    """A custom resource's Secret is the real operator's now. Others, such as Traefik's routes, have no reader left."""
    products = {CUSTOM_KINDS[kind].product for kind in kinds}
    for found in api.items(SECRETS):
        if found["metadata"].get("annotations", {}).get(STAND_IN) not in products:
            continue
        if any(_owners(found)):
            api.patch(SECRETS, namespace_of(found), name_of(found), {"metadata": {"annotations": {STAND_IN: None}}})
        else:
            api.delete(SECRETS, namespace_of(found), name_of(found))


def delete_servers(api: KubernetesApi, kinds: Collection[Resource]) -> None:
    """Deletes the servers of these custom resources.

    The successor uses the same names, and a selector cannot be changed.
    """
    owners = {(kind.api_version, kind.kind) for kind in kinds}
    for resource in (STATEFUL_SETS, SERVICES):
        for found in api.items(resource):
            if not owners.isdisjoint(_owners(found)):
                api.delete(resource, namespace_of(found), name_of(found))


def _owners(found: Object) -> Iterator[tuple[str, str]]:
    return ((reference["apiVersion"], reference["kind"]) for reference in found["metadata"].get("ownerReferences", ()))
