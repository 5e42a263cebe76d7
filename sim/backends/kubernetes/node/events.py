"""Records Events for ``kubectl describe``, in the background, and counts the ones that repeat."""

from __future__ import annotations

import logging
import queue
import threading
import time

from sim.backends.kubernetes.api import KubernetesApi
from sim.backends.kubernetes.node.pod_spec import timestamp, uid_of
from sim.backends.kubernetes.resources import EVENTS, Object, name_of, namespace_of
from sim.errors import SimError

_REMEMBERED = 4096
_REPEAT_AFTER_S = 10.0
_LONGEST_MESSAGE = 1000
_LONGEST_PREFIX = 230
_log = logging.getLogger(__name__)


class Events:
    def __init__(self, api: KubernetesApi, component: str = "kubelet-stand-in") -> None:
        self._api = api
        self._component = component
        self._queue: queue.SimpleQueue[tuple[Object, str, str, str, float]] = queue.SimpleQueue()
        self._seen: dict[tuple[str, str, str], tuple[Object, float]] = {}

    def start(self) -> None:
        threading.Thread(target=self._send_all, name="events", daemon=True).start()

    def note(self, about: Object, reason: str, message: str) -> None:
        self._queue.put((about, "Normal", reason, message.strip()[:_LONGEST_MESSAGE], time.time()))

    def warn(self, about: Object, reason: str, message: str) -> None:
        self._queue.put((about, "Warning", reason, message.strip()[:_LONGEST_MESSAGE], time.time()))

    def _send_all(self) -> None:
        while True:
            try:
                self._send(*self._queue.get())
            except SimError as error:  # as in a namespace that is being deleted
                _log.debug("event: %s %s", error.what, error.evidence)

    def _send(self, about: Object, kind: str, reason: str, message: str, at_s: float) -> None:
        key = (uid_of(about), reason, message)
        event, sent_s = self._seen.pop(
            key, (_new_event(about, kind, reason, message, at_s, component=self._component), 0.0)
        )
        event |= {"count": event["count"] + 1, "lastTimestamp": timestamp(at_s)}
        is_due = at_s - sent_s >= _REPEAT_AFTER_S
        self._seen[key] = (event, at_s if is_due else sent_s)
        if len(self._seen) > _REMEMBERED:
            del self._seen[next(iter(self._seen))]
        if is_due:
            (self._api.apply if sent_s else self._api.create)(EVENTS, event)


def _new_event(about: Object, kind: str, reason: str, message: str, at_s: float, *, component: str) -> Object:
    name, namespace = name_of(about), namespace_of(about)
    return {
        "metadata": {"name": f"{name[:_LONGEST_PREFIX].rstrip('.-')}.{time.time_ns():x}", "namespace": namespace},
        "involvedObject": {
            "apiVersion": about.get("apiVersion", "v1"),
            "kind": about.get("kind", "Pod"),
            "namespace": namespace,
            "name": name,
            "uid": uid_of(about),
        },
        "source": {"component": component, "host": about["spec"].get("nodeName", "")},
        "type": kind,
        "reason": reason,
        "message": message,
        "firstTimestamp": timestamp(at_s),
        "count": 0,
    }
