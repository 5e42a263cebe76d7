"""MinIO and other S3 servers in anybody's manifests."""

from __future__ import annotations

import re
from pathlib import Path

from sim.servers.discovered.container import Container, Value, text_of
from sim.servers.discovered.login import Credentials
from sim.servers.discovered.operator import Operator
from sim.servers.discovered.store import (
    ONLY_TLS,
    DataDirectory,
    ImageRecipe,
    Ledger,
    Listener,
    Store,
    TopologySection,
    directory_of,
    listener_at,
)
from sim.servers.discovered.tuning import Tuning, Unsynced
from sim.servers.object_store.discovered import seaweedfs
from sim.servers.object_store.discovered.conventions import CONVENTIONS, PORT
from sim.servers.object_store.discovered.inspection import INSPECTION
from sim.servers.object_store.discovered.managed import MANAGED

DATA_PATH = "/data"

SCRATCH_BUCKET = "sim-verify"
_DRIVE = re.compile(r"\bserver\s+(?:--\S+\s+(?:[^/\s]\S*\s+)?)*(?:https?://[^/\s]+)?(/[\w./-]+)(\{?)")


def _listener(container: Container) -> Listener | None:
    if seaweedfs.is_seaweedfs(container):
        return seaweedfs.listener(container)
    given = listener_at(container.option("address") or container.variable("MINIO_API_PORT_NUMBER", "MINIO_ADDRESS"))
    certified = any(each.path.endswith("/certs") and each.kind in {"secret", "projected"} for each in container.mounts)
    if certified or text_of(container.variable("MINIO_SCHEME")) == "https":
        return Listener(given.port if given else PORT, ONLY_TLS)
    return given


def _credentials(container: Container) -> Credentials:
    if seaweedfs.is_seaweedfs(container) and (identity := seaweedfs.credentials(container)):
        return identity
    user, password = ("minio", "miniosecret") if container.is_bitnami else ("minioadmin", "minioadmin")
    return Credentials(
        container.variable("MINIO_ROOT_USER", "MINIO_ACCESS_KEY", "ROOT_ACCESS_KEY", default=user),
        container.variable("MINIO_ROOT_PASSWORD", "MINIO_SECRET_KEY", "ROOT_SECRET_KEY", default=password),
    )


def _data_directory(container: Container) -> DataDirectory:
    drive = _DRIVE.search(container.command_line)
    if drive and drive[2]:  # /data{1...4}: the first drive stands for all
        mounted = (each.path for each in container.mounts if each.path.startswith(drive[1]))
        return DataDirectory(next(mounted, drive[1]), is_guess=True)
    given = Value(drive[1]) if drive else container.variable("MINIO_DATA_DIR")
    usual = DataDirectory(DATA_PATH, DATA_PATH, is_guess=True)
    return directory_of(container, given, usual, ("/bitnami/minio/data", DATA_PATH))


_RENAMES = Unsynced(
    "renames that it does not sync",
    "Add dirsync to the mountOptions of its StorageClass, or accept this finding if it may lose that much.",
    "the objects that the file system's journal does not have yet, at most 5 s on ext4",
    is_default=True,
)
"""MinIO syncs an object's data, but not the directory into which it then moves the object."""

STORE = Store(
    name="object-store",
    title="the object store",
    section=TopologySection.OBJECT_STORE,
    images=("minio", "versitygw", "seaweedfs"),
    port=PORT,
    other_ports=(9001, 9090),
    programs=r"\bserver\b|versitygw",
    tools=("mc",),
    operators=(Operator("minio.min.io", "Tenant", "pools.servers"),),
    listener=_listener,
    credentials=_credentials,
    data_directory=_data_directory,
    inspection=INSPECTION,
    tuning=Tuning(lambda _: {}, lambda _: (_RENAMES,)),
    ledger=Ledger(__package__, "objects", "uploads", f"the bucket {SCRATCH_BUCKET}"),
    # Manifests run MinIO's own command line, which the single store's stand-in does not have.
    image=ImageRecipe(
        "object-store-cluster",
        "minio",
        ("minio/minio", "quay.io/minio/minio"),
        Path(__file__).with_name("official"),
        tools=(("CLIENT", "object-store-client"),),
    ),
    managed=MANAGED,
    conventions=CONVENTIONS,
)
