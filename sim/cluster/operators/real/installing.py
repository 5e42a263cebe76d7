"""Installs a real operator on sim's own cluster, and removes it."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass

from sim.clock import SystemClock
from sim.cluster.api import KubernetesApi
from sim.cluster.applying import Applier
from sim.cluster.inspection.health import HEALTHY, health_of
from sim.cluster.operators.kinds import CUSTOM_KINDS, DEFINITIONS, definition_name
from sim.cluster.operators.real import handover
from sim.cluster.operators.real.preparing import Prepared
from sim.cluster.operators.real.readiness import wait_for_deployments
from sim.cluster.operators.real.table import REAL_OPERATORS
from sim.cluster.resources import DEPLOYMENTS, Object, Resource, name_of, namespace_of
from sim.errors import Refused, SimError
from sim.support.waiting import wait_until

_DEADLINE_S = 120.0
_POLL_S = 0.25


def install(api: KubernetesApi, prepared: Prepared) -> None:
    """Returns once it is ready. Raises SimError, and the cluster then has its stand-in again."""
    _Installation(api, prepared).run()


@contextmanager
def installed(api: KubernetesApi, prepared: Prepared) -> Iterator[None]:
    """Afterwards the cluster has its stand-in again."""
    installation = _Installation(api, prepared)
    installation.run()
    try:
        yield
    finally:
        installation.undo()


def installed_operators(api: KubernetesApi) -> dict[str, bool]:
    """Maps the operators that sim has installed → whether it is ready.

    Each has its name as the field manager of its objects.
    """
    found: dict[str, bool] = {}
    for deployment in api.items(DEPLOYMENTS):
        managers = {field["manager"] for field in deployment["metadata"].get("managedFields", ())}
        if not handover.is_stand_in(deployment):
            for name in managers & REAL_OPERATORS.keys():
                found[name] = found.get(name, True) and health_of(deployment) == HEALTHY
    return found


@dataclass(frozen=True, slots=True)
class _Place:
    resource: Resource
    namespace: str
    name: str

    @property
    def path(self) -> str:
        return self.resource.path(self.namespace, self.name)


class _Installation:
    """Remembers what it has created or taken from a stand-in, and undoes only that."""

    def __init__(self, api: KubernetesApi, prepared: Prepared) -> None:
        self._api = api
        self._operator = prepared.operator
        self._objects = prepared.objects
        self._applier = Applier(api, self._operator.name)  # not "sim": that tells a stand-in's definition
        self._created: dict[_Place, None] = {}
        self._replaced: dict[_Place, Object] = {}

    def run(self) -> None:
        try:
            self._install()
        except BaseException:
            with suppress(SimError):  # the first error is the reason
                self.undo()
            raise

    def undo(self) -> None:
        # Webhooks go before their server, and custom resources while their controller can still release them.
        for kind in ("WebhookConfiguration", DEFINITIONS.kind, DEPLOYMENTS.kind):
            places = [place for place in self._created if place.resource.kind.endswith(kind)]
            for place in places:
                with_pods = {"propagationPolicy": "Foreground"} if place.resource == DEPLOYMENTS else None
                self._api.delete(place.resource, place.namespace, place.name, with_pods)
                del self._created[place]
            with suppress(SimError):  # a finalizer must not keep the stand-in away
                self._wait_until_deleted(places)
        for place in reversed(self._created):
            self._api.delete(place.resource, place.namespace, place.name)
        handover.delete_servers(self._api, self._kinds_taken())
        for place, earlier in reversed(self._replaced.items()):
            handover.overwrite(self._api, place.path, earlier, "sim")

    def _install(self) -> None:
        definitions = list[Object]()
        custom = list[Object]()
        others = list[Object]()
        for wanted in self._objects:
            is_custom = wanted["apiVersion"].partition("/")[0] in self._operator.groups
            (definitions if wanted["kind"] == DEFINITIONS.kind else custom if is_custom else others).append(wanted)
        for wanted in definitions:
            self._apply(wanted)
        if kinds := self._kinds_taken():
            handover.retire_stand_in(self._api, kinds)
        for wanted in others:
            self._apply(wanted)
        wait_for_deployments(self._api, [other for other in others if other["kind"] == DEPLOYMENTS.kind], SystemClock())
        self._wait(self._rejection, f"The webhooks of {self._operator.product} answer")
        for wanted in custom:
            if self._get(self._place_of(wanted)) is None:  # the user may have changed it
                self._apply(wanted)
        if kinds:
            handover.release_secrets(self._api, kinds)

    def _apply(self, wanted: Object) -> None:
        place = self._place_of(wanted)
        earlier = self._get(place)
        if earlier is not None and "deletionTimestamp" in earlier["metadata"]:
            self._wait_until_deleted([place])
            earlier = self._get(place)
        if earlier is None:
            self._created[place] = None
        elif handover.is_stand_in(earlier):
            self._replaced[place] = earlier
            handover.take_over(self._api, place.path, earlier, wanted, self._operator.name)
            return
        self._applier.apply(wanted)

    def _kinds_taken(self) -> list[Resource]:
        return [kind for kind in CUSTOM_KINDS if _Place(DEFINITIONS, "", definition_name(kind)) in self._replaced]

    def _place_of(self, wanted: Object) -> _Place:
        served = self._applier.served(wanted["apiVersion"], wanted["kind"])
        namespace = (namespace_of(wanted) or "default") if served.namespaced else ""
        return _Place(served.resource, namespace, name_of(wanted))

    def _get(self, place: _Place) -> Object | None:
        return self._api.get(place.resource, place.namespace, place.name)

    def _rejection(self) -> str | None:
        try:
            if self._operator.canary:
                self._applier.apply(self._operator.canary, dry_run=True)
        except Refused as error:
            return error.evidence
        return None

    def _wait_until_deleted(self, places: Sequence[_Place]) -> None:
        def terminating() -> str | None:
            left = (body for body in map(self._get, places) if body and "deletionTimestamp" in body["metadata"])
            return next((f"{body['kind']} {name_of(body)} is terminating" for body in left), None)

        self._wait(terminating, f"The earlier installation of {self._operator.product} is gone")

    def _wait(self, missing: Callable[[], str | None], what: str) -> None:
        wait_until(missing, what, SystemClock(), deadline_s=_DEADLINE_S, poll_s=_POLL_S, next_step="sim cluster status")
