"""Keeps the API server's objects in memory and up to date, with watches, as an informer does."""

from __future__ import annotations

import logging
import threading
from collections.abc import Callable, Collection

from sim.cluster.api import KubernetesApi
from sim.cluster.resources import Object, Resource, name_of, namespace_of
from sim.errors import SimError

_RETRY_S = 1.0
_log = logging.getLogger(__name__)


class Store:
    """The objects of one kind in the watched namespaces. They are shared: readers never change them."""

    def __init__(self, resource: Resource, namespaces: Collection[str] = ("",)) -> None:
        self.resource = resource
        self._unlisted = set(namespaces)
        self._writing = threading.Lock()
        self.synced = threading.Event()
        """Set once the first list has arrived."""
        self._objects: dict[tuple[str, str], Object] = {}
        self._listeners: list[Callable[[], None]] = []
        self._followers: list[Callable[[str, Object], None]] = []

    def objects(self) -> list[Object]:
        return list(self._objects.values())

    def get(self, namespace: str, name: str) -> Object | None:
        return self._objects.get((namespace, name))

    def on_change(self, listener: Callable[[], None]) -> None:
        """Adds a listener. ``listener`` is called on the watch's thread, so it must return at once."""
        self._listeners.append(listener)

    def on_update(self, follower: Callable[[str, Object], None]) -> None:
        """Likewise, with each change that a watch reports and its object."""
        self._followers.append(follower)

    def replace(self, objects: list[Object], namespace: str = "") -> None:
        with self._writing:
            others = {key: found for key, found in self._objects.items() if namespace not in {"", key[0]}}
            self._objects = others | {_key(found): found for found in objects}
            self._unlisted.discard(namespace)
            if not self._unlisted:
                self.synced.set()
        self._notify()

    def update(self, change: str, found: Object) -> None:
        with self._writing:
            if change == "DELETED":
                self._objects.pop(_key(found), None)
            else:
                self._objects[_key(found)] = found
        self._notify()
        for follower in self._followers:
            follower(change, found)

    def _notify(self) -> None:
        for listener in self._listeners:
            listener()


class Cache:
    """Starts a kind's watch when its store is first asked for. The watches end with ``stopping``.

    With ``namespaces`` it sees only those, and needs no permission beyond them.
    """

    def __init__(self, api: KubernetesApi, stopping: threading.Event, namespaces: Collection[str] = ("",)) -> None:
        self._namespaces = namespaces
        self._api = api
        self._stopping = stopping
        self._lock = threading.Lock()
        self._stores: dict[Resource, Store] = {}

    def store(self, resource: Resource) -> Store:
        with self._lock:
            if resource not in self._stores:
                store = self._stores[resource] = Store(resource, self._namespaces)
                for namespace in self._namespaces:
                    threading.Thread(
                        target=self._follow, args=(store, namespace), name=resource.plural, daemon=True
                    ).start()
            return self._stores[resource]

    def _follow(self, store: Store, namespace: str) -> None:
        while not self._stopping.is_set():
            try:
                objects, version = self._api.listing(store.resource, namespace)
                store.replace(objects, namespace)
                for change, found in self._api.watch(store.resource, version, namespace):
                    if change == "ERROR":  # the version is too old to continue from
                        self._stopping.wait(_RETRY_S)
                        break
                    store.update(change, found)
            except SimError as error:
                # The cluster may be gone, or the storage of a new kind still starting.
                if not self._stopping.is_set() and "(re)initializing" not in error.evidence:
                    _log.warning("watching %s: %s %s", store.resource.plural, error.what, error.evidence)
                self._stopping.wait(_RETRY_S)


def _key(found: Object) -> tuple[str, str]:
    return namespace_of(found), name_of(found)
