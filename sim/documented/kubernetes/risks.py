"""What applying the platform again would cost: a server without a volume loses its data with its pod."""

from __future__ import annotations

from collections.abc import Sequence

from sim.cluster.applying import Applier
from sim.cluster.resources import Object, name_of, namespace_of
from sim.documented.kubernetes.stack import ClusterStack
from sim.errors import Refused, SimError
from sim.stacks.saved import freshness
from sim.topology.plan.model import ServerSpec

_WORKLOADS = frozenset({"Deployment", "StatefulSet", "RabbitmqCluster"})


def data_at_risk(stack: ClusterStack, objects: Sequence[Object]) -> list[str]:
    """Names each server that has got data since its start, and whose pod these objects would replace."""
    applier = Applier(stack.cluster.api, "sim")
    risks = []
    for part in stack.data_parts(freshness.load(stack.id)):
        workload = _workload_of(part.server, objects)
        if part.server.persistent or workload is None or not _replaces_pods(stack, applier, workload):
            continue
        try:
            has_data = part.has_changed()
        except SimError:  # it may have some
            has_data = True
        if has_data:
            risks.append(f"{part.server.app} keeps its data on an emptyDir volume, and its pod would be replaced")
    return risks


def _workload_of(server: ServerSpec, objects: Sequence[Object]) -> Object | None:
    for found in objects:
        if found["kind"] in _WORKLOADS and (namespace_of(found), name_of(found)) == (server.namespace, server.app):
            return found
    return None


def _replaces_pods(stack: ClusterStack, applier: Applier, wanted: Object) -> bool:
    """The API server says what the object would become."""
    resource = applier.served(wanted["apiVersion"], wanted["kind"]).resource
    present = stack.cluster.api.get(resource, namespace_of(wanted), name_of(wanted))
    if present is None:
        return False
    try:
        applied = applier.apply(wanted, dry_run=True)
    except Refused:  # it will be rejected again, and reported then
        return False
    return bool(present["spec"].get("template", present["spec"]) != applied["spec"].get("template", applied["spec"]))
