"""Records the agent's Events for ``kubectl describe``."""

from __future__ import annotations

import hashlib
from contextlib import suppress
from datetime import UTC, datetime

from sim.cluster.api import KubernetesApi
from sim.cluster.resources import EVENTS, Object, name_of, namespace_of, uid_of
from sim.errors import SimError

_LONGEST_MESSAGE = 1000
_LONGEST_PREFIX = 230


class Events:
    def __init__(self, api: KubernetesApi) -> None:
        self._api = api

    def record(self, about: Object, kind: str, reason: str, message: str) -> None:
        """Creates an Event. ``kind`` is Normal or Warning. The same words about the same object are one Event."""
        key = hashlib.sha256(f"{uid_of(about)} {reason} {message}".encode()).hexdigest()[:16]
        name = name_of(about)
        namespace = namespace_of(about)
        now = f"{datetime.now(UTC):%FT%TZ}"
        involved = {"apiVersion": about["apiVersion"], "kind": about["kind"], "uid": uid_of(about)}
        event = {
            "metadata": {"name": f"{name[:_LONGEST_PREFIX].rstrip('.-')}.{key}", "namespace": namespace},
            "involvedObject": involved | {"namespace": namespace, "name": name},
            "source": {"component": "sim"},
            "type": kind,
            "reason": reason,
            "message": message.strip()[:_LONGEST_MESSAGE],
            "firstTimestamp": now,
            "lastTimestamp": now,
        }
        with suppress(SimError):  # it is there already, or its namespace is being deleted
            self._api.create(EVENTS, event)
