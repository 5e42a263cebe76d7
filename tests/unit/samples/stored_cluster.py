"""A user's cluster for the tests of sim's guards: an API server that stores objects, and whose pods start at once."""

from __future__ import annotations

import itertools
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from sim.cluster.api import REVIEWS, KubernetesApi
from sim.cluster.ephemeral import removal
from sim.cluster.probing import relay
from sim.cluster.resources import (
    DEPLOYMENTS,
    LEASES,
    NAMESPACES,
    PODS,
    SERVICES,
    Object,
    Resource,
    name_of,
    namespace_of,
    uid_of,
)
from sim.cluster.shared import guarding, lease
from sim.cluster.shared.requests import ResourcePath
from sim.verify.deployment import egress_block as fencing
from tests.unit.samples.api_server_stub import ApiServer, Reply, Request, api_server

CREATED_AT = "2026-06-01T00:00:00Z"
_NOT_FOUND: Reply = (404, {"message": "not found"})
_CONFLICT: Reply = (409, {"message": "conflict"})


class StoredCluster:
    """``objects`` are by their paths. ``intercept`` sees each request first, and may answer it.

    ``denied``: the resources that the account may not use. With ``guard_watches``, a guard's pod reaches its Lease.
    ``pod_status`` is that of each pod that is created without a controller.
    """

    def __init__(self, server: ApiServer) -> None:
        self.objects: dict[str, Object] = {}
        self.intercept: Callable[[Request], Reply | None] = lambda _: None
        self.denied: set[str] = set()
        self.guard_watches = True
        self.pod_status: Object = {"phase": "Succeeded"}
        self.api: KubernetesApi = server.api()
        self._server, server.answer = server, self._answer
        self._uids = itertools.count(1)
        self._lock = threading.RLock()

    def add(self, resource: Resource, namespace: str, name: str, metadata: Object | None = None, **fields) -> Object:
        """Stores an object as somebody else would have created it."""
        identity = {"name": name, "uid": f"uid-{next(self._uids)}", "creationTimestamp": CREATED_AT}
        if namespace:
            identity["namespace"] = namespace
        stored = {"apiVersion": resource.api_version, "kind": resource.kind, **fields}
        stored["metadata"] = identity | (metadata or {})
        self.objects[resource.path(namespace, name)] = stored
        return stored

    def names(self, resource: Resource, namespace: str = "") -> list[str]:
        return sorted(map(name_of, self._listed(resource.path(namespace))))

    def writes(self) -> list[Request]:
        """The requests that could have changed something, in their order."""
        return [sent for sent in self._server.requests if sent.method != "GET" and sent.path != REVIEWS.path()]

    def reject(self, method: str, path: str, status: int) -> None:
        """Rejects the requests with that method whose path ends with ``path``."""

        def rejection(request: Request) -> Reply | None:
            is_meant = request.method == method and request.path.endswith(path)
            return (status, {"message": "rejected by the test"}) if is_meant else None

        self.intercept = rejection

    def _answer(self, request: Request) -> Reply:
        with self._lock:
            if reply := self.intercept(request):
                return reply
            if request.path == REVIEWS.path():
                asked = request.body["spec"]["resourceAttributes"]
                return 200, {"status": {"allowed": asked["resource"] not in self.denied}}
            handlers = {"GET": self._get, "POST": self._post, "PATCH": self._patch, "DELETE": self._delete}
            return handlers[request.method](request)

    def _listed(self, collection: str) -> list[Object]:
        return [found for path, found in self.objects.items() if path.rpartition("/")[0] == collection]

    def _get(self, request: Request) -> Reply:
        if ResourcePath.of(request.path).name:
            return (200, self.objects[request.path]) if request.path in self.objects else _NOT_FOUND
        items = self._listed(request.path)
        if selector := request.parameters.get("labelSelector"):
            label, _, value = selector.partition("=")
            items = [found for found in items if found["metadata"].get("labels", {}).get(label) == value]
        return 200, {"metadata": {}, "items": items}

    def _post(self, request: Request) -> Reply:
        new = request.body
        resource = Resource(new["apiVersion"], ResourcePath.of(request.path).plural, new["kind"])
        if resource.path(namespace_of(new), name_of(new)) in self.objects:
            return _CONFLICT
        stored = self.add(resource, namespace_of(new), name_of(new), **new)
        if resource == DEPLOYMENTS:
            self._start_pod_of(stored)
        elif resource == PODS:
            stored["status"] = self.pod_status
        elif resource == SERVICES:
            stored["spec"]["clusterIP"] = "192.0.2.10"
        elif resource.kind == "ResourceQuota":
            stored["status"] = {"hard": stored["spec"]["hard"]}
        return 201, stored

    def _start_pod_of(self, deployment: Object) -> None:
        namespace, name = namespace_of(deployment), name_of(deployment)
        metadata = deployment["spec"]["template"]["metadata"] | {"ownerReferences": [{"uid": uid_of(deployment)}]}
        self.add(PODS, namespace, name, metadata, status={"conditions": [{"type": "Ready", "status": "True"}]})
        if name == f"sim-{guarding.GUARD}" and self.guard_watches:
            self.objects[LEASES.path(namespace, lease.NAME)]["metadata"]["annotations"][lease.WATCHED] = "true"

    def _patch(self, request: Request) -> Reply:
        """Only a JSON patch that tests and sets fields of mappings."""
        if request.path not in self.objects:
            return _NOT_FOUND
        for step in request.body:
            *parents, key = (part.replace("~1", "/") for part in step["path"].split("/")[1:])
            holder = self.objects[request.path]
            for parent in parents:
                holder = holder[parent]
            if step["op"] != "test":
                holder[key] = step["value"]
            elif holder.get(key) != step["value"]:
                return 422, {"message": f"testing value {step['path']} failed"}
        return 200, self.objects[request.path]

    def _delete(self, request: Request) -> Reply:
        if not ResourcePath.of(request.path).name:
            for found in self._listed(request.path):
                self._collect(f"{request.path}/{name_of(found)}")
            return 200, {}
        if request.path not in self.objects:
            return _NOT_FOUND
        uid = uid_of(self.objects[request.path])
        if (request.body or {}).get("preconditions", {}).get("uid", uid) != uid:
            return _CONFLICT
        self._collect(request.path)
        return 200, {}

    def _collect(self, path: str) -> None:
        """Deletes an object with all that it owns, and a namespace with all that is in it."""
        gone = self.objects.pop(path)
        for other_path, other in list(self.objects.items()):
            is_owned = any(owner["uid"] == uid_of(gone) for owner in other["metadata"].get("ownerReferences", ()))
            is_inside = gone["kind"] == NAMESPACES.kind and namespace_of(other) == name_of(gone)
            if (is_owned or is_inside) and other_path in self.objects:
                self._collect(other_path)


class _HastyClock:
    """A minute passes in each sleep, so a wait reaches its deadline after a few polls and no real time."""

    def __init__(self) -> None:
        self._now_s = 0.0

    def now_s(self) -> float:
        return self._now_s

    def sleep_s(self, _seconds: float) -> None:
        self._now_s += 60.0


@contextmanager
def stored_cluster(folder: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[StoredCluster]:
    """It is the context ``staging``."""
    for module in (fencing, guarding, lease, relay, removal):
        monkeypatch.setattr(module, "SystemClock", _HastyClock)
    with api_server(folder, monkeypatch) as server:
        yield StoredCluster(server)
