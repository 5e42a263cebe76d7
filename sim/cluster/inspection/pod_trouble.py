"""Why a pod is not ready, and whether waiting for it is useless."""

from __future__ import annotations

from collections.abc import Mapping

from sim.cluster.api import KubernetesApi
from sim.cluster.inspection.pod_status import container_statuses
from sim.cluster.resources import EVENTS, Object, name_of, namespace_of

SHOWN_LOG_LINES = 15
_SHOWN_EVENTS = 6
_MOST_RESTARTS = 5
_HOPELESS = frozenset({"ErrImagePull", "ImagePullBackOff", "InvalidImageName"})
_TIMED_OUT = "timeout"
"""In the message of a pull that the kubelet will try again."""


def is_hopeless(pod: Object, earlier_restarts: int = 0) -> bool:
    return any(
        (_waiting(status).get("reason") in _HOPELESS and _TIMED_OUT not in _waiting(status).get("message", ""))
        or (status["restartCount"] - earlier_restarts >= _MOST_RESTARTS and not status["ready"])
        for status in container_statuses(pod).values()
    )


def state_of(pod: Object) -> str:
    reasons = [reason for status in container_statuses(pod).values() if (reason := _waiting(status).get("reason"))]
    return f"pod {namespace_of(pod)}/{name_of(pod)}: {reasons[0] if reasons else pod['status'].get('phase')}"


def last_events(api: KubernetesApi, namespace: str, prefix: str) -> list[str]:
    """Returns the last Events of the objects whose names begin so."""
    found = [
        event for event in api.items(EVENTS, namespace) if event["involvedObject"].get("name", "").startswith(prefix)
    ]
    found.sort(key=lambda event: event.get("lastTimestamp") or event.get("eventTime") or "")
    return [f"  {event.get('type')} {event.get('reason')}: {event.get('message')}" for event in found[-_SHOWN_EVENTS:]]


def _waiting(container: Object) -> Mapping[str, str]:
    found: Mapping[str, str] = container.get("state", {}).get("waiting", {})
    return found
