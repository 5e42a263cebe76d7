"""The read-only part of the Kubernetes API that kube-state-metrics needs: ``/version``, list and watch.

Source: Kubernetes documentation, API Concepts, Efficient detection of changes.
"""

from __future__ import annotations

import threading
import time
from collections.abc import Callable, Iterable, Iterator, Mapping
from http import HTTPStatus
from typing import Any

from sim.services.alert_sink.kubernetes_objects import RESOURCES, KubernetesObject, kubernetes_objects
from sim.services.alert_sink.pod_state import ContainerState

_VERSION = {"major": "1", "minor": "34", "gitVersion": "v1.34.0-sim"}
PATHS = frozenset({"/version", *RESOURCES})
_REFRESH_S = 0.5
_KEPT_VERSIONS = 32
_LONGEST_WATCH_S = 600
_Snapshot = Mapping[str, KubernetesObject]
"""Objects by ``uid``."""


class KubernetesApi:
    """Reads the containers only while somebody asks, and at most once in ``refresh_s``."""

    def __init__(self, read: Callable[[], Iterable[ContainerState]], refresh_s: float = _REFRESH_S) -> None:
        self._read = read
        self._refresh_s = refresh_s
        self._lock = threading.Lock()
        self._due_s = 0.0
        # Taken from the clock, so that a version from before a restart of this process is unknown.
        self._version = time.time_ns()
        self._snapshots: dict[str, _Snapshot] = {str(self._version): {}}

    def get(self, path: str, query: Mapping[str, str]) -> tuple[HTTPStatus, Mapping[str, Any] | Iterator[Any]]:
        """The status and a JSON document, or the events of a watch. ``path`` is one of ``PATHS``."""
        if path == "/version":
            return HTTPStatus.OK, _VERSION
        api_version, kind = RESOURCES[path]
        if query.get("watch") not in {"true", "1"}:
            version, snapshot = self._current()
            items = [_versioned(one, version) for one in snapshot.values() if one["kind"] == kind]
            metadata = {"resourceVersion": version}
            return HTTPStatus.OK, {
                "apiVersion": api_version,
                "kind": f"{kind}List",
                "metadata": metadata,
                "items": items,
            }
        if "sendInitialEvents" in query:  # clients then fall back to a list
            return _failure(HTTPStatus.UNPROCESSABLE_ENTITY, "Invalid", "sendInitialEvents is not supported")
        known = self._snapshots.get(query.get("resourceVersion", ""))
        if known is None:
            return _failure(HTTPStatus.GONE, "Expired", "unknown resource version: list again")
        timeout = query.get("timeoutSeconds", "")
        timeout_s = min(float(timeout), _LONGEST_WATCH_S) if timeout.isdecimal() else _LONGEST_WATCH_S
        return HTTPStatus.OK, self._events(kind, known, timeout_s)

    def _events(self, kind: str, known: _Snapshot, timeout_s: float) -> Iterator[Mapping[str, Any]]:
        ends_s = time.monotonic() + timeout_s
        while True:
            version, snapshot = self._current()
            for change, one in _changes(known, snapshot):
                if one["kind"] == kind:
                    yield {"type": change, "object": _versioned(one, version)}
            if time.monotonic() >= ends_s:
                return
            known = snapshot
            time.sleep(self._refresh_s)

    def _current(self) -> tuple[str, _Snapshot]:
        with self._lock:
            if time.monotonic() >= self._due_s:
                snapshot = {one["metadata"]["uid"]: one for one in kubernetes_objects(self._read())}
                self._due_s = time.monotonic() + self._refresh_s
                if snapshot != self._snapshots[str(self._version)]:
                    self._version += 1
                    self._snapshots[str(self._version)] = snapshot
                    self._snapshots.pop(str(self._version - _KEPT_VERSIONS), None)
            return str(self._version), self._snapshots[str(self._version)]


def _changes(before: _Snapshot, after: _Snapshot) -> Iterator[tuple[str, KubernetesObject]]:
    """Deletions first: a replaced pod has the name of its predecessor."""
    yield from (("DELETED", one) for uid, one in before.items() if uid not in after)
    yield from (("MODIFIED" if uid in before else "ADDED", one) for uid, one in after.items() if one != before.get(uid))


def _versioned(one: KubernetesObject, version: str) -> KubernetesObject:
    return {**one, "metadata": {**one["metadata"], "resourceVersion": version}}


def _failure(status: HTTPStatus, reason: str, message: str) -> tuple[HTTPStatus, Mapping[str, Any]]:
    document = {"apiVersion": "v1", "kind": "Status", "status": "Failure", "reason": reason, "message": message}
    return status, {**document, "code": status.value}
