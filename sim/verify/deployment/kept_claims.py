"""Keeps an update of a kept cluster from deleting PersistentVolumeClaims through the objects that own them."""

from __future__ import annotations

import re
from collections.abc import Collection
from dataclasses import dataclass

from sim.cluster.api import STRATEGIC_MERGE_PATCH, KubernetesApi
from sim.cluster.applying import Applier
from sim.cluster.resources import CLAIMS, NAMESPACES, PODS, STATEFUL_SETS, Object, name_of, namespace_of, uid_of
from sim.support.plain import at


@dataclass(frozen=True, slots=True)
class KeptClaims:
    """The methods take live objects, and return the names of PVCs. They raise Refused."""

    api: KubernetesApi
    applier: Applier

    def managed_for(self, resource: Object, declared: Collection[str]) -> list[str]:
        """Returns those that a custom resource owns or its pods mount, except the ``declared`` ones of the manifests.

        Its operator may delete them with it, whoever else owns them.
        """
        namespace = namespace_of(resource)
        names = {name_of(claim) for claim in self.api.items(CLAIMS, namespace) if self._belongs_to(claim, resource)}
        for pod in self.api.items(PODS, namespace):
            mounted = {at(volume, "persistentVolumeClaim", "claimName") for volume in pod["spec"].get("volumes", ())}
            undeclared = {str(name) for name in mounted if name and name not in declared}
            if undeclared and self._belongs_to(pod, resource):
                names |= undeclared
        return sorted(names)

    def keep_through_deletion(self, owner: Object) -> list[str]:
        """Lets those of a StatefulSet or another owner outlast it. A generic ephemeral volume ends with its pod."""
        if owner["kind"] == PODS.kind:
            return []
        kept = []
        for claim in self.api.items(CLAIMS, namespace_of(owner)):
            is_owned = uid_of(owner) in {reference["uid"] for reference in _owners_of(claim)}
            if is_owned or (_is_made_by(claim, owner) and _deletes_claims(owner, "whenDeleted")):
                self._add_lasting_owner(claim)
            if is_owned or _is_made_by(claim, owner):
                kept.append(name_of(claim))
        return sorted(kept)

    def keep_through_scaling(self, owner: Object, wanted: Object) -> list[str]:
        """Lets those of a StatefulSet, or of a custom resource's, outlast ``whenScaled: Delete``."""
        kept = []
        for stateful_set in self.api.items(STATEFUL_SETS, namespace_of(owner)):
            is_edited = uid_of(stateful_set) == uid_of(owner)
            deletes = _deletes_claims(stateful_set, "whenScaled") or (
                is_edited and _deletes_claims(wanted, "whenScaled")
            )
            if deletes and (is_edited or self._belongs_to(stateful_set, owner)):
                for claim in self.api.items(CLAIMS, namespace_of(stateful_set)):
                    if _is_made_by(claim, stateful_set):
                        self._add_lasting_owner(claim)
                        kept.append(name_of(claim))
        return sorted(kept)

    def _add_lasting_owner(self, claim: Object) -> None:
        """The garbage collector spares an object while one owner is left. A removed owner would only be added again."""
        namespace = self.api.request("GET", NAMESPACES.path("", namespace_of(claim))).json()
        reference = {"apiVersion": "v1", "kind": NAMESPACES.kind, "name": name_of(namespace), "uid": uid_of(namespace)}
        self.api.request(
            "PATCH",
            CLAIMS.path(namespace_of(claim), name_of(claim)),
            {"metadata": {"ownerReferences": [reference]}},
            headers={"Content-Type": STRATEGIC_MERGE_PATCH},
        )

    def _belongs_to(self, dependent: Object, owner: Object) -> bool:
        """Whether a chain of ownerReferences leads there."""
        references, seen = _owners_of(dependent), set()
        while references:
            reference = references.pop()
            if reference["uid"] == uid_of(owner):
                return True
            if reference["uid"] not in seen:
                seen.add(reference["uid"])
                served = self.applier.served(reference["apiVersion"], reference["kind"])
                namespace = namespace_of(dependent) if served.namespaced else ""
                if found := self.api.get(served.resource, namespace, reference["name"]):
                    references += _owners_of(found)
        return False


def _owners_of(dependent: Object) -> list[Object]:
    return list(dependent["metadata"].get("ownerReferences", ()))


def _deletes_claims(stateful_set: Object, when: str) -> bool:
    return at(stateful_set, "spec", "persistentVolumeClaimRetentionPolicy", when) == "Delete"


def _is_made_by(claim: Object, stateful_set: Object) -> bool:
    """By its name, as the controller finds it: it has an ownerReference only once a policy is about to delete it."""
    templates = (
        stateful_set["spec"].get("volumeClaimTemplates", ()) if stateful_set["kind"] == STATEFUL_SETS.kind else ()
    )
    prefixes = (f"{name_of(template)}-{name_of(stateful_set)}-" for template in templates)
    return any(re.fullmatch(rf"{re.escape(prefix)}\d+", name_of(claim)) for prefix in prefixes)
