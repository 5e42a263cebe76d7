"""Gives a supplied server on a kept cluster what has been added to its setup: init scripts run only on empty data."""

from __future__ import annotations

from sim.cluster import streams
from sim.errors import SimError
from sim.manifests.discover.model import Workload
from sim.support.redaction import GATE
from sim.verify.cluster.deployed import Deployed

_SHOWN_OUTPUT = 200


def renew(platform: Deployed, server: Workload) -> None:
    """It only adds, and deletes no data. A failure is noted: the clients then show what they lack."""
    script = platform.supplies.renewals.get(server.id)
    pods = platform.view.ready_pods(server)
    if not script or not pods:
        return
    try:
        code, output = streams.execute(platform.cluster.api, pods[0], server.containers[0].name, ("sh", "-ec", script))
    except SimError as error:
        code, output = 1, error.what
    if code:
        why = " ".join(GATE.redact(output).split())[-_SHOWN_OUTPUT:]
        platform.note(f"{server.name} may lack accounts or tables that were added since its first start: {why}")
