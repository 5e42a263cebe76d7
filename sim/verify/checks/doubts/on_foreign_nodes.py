"""The doubts of ``--deploy``, whose cluster the manifests are not meant for. Each is empty if there is none."""

from __future__ import annotations

import re

from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Workload
from sim.manifests.discover.permissions import has_role
from sim.servers.stores import OPERANDS
from sim.verify.checks.doubts.failure import NOT_PULLED, OF_THE_PROGRAM


def doubt_about_api_server(inventory: Inventory, workload: Workload, reason: str) -> str:
    """Says why a program that does not come up may only miss the API server."""
    if reason in OF_THE_PROGRAM and (has_role(inventory, workload) or workload.id.kind in OPERANDS):
        return "it has permissions on the API server, which the egress block keeps it from reaching"
    return ""


def doubt_about_scheduling(workload: Workload, reason: str, message: str) -> str:
    if reason in NOT_PULLED:
        return "this cluster may lack the image or its pull secret: load it, or name another with --image"
    if reason == "Unschedulable" and re.search("Insufficient|Too many pods|unbound", message):
        return "this cluster may lack the capacity or the volumes for it"
    if reason == "Unschedulable" and "taint" in message and workload.spec.get("tolerations"):
        return "sim has dropped its tolerations, without which it may fit on no node"
    return ""
