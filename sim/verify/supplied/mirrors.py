"""Does the work of the controllers that copy Secrets and ConfigMaps, which sim's cluster lacks."""

from __future__ import annotations

from sim.manifests.audit.absent import AbsentObject
from sim.manifests.audit.pod_references import required_by
from sim.manifests.discover.containers import content_of
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.mirrored import mirror_sources
from sim.manifests.read.manifest_set import in_cluster
from sim.manifests.read.objects import Objects
from sim.manifests.read.values import mapping
from sim.support.object_id import ObjectId


def mirrors_in(inventory: Inventory) -> tuple[Objects, list[AbsentObject]]:
    """Returns the copies that pods read, and those of them whose content is not known."""
    read = {
        ObjectId(workload.namespace, reference.kind, reference.name)
        for workload in inventory.workloads
        for reference in required_by(workload)
    }
    copies: Objects = {}
    unknown = []
    for copy, source in mirror_sources(inventory.objects).items():
        if in_cluster(copy) not in read:
            continue
        if source and content_of(source.kind, original := inventory.objects[source]):
            metadata = {**mapping(original.get("metadata")), "name": copy.name, "namespace": copy.created_in}
            copies[copy] = {**original, "metadata": metadata}
        else:
            unknown.append(AbsentObject(copy, (), None))
    return copies, unknown
