"""The nodes of the distributed object store: what planning needs to know."""

from __future__ import annotations

from sim.documented.servers.kind import MIB, Kind
from sim.documented.servers.object_store_cluster.plan import plan_object_store_cluster
from sim.documented.servers.object_store_cluster.policies import store_cluster_policies
from sim.documented.servers.object_store_cluster.variables import variables

OBJECT_STORE_CLUSTER = Kind(
    name="object-store-cluster",
    package=__package__,
    plan=plan_object_store_cluster,
    image="object-store-cluster",
    memory_bytes=120 * MIB,
    cluster_variables=variables,
    on_request=True,
    policies=store_cluster_policies,
    optional_image=True,
    cluster_name="the store cluster",
    workload="StatefulSet",
)
