"""What all stand-in operators do alike: apply the objects that a custom resource asks for, and write its status."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from datetime import UTC, datetime

from sim.cluster.api import NOT_FOUND, KubernetesApi
from sim.cluster.cache import Cache
from sim.cluster.operators.kinds import (
    CUSTOM_KINDS,
    DEFINITIONS,
    REFRESHED,
    STAND_IN,
    definition_name,
    ignored_fields,
    is_defined_by_sim,
)
from sim.cluster.resources import (
    CONFIG_MAPS,
    DEPLOYMENTS,
    NAMESPACES,
    PODS,
    SECRETS,
    SERVICES,
    STATEFUL_SETS,
    Object,
    Resource,
    name_of,
    namespace_of,
)
from sim.errors import BadInput, Refused

_RESOURCES = {
    resource.kind: resource for resource in (CONFIG_MAPS, DEPLOYMENTS, NAMESPACES, SECRETS, SERVICES, STATEFUL_SETS)
}
_INVALID = frozenset({"400", "422"})
"""Refusals that last until the custom resource changes."""


@dataclass(frozen=True, slots=True)
class Reconciled:
    """What a custom resource leads to: its objects, and whether it is ready and why. ``status``: further fields."""

    objects: Sequence[Object]
    ready: bool
    message: str
    status: Mapping[str, object] = field(default_factory=dict)
    conditions: Mapping[str, bool] = field(default_factory=dict)
    """Those beside Ready, by type."""


class Reconciler:
    """Writes for one control loop, and is not shared between threads."""

    def __init__(self, api: KubernetesApi, cache: Cache) -> None:
        self._api = api
        self._cache = cache
        self._definitions = cache.store(DEFINITIONS)
        cache.store(PODS)
        self._applied: dict[tuple[str, str, str], tuple[Object, str]] = {}

    def stands_in(self, resource: Resource) -> bool:
        """False once the real operator has defined the kind: it does the work then."""
        self._definitions.synced.wait()
        return is_defined_by_sim(self._definitions.get("", definition_name(resource)))

    def objects(self, resource: Resource) -> list[Object]:
        return self._cache.store(resource).objects() if self.stands_in(resource) else []

    def apply(self, wanted: Object) -> None:
        """Sends nothing while neither ``wanted`` nor the live object has changed since the last time."""
        resource = _RESOURCES[wanted["kind"]]
        namespace = namespace_of(wanted)
        name = name_of(wanted)
        live = self._cache.store(resource).get(namespace, name)
        key = (resource.kind, namespace, name)
        if live is None or self._applied.get(key) != (wanted, live["metadata"]["resourceVersion"]):
            is_new = live is None and key not in self._applied
            self._applied[key] = wanted, self._api.apply(resource, wanted)["metadata"]["resourceVersion"]
            if resource is SECRETS and not is_new and (live or {}).get("data") != wanted.get("data"):
                self._refresh_mounts(namespace, name, self._applied[key][1])

    def _refresh_mounts(self, namespace: str, secret: str, version: str) -> None:
        """A kubelet looks at a mounted Secret once a minute, or when the pod changes. Routes cannot wait that long."""
        for pod in self._cache.store(PODS).objects():
            mounted = (volume.get("secret", {}).get("secretName") for volume in pod["spec"].get("volumes", ()))
            if namespace_of(pod) == namespace and secret in mounted:
                with suppress(Refused):  # it has ended meanwhile
                    self._api.patch(PODS, namespace, name_of(pod), {"metadata": {"annotations": {REFRESHED: version}}})

    def reconcile(self, resource: Resource, outcome_of: Callable[[Object], Reconciled]) -> None:
        """Applies the outcome for each object of that kind.

        One that is wrong says so in its status, and holds up no other. ``outcome_of`` raises BadInput for what it
        cannot do. A passing refusal is raised last, so the loop retries.
        """
        refusal = None
        for owner in self.objects(resource):
            if "deletionTimestamp" in owner["metadata"]:
                continue
            try:
                outcome = outcome_of(owner)
                for wanted in outcome.objects:
                    self.apply(with_owner(wanted, resource, owner))
            except BadInput as error:
                outcome = Reconciled((), ready=False, message=error.what)
            except Refused as error:
                refusal = refusal if error.code in _INVALID else error
                outcome = Reconciled((), ready=False, message=error.evidence)
            self._report(resource, owner, outcome)
        if refusal is not None:
            raise refusal

    def _report(self, resource: Resource, owner: Object, outcome: Reconciled) -> None:
        status = status_of(resource, owner, outcome, datetime.now(UTC))
        present = owner.get("status", {})
        if present | status != present:
            try:
                self._api.patch(resource, namespace_of(owner), name_of(owner), {"status": status}, "status")
            except Refused as error:
                if error.code != NOT_FOUND:
                    raise


def with_owner(wanted: Object, resource: Resource, owner: Object) -> Object:
    """Returns ``wanted`` in its owner's namespace, garbage-collected with it, and marked as a stand-in's work."""
    reference = {
        "apiVersion": resource.api_version,
        "kind": resource.kind,
        "name": name_of(owner),
        "uid": owner["metadata"]["uid"],
        "controller": True,
    }
    annotations = {**wanted["metadata"].get("annotations", {}), STAND_IN: CUSTOM_KINDS[resource].product}
    added = {"namespace": namespace_of(owner), "ownerReferences": [reference], "annotations": annotations}
    return {**wanted, "metadata": wanted["metadata"] | added}


def status_of(resource: Resource, owner: Object, outcome: Reconciled, now: datetime) -> Object:
    ignored = ignored_fields(resource, owner)
    note = f"; it ignores {', '.join(ignored)}" if ignored else ""
    since = {
        (condition["type"], condition["status"]): condition.get("lastTransitionTime")
        for condition in owner.get("status", {}).get("conditions", ())
    }
    conditions = [
        {
            "type": kind,
            "status": str(holds),
            "reason": "Reconciled" if holds else "NotReady",
            "message": f"{outcome.message.rstrip('.')} (sim's stand-in for {CUSTOM_KINDS[resource].product}{note})",
            "observedGeneration": owner["metadata"]["generation"],
            "lastTransitionTime": since.get((kind, str(holds))) or f"{now:%FT%TZ}",
        }
        for kind, holds in {"Ready": outcome.ready, **outcome.conditions}.items()
    ]
    return {**outcome.status, "conditions": conditions}
