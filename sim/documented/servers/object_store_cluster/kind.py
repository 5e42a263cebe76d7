"""The nodes of the distributed object store: its row in the table of kinds."""

from __future__ import annotations

from sim.documented.servers.kind import MIB, Kind
from sim.documented.servers.object_store_cluster.variables import variables

OBJECT_STORE_CLUSTER = Kind(
    name="object-store-cluster",
    package=__package__,
    probed_like="object-store",
    image="object-store-cluster",
    memory_bytes=120 * MIB,
    cluster_variables=variables,
    on_request=True,
    adds_policies=True,
    optional_image=True,
    cluster_name="the store cluster",
    workload="StatefulSet",
)
