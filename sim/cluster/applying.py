"""Server-side apply of objects of any kind that the API server has."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass

from sim.cluster.api import CONFLICT, NOT_FOUND, KubernetesApi
from sim.cluster.resources import Object, Resource, name_of, namespace_of
from sim.errors import Refused

# What others refer to comes first, and policies are in force before the first pod starts.
_FIRST = (
    "Namespace",
    "CustomResourceDefinition",
    "NetworkPolicy",
    "ResourceQuota",
    "LimitRange",
    "ValidatingAdmissionPolicy",
    "ValidatingAdmissionPolicyBinding",
    "ServiceAccount",
    "Secret",
    "ExternalSecret",
    "ConfigMap",
    "PersistentVolumeClaim",
    "Service",
)
# Pods that start take the CPU from the API server. The slowest server goes first.
_LAST = ("RabbitmqCluster", "StatefulSet", "DaemonSet", "Deployment", "Job")
_RANKS = {kind: rank for rank, kind in enumerate((*_FIRST, "", *_LAST))}


def in_order(objects: Iterable[Object]) -> list[Object]:
    return sorted(objects, key=lambda found: _RANKS.get(found["kind"], _RANKS[""]))


@dataclass(frozen=True, slots=True)
class Served:
    resource: Resource
    namespaced: bool


class Applier:
    """Applies objects on the server side. ``manager`` owns the fields that it sets; it takes them over from others."""

    def __init__(self, api: KubernetesApi, manager: str) -> None:
        self._api = api
        self._manager = manager
        self._served: dict[tuple[str, str], Served] = {}

    def served(self, version: str, kind: str) -> Served:
        """Returns how that kind is served.

        Raises Refused for a kind that the server does not have (yet), in kubectl's words.
        """
        if (version, kind) not in self._served:
            self._discover(version)
        if (version, kind) not in self._served:
            words = f'no matches for kind "{kind}" in version "{version}"'
            raise Refused(f"The API server has no kind {kind}.", NOT_FOUND, evidence=words)
        return self._served[version, kind]

    def apply(self, wanted: Object, *, dry_run: bool = False) -> Object:
        """Returns the object as the server has it now, or would have it. Raises Refused with the server's words."""
        served = self.served(wanted["apiVersion"], wanted["kind"])
        namespace = (namespace_of(wanted) or "default") if served.namespaced else ""
        found: Object = self._api.request(
            "PATCH",
            served.resource.path(namespace, name_of(wanted)),
            wanted,
            parameters={"fieldManager": self._manager, "force": "true", **({"dryRun": "All"} if dry_run else {})},
            headers={"Content-Type": "application/apply-patch+yaml"},
        ).json()
        return found

    def create(self, wanted: Object) -> Object:
        """As the first ``kubectl apply``, which unlike a server-side one takes a repeated variable or port."""
        served = self.served(wanted["apiVersion"], wanted["kind"])
        namespace = (namespace_of(wanted) or "default") if served.namespaced else ""
        try:
            found: Object = self._api.request("POST", served.resource.path(namespace), wanted).json()
        except Refused as error:
            if error.code != CONFLICT:
                raise
            return self.apply(wanted)
        return found

    def get(self, body: Object) -> Object | None:
        """Returns the object of that kind and name. None if there is none, or the server does not have that kind."""
        try:
            served = self.served(body["apiVersion"], body["kind"])
        except Refused as error:
            if error.code != NOT_FOUND:
                raise
            return None
        namespace = (namespace_of(body) or "default") if served.namespaced else ""
        return self._api.get(served.resource, namespace, name_of(body))

    def _discover(self, version: str) -> None:
        try:
            listed = self._api.request("GET", Resource(version, "", "").path()).json()
        except Refused as error:
            if error.code == NOT_FOUND:
                return
            raise
        for served in listed.get("resources") or ():
            if "/" not in served["name"]:
                resource = Resource(version, served["name"], served["kind"])
                self._served[version, served["kind"]] = Served(resource, served["namespaced"])
