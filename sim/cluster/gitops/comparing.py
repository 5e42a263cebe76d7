"""Compares the objects in Git with those in the cluster. The API server says what applying one would change."""

from __future__ import annotations

import copy
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from typing import Any

from sim.cluster.api import NOT_FOUND, KubernetesApi
from sim.cluster.applying import Applier, in_order
from sim.cluster.cache import Cache
from sim.cluster.gitops.application import TRACKING, Ignored, Settings
from sim.cluster.inspection.health import health_of
from sim.cluster.manifests import identity
from sim.cluster.resources import Object, name_of, namespace_of
from sim.errors import Refused
from sim.support.object_id import ObjectId

_BOOKKEEPING = ("managedFields", "resourceVersion", "generation")
_ATTEMPTS = 5


@dataclass(frozen=True, slots=True)
class Compared:
    """One object as Git and the cluster have it.

    ``wanted`` only names the object where Git no longer has it (``to_prune``). ``refusal``: that of a dry run.
    """

    wanted: Object
    live: Object | None
    synced: bool = False
    to_prune: bool = False
    refusal: str = ""

    def row(self) -> Object:
        """Returns its entry in the Application's ``status.resources``."""
        known = identity(self.wanted)
        return {
            "group": known.group,
            "version": self.wanted["apiVersion"].rpartition("/")[2],
            "kind": known.kind,
            "namespace": known.namespace,
            "name": known.name,
            "status": "Synced" if self.synced else "OutOfSync",
            "health": {"status": health_of(self.live)},
            "requiresPruning": self.to_prune,
        }


class Comparer:
    """Of one Application. It asks the server only about objects that have changed, in Git or there."""

    def __init__(self, api: KubernetesApi, cache: Cache, applier: Applier, application: str) -> None:
        self._api = api
        self._cache = cache
        self._applier = applier
        self._application = application
        self._last: dict[ObjectId, tuple[Sequence[Ignored], Compared]] = {}

    def compare(self, objects: Sequence[Object], settings: Settings, earlier: Sequence[Object]) -> list[Compared]:
        """Compares Git's objects with the cluster's.

        ``earlier``: the rows of the last comparison. They tell what Git had, so a new agent prunes as well.
        """
        wanted = [self._placed(body, settings.destination.namespace) for body in in_order(objects)]
        found = [self._remembered(body, settings.ignore_differences) for body in wanted]
        kept = {identity(body) for body in wanted}
        return [
            *found,
            *(comparison for comparison in self.tracked(earlier) if identity(comparison.wanted) not in kept),
        ]

    def tracked(self, rows: Sequence[Object]) -> list[Compared]:
        """Returns those objects of ``rows`` that exist, and that this Application applied."""
        found = []
        for row in rows:
            version = f"{row['group']}/{row['version']}".lstrip("/")
            place = {"name": row["name"], "namespace": row["namespace"]}
            named = {"apiVersion": version, "kind": row["kind"], "metadata": place}
            live = self._last_seen(named) or self._live(named)
            if live and live["metadata"].get("annotations", {}).get(TRACKING) == self._tracking_id(named):
                found.append(Compared(named, live, to_prune=True))
        return found

    def forget(self) -> None:
        """The next comparison asks the server about everything, and does not rely on the watches being up to date."""
        self._last.clear()

    def _placed(self, written: Object, namespace: str) -> Object:
        found = copy.deepcopy(written)
        metadata = found["metadata"]
        with suppress(Refused):  # the sync reports an unknown kind
            namespaced = self._applier.served(found["apiVersion"], found["kind"]).namespaced
            own = metadata.pop("namespace", "")
            metadata |= {"namespace": own or namespace} if namespaced else {}
        metadata["annotations"] = {**(metadata.get("annotations") or {}), TRACKING: self._tracking_id(found)}
        return found

    def _tracking_id(self, found: Object) -> str:
        known = identity(found)
        return f"{self._application}:{known.group}/{known.kind}:{known.namespace}/{known.name}"

    def _remembered(self, wanted: Object, ignored: Sequence[Ignored]) -> Compared:
        known = identity(wanted)
        if known in self._last:
            ignored_then, last = self._last[known]
            if (ignored_then, last.wanted, _version(last.live)) == (ignored, wanted, _version(self._watched(wanted))):
                return last
        found = self._compared(wanted, ignored)
        self._last[known] = (ignored, found)
        return found

    def _compared(self, wanted: Object, ignored: Sequence[Ignored]) -> Compared:
        """Asks again if the object changes between the two requests, as a new Deployment does by its controller."""
        for _ in range(_ATTEMPTS):
            found = Compared(wanted, self._live(wanted))
            try:
                applied = self._applier.apply(keeping_ignored(found, ignored), dry_run=True)
            except Refused as error:
                # A namespace or a kind that is missing may come with the same sync.
                return found if error.code == NOT_FOUND else replace(found, refusal=error.evidence)
            if found.live is None or _version(applied) == _version(found.live):
                break
        return replace(found, synced=found.live is not None and _content(applied) == _content(found.live))

    def _last_seen(self, named: Object) -> Object | None:
        _, last = self._last.get(identity(named), ((), None))
        return last.live if last and _version(last.live) == _version(self._watched(named)) else None

    def _live(self, named: Object) -> Object | None:
        with suppress(Refused):
            resource = self._applier.served(named["apiVersion"], named["kind"]).resource
            return self._api.get(resource, namespace_of(named), name_of(named))
        return None

    def _watched(self, named: Object) -> Object | None:
        with suppress(Refused):
            resource = self._applier.served(named["apiVersion"], named["kind"]).resource
            return self._cache.store(resource).get(namespace_of(named), name_of(named))
        return None


def keeping_ignored(compared: Compared, ignored: Sequence[Ignored]) -> Object:
    """The wanted object, with the live values of the fields that are left to others, such as an autoscaler."""
    known = identity(compared.wanted)
    found = copy.deepcopy(compared.wanted)
    for rule in ignored:
        named = rule.name in {"", known.name} and rule.namespace in {"", known.namespace}
        if named and (rule.group, rule.kind) == (known.group, known.kind):
            for pointer in rule.json_pointers:
                _copy_value(compared.live, found, pointer)
    return found


def _copy_value(source: Any, target: Any, pointer: str) -> None:
    """Copies a value, but only where both have the field."""
    keys = [key.replace("~1", "/").replace("~0", "~") for key in pointer.split("/")[1:]]
    with suppress(LookupError, TypeError, ValueError):
        for key in keys:
            place = target
            index = int(key) if isinstance(target, list) else key
            source, target = source[index], target[index]
        if keys:
            place[index] = source


def _version(live: Object | None) -> str:
    return str(live["metadata"]["resourceVersion"]) if live else ""


def _content(found: Object) -> Object:
    metadata = {key: value for key, value in found["metadata"].items() if key not in _BOOKKEEPING}
    return {**found, "metadata": metadata, "status": None}
