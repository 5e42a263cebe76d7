"""Warning Events of the network, which ``kubectl describe`` shows."""

from __future__ import annotations

import logging
from datetime import UTC, datetime

from sim.errors import Refused, Unreachable
from sim.kubernetes.api import KubernetesApi
from sim.kubernetes.resources import EVENTS, Object, name_of, namespace_of

_log = logging.getLogger(__name__)


def warn(api: KubernetesApi, about: Object, reason: str, message: str) -> None:
    """Also logged, since an Event can be lost."""
    names = {"namespace": namespace_of(about), "name": name_of(about)}
    _log.warning("%s %s/%s: %s", about["kind"], names["namespace"], names["name"], message)
    now = datetime.now(UTC).strftime("%Y-%m-%dT%H:%M:%SZ")
    event = {
        "metadata": {"namespace": names["namespace"], "generateName": f"{names['name']}-"},
        "involvedObject": {**names, "kind": about["kind"], "uid": about["metadata"]["uid"]},
        "source": {"component": "sim-network"},
        "type": "Warning",
        "reason": reason,
        "message": message,
        "firstTimestamp": now,
        "lastTimestamp": now,
    }
    try:
        api.create(EVENTS, event)
    except (Refused, Unreachable) as error:
        _log.warning("recording an Event: %s %s", error.what, error.evidence)
