"""The distributed object store that section 7 plans: MinIO nodes with one drive each, in one erasure set."""

from __future__ import annotations

from typing import Final

from sim.documented.servers.object_store.plan import credential_facts, minio_environment
from sim.documented.topology.plan.draft import PlanDraft, open_port_check
from sim.servers.object_store.store import DATA_PATH
from sim.topology.model import ObjectStore
from sim.topology.plan.model import PortSpec, ServerSpec
from sim.topology.plan.pod_labels import OBJECT_STORE, own_labels
from sim.topology.software import software_of

KIND: Final = "object-store-cluster"
NO_PARITY: Final = "REDUCED_REDUNDANCY"
"""The storage class whose objects have no parity shard in this cluster. The drills' controls use it."""

_FEWEST_NODES, _MOST_NODES = 4, 16
"""Fewer nodes cannot lose two; more are split into several erasure sets."""
_MOST_PARITY = 4


def cluster_name(store: ObjectStore) -> str:
    return f"{store.name}-cluster"


def node_names(store: ObjectStore) -> tuple[str, ...]:
    """Empty unless the topology plans a MinIO cluster of one erasure set."""
    if not _FEWEST_NODES <= store.planned_replicas <= _MOST_NODES or software_of(KIND, store.image) == "seaweedfs":
        return ()
    return tuple(f"{cluster_name(store)}-{number}" for number in range(store.planned_replicas))


def parity_of(store: ObjectStore) -> int:
    """How many of an object's shards are parity, and so how many may be lost. This is MinIO's default."""
    return min(store.planned_replicas // 2, _MOST_PARITY)


def plan_object_store_cluster(draft: PlanDraft) -> tuple[ServerSpec, ...]:
    """None for a topology that plans no such cluster."""
    store = draft.topology.object_store
    app = cluster_name(store)
    used = "in place of" if KIND in draft.environment.clusters else "beside"
    draft.add_deviation(
        app,
        f"it runs {used} {store.name}, the services' documented store",
        "a distributed store is planned in the document, not described",
        store.section,
    )
    draft.add_deviation(
        app,
        "a node's drive is a folder in its container",
        "a new container is a node with an empty drive",
        store.section,
    )
    return tuple(_node(draft, app, name) for name in node_names(store))


def _node(draft: PlanDraft, app: str, name: str) -> ServerSpec:
    store = draft.topology.object_store
    requests, limits = draft.limits(store.resources)
    headless = draft.names(f"{app}-nodes", store.namespace)[-1]
    drives = f"http://{app}-{{0...{store.planned_replicas - 1}}}.{headless}:{store.api_port}{DATA_PATH}"
    return ServerSpec(
        name=name,
        kind=KIND,
        namespace=store.namespace,
        app=app,
        hostname=name,
        # Only a stack that runs the cluster spends addresses on it.
        address=draft.address_of(name) if draft.requested(name) else "",
        aliases=(f"{name}.{headless}", *draft.names(app, store.namespace)),
        image=draft.images[KIND],
        command=("minio", "server", drives, "--address", f":{store.api_port}"),
        environment={
            **minio_environment(),
            "MINIO_BROWSER": "off",
            "MINIO_UPDATE": "off",
            "MINIO_STORAGE_CLASS_STANDARD": f"EC:{parity_of(store)}",
            "MINIO_STORAGE_CLASS_RRS": "EC:0",
            # Otherwise MinIO adds parity to an object that is written while a drive is offline.
            "MINIO_STORAGE_CLASS_OPTIMIZE": "capacity",
            # A distributed MinIO refuses a drive on the root file system, unless it tells that one by its size.
            "MINIO_ROOTDRIVE_THRESHOLD_SIZE": "1MiB",
        },
        files=(),
        ports=(PortSpec("s3", store.api_port),),
        requests=requests,
        limits=limits,
        section=store.section,
        data_path=DATA_PATH,
        healthcheck=open_port_check(store.api_port),
        start_cost_cpu_s=0.8,
        labels=own_labels(app, OBJECT_STORE),
        facts={
            **credential_facts(draft.topology),
            "parity": str(parity_of(store)),
            "nodes": ",".join(node_names(store)),
            "buckets": " ".join(bucket.name for bucket in store.buckets),
        },
    )


PLANNERS = {"object-store-cluster": plan_object_store_cluster}
