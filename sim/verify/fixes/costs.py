"""What deploying a change costs, whichever rule it comes from. Pure."""

from __future__ import annotations

import json
import shlex
from dataclasses import replace

from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Server, Workload
from sim.manifests.discover.scaling import is_declared_cache
from sim.support.object_id import ObjectId
from sim.verify.fixes.change import Change, Edit, Verb, value_at

_STRATEGY = ("spec", "strategy")
_TO_RECREATE = json.dumps({"spec": {"strategy": {"type": "Recreate", "rollingUpdate": None}}}, separators=(",", ":"))


def with_deployment_costs(change: Change, inventory: Inventory) -> Change:
    """The change, with the data that its restarts lose and the step that server-side apply needs."""
    for server in restarted_servers(change, inventory):
        if not change.loses_data and loses_data_with_pod(server):
            change = _with_data_loss(change, server)
    for edit in change.edits:
        if _sets_recreate(edit) and _has_defaulted_rolling_update(edit.object_id, inventory):
            change = _with_one_time_patch(change, edit.object_id)
    return change


def restarted_workloads(change: Change, inventory: Inventory) -> list[Workload]:
    """The workloads whose pods the change replaces, or which read one of its ConfigMaps when they start."""
    return [workload for workload in inventory.workloads if any(_changes_pods(edit, workload) for edit in change.edits)]


def restarted_servers(change: Change, inventory: Inventory) -> list[Server]:
    restarted = {workload.id for workload in restarted_workloads(change, inventory)}
    return [server for server in inventory.servers if server.workload.id in restarted]


def loses_data_with_pod(server: Server) -> bool:
    return server.has_no_persistent_volume or server.durability.lost_with_pod is not None


def _changes_pods(edit: Edit, workload: Workload) -> bool:
    if edit.object_id == workload.id:
        return edit.verb is not Verb.ADD_OBJECT and edit.path[: len(workload.path)] == workload.path
    files = (file for container in workload.containers for file in container.files.values())
    return any(file.source == edit.object_id for file in files)


def _with_data_loss(change: Change, server: Server) -> Change:
    title = server.store.title
    if is_declared_cache(server):
        return replace(change, cost=f"{change.cost} The cache starts empty.".strip(), loses_data=True)
    cost = f"{title} loses the data in each pod that restarts: dump it before you deploy, and restore it afterwards."
    risk = f"it restarts {title}, whose data does not outlive its pod"
    return replace(change, cost=f"{change.cost} {cost}".strip(), risk=change.risk or risk, loses_data=True)


def _sets_recreate(edit: Edit) -> bool:
    if edit.path == _STRATEGY:
        return bool(value_at(edit.value, ("type",)) == "Recreate")
    return edit.path == (*_STRATEGY, "type") and edit.value == "Recreate"


def _has_defaulted_rolling_update(deployment: ObjectId, inventory: Inventory) -> bool:
    """Whether the API server has filled in a part of ``rollingUpdate``. Server-side apply does not remove that."""
    written = value_at(inventory.objects[deployment], (*_STRATEGY, "rollingUpdate")) or {}
    return not {"maxSurge", "maxUnavailable"} <= written.keys()


def _with_one_time_patch(change: Change, deployment: ObjectId) -> Change:
    namespace = ["-n", deployment.namespace] if deployment.namespace else []
    command = shlex.join(["kubectl", "patch", "deployment", deployment.name, *namespace, "-p", _TO_RECREATE])
    cost = f"With server-side apply, as in Flux, run `{command}` once before you deploy."
    return replace(change, cost=f"{change.cost} {cost}".strip(), needs_manual_step=True)
