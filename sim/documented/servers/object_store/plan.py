"""The object store (section 7): MinIO if its image is available, else another S3 server, reported by name."""

from __future__ import annotations

import json
from collections.abc import Mapping, Sequence
from typing import Any

from sim.documented.servers.object_store.differences import declare_differences
from sim.documented.topology.plan.access import bucket_users
from sim.documented.topology.plan.draft import PlanDraft, open_port_check, pod_name, secret_name
from sim.servers.object_store.policies import own_bucket
from sim.servers.object_store.store import DATA_PATH
from sim.topology.model import Topology
from sim.topology.plan.model import FileSpec, Limits, PortSpec, ServerSpec
from sim.topology.plan.pod_labels import OBJECT_STORE, own_labels
from sim.topology.resolved_image import ResolvedImage

ACCESS_KEY_SECRET = secret_name("minio", "access-key")
SECRET_KEY_SECRET = secret_name("minio", "secret-key")
S3_CONFIG = "/etc/seaweedfs/s3.json"
_SEAWEEDFS_4_48 = (4, 48)
_STAND_IN_METRICS_PORT = 9324
_HEAP_SHARE = 0.8
_BUCKET_ACTIONS = ("Read", "Write", "List", "Tagging")


def plan_object_store(draft: PlanDraft) -> tuple[ServerSpec, ...]:
    store = draft.topology.object_store
    image = draft.images["object-store"]
    requests, limits = draft.limits(store.resources)
    minio = image.software == "minio"
    declare_differences(draft)
    ports = [PortSpec("s3", store.api_port)]
    if minio:
        ports.append(PortSpec("console", store.console_port))
    else:
        ports.append(PortSpec("metrics", _STAND_IN_METRICS_PORT))
    draft.object_store_address = draft.next_address()
    server = ServerSpec(
        name=store.name,
        kind="object-store",
        namespace=store.namespace,
        app=store.name,
        hostname=pod_name(store.name),
        address=draft.object_store_address,
        aliases=draft.names(store.name, store.namespace),
        image=image,
        command=_minio_command(store.console_port)
        if minio
        else _seaweedfs_command(store.api_port, image.version_tuple),
        environment=minio_environment() if minio else _seaweedfs_environment(limits),
        files=() if minio else (FileSpec(S3_CONFIG, _seaweedfs_identities(draft.topology, image.version_tuple)),),
        ports=tuple(ports),
        requests=requests,
        limits=limits,
        section=store.section,
        data_path=DATA_PATH,
        persistent=draft.persistent,
        healthcheck=open_port_check(store.api_port),
        start_cost_cpu_s=0.8,
        labels=own_labels(store.name, OBJECT_STORE),
        facts=credential_facts(draft.topology),
    )
    return (server,)


def credential_facts(topology: Topology) -> Mapping[str, str]:
    """The names of the secrets with the administrator's key and with each service's."""
    return {
        "access_key_secret": ACCESS_KEY_SECRET,
        "secret_key_secret": SECRET_KEY_SECRET,
        **{f"{user.bucket}_secret_key_secret": user.secret_key_secret for user in bucket_users(topology)},
    }


def minio_environment() -> Mapping[str, str]:
    return {
        "MINIO_ROOT_USER": f"${{{ACCESS_KEY_SECRET}}}",
        "MINIO_ROOT_PASSWORD": f"${{{SECRET_KEY_SECRET}}}",
        "MINIO_PROMETHEUS_AUTH_TYPE": "public",
    }


def metrics_endpoint(
    image: ResolvedImage, api_port: int, documented: str = "/minio/v2/metrics/cluster"
) -> tuple[int, str]:
    """(port, path) for Prometheus to scrape: the documented path on MinIO, the replacement's own otherwise."""
    if image.software == "minio":
        return api_port, documented
    return _STAND_IN_METRICS_PORT, "/metrics"


def _minio_command(console_port: int) -> tuple[str, ...]:
    return ("minio", "server", DATA_PATH, "--console-address", f":{console_port}")


def _seaweedfs_environment(limits: Limits) -> Mapping[str, str]:
    """Set Go's soft memory limit.

    Go's garbage collector does not read the container's limit; without this the heap grows beyond it and is OOM-killed.
    """
    if limits.memory_bytes is None:
        return {}
    return {"GOMEMLIMIT": str(round(_HEAP_SHARE * limits.memory_bytes))}


def _seaweedfs_command(api_port: int, version: tuple[int, ...]) -> tuple[str, ...]:
    """Ports of internal components, which have no authentication, bind to the pod's loopback; telemetry is off."""
    # 4.18 lacks the first two, and applies the policies of its identity file only without its own IAM service.
    own = ("-s3.port.lance=0", "-s3.autoCreateBucket=false") if version >= _SEAWEEDFS_4_48 else ("-s3.iam=false",)
    return (
        "weed",
        "server",
        f"-dir={DATA_PATH}",
        "-ip=127.0.0.1",
        "-ip.bind=127.0.0.1",
        "-master.peers=none",
        "-master.telemetry=false",
        "-master.volumeSizeLimitMB=64",
        "-volume.max=64",
        "-volume.preStopSeconds=0",
        "-filer",
        "-s3",
        "-s3.ip.bind=0.0.0.0",
        f"-s3.port={api_port}",
        "-s3.port.iceberg=0",
        f"-s3.config={S3_CONFIG}",
        *own,
        "-metricsIp=0.0.0.0",
        f"-metricsPort={_STAND_IN_METRICS_PORT}",
    )


def _seaweedfs_identities(topology: Topology, version: tuple[int, ...]) -> str:
    """One administrator and one user per service with a bucket; anonymous clients get what the bucket policy allows.

    In 4.18 the action Write also allows changing the bucket's policy, so there each user has an IAM policy instead.
    """
    identities = [_identity("admin", f"${{{ACCESS_KEY_SECRET}}}", SECRET_KEY_SECRET, ("Admin", *_BUCKET_ACTIONS))]
    policies = []
    for user in bucket_users(topology):
        identity = _identity(user.name, user.name, user.secret_key_secret, ())
        if version >= _SEAWEEDFS_4_48:
            identity["actions"] = [f"{action}:{user.bucket}" for action in _BUCKET_ACTIONS]
        else:
            identity["policyNames"] = [user.name]
            policies.append({"name": user.name, "content": json.dumps(own_bucket(user.bucket))})
        identities.append(identity)
    return json.dumps({"identities": identities, **({"policies": policies} if policies else {})}, indent=1) + "\n"


def _identity(name: str, access_key: str, secret_key_secret: str, actions: Sequence[str]) -> dict[str, Any]:
    credentials = {"accessKey": access_key, "secretKey": f"${{{secret_key_secret}}}"}
    return {"name": name, "credentials": [credentials], "actions": list(actions)}


PLANNERS = {"object-store": plan_object_store}
