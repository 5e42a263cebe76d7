"""An application whose containers' files are dictionaries, in place of a cluster's nodes."""

from __future__ import annotations

import sqlite3
from contextlib import closing
from dataclasses import dataclass, field
from datetime import UTC, datetime
from types import SimpleNamespace

from sim.cluster.capabilities import ON_OWN_CLUSTER
from sim.cluster.drilled import Provided
from sim.cluster.inspection.written_files import Listing, WrittenFile
from sim.history import History
from sim.verify.cluster.recorder import Recorder
from sim.verify.observers.storage.file_kinds import is_within
from tests.unit.samples.verifications.verify_live_sample import Object, deployment, inventory_of

STARTED_EPOCH_S = 1_800_000_000
EMPTY_DIR, PVC = {"emptyDir": {}}, {"persistentVolumeClaim": {"claimName": "web"}}


class Later(bytes):
    """The content of a file that was written long after its container's start."""


def sqlite(**tables: list[str]) -> bytes:
    with closing(sqlite3.connect(":memory:")) as database:
        for table, rows in tables.items():
            database.execute(f"CREATE TABLE {table} (note TEXT, copy TEXT)")
            database.execute(f"CREATE INDEX {table}_index ON {table} (note)")
            database.executemany(f"INSERT INTO {table} VALUES (?1, ?1)", [(row,) for row in rows])  # noqa: S608
        database.commit()
        return database.serialize()


def web(volume: Object | None, replicas: int = 1, path: str = "/data", **mount: object) -> Object:
    if volume is None:
        return deployment("web", replicas=replicas)
    mounts = [{"name": "data", "mountPath": path, **mount}]
    return deployment("web", replicas=replicas, pod={"volumes": [{"name": "data", **volume}]}, volumeMounts=mounts)


@dataclass
class _Clock:
    elapsed_s: float = 0.0

    def now_s(self) -> float:
        return self.elapsed_s

    def sleep_s(self, duration_s: float) -> None:
        self.elapsed_s += duration_s


@dataclass
class Pods:
    """Has what the observers of files use of ``Deployed``. ``files``: by pod, the content at each path."""

    manifest: Object
    files: dict[str, dict[str, bytes]] = field(default_factory=dict)
    reads: list[str] = field(default_factory=list)

    def __post_init__(self) -> None:
        self.inventory = inventory_of(self.manifest)
        (self.workload,) = self.inventory.workloads
        self.provided = {self.workload.id: {"main": Provided()}}
        self.recorder = Recorder(History(), _Clock(), 0.0, "delete")
        self.cluster = SimpleNamespace(capabilities=ON_OWN_CLUSTER, file_reader=lambda: self)
        self.view = SimpleNamespace(pods=lambda _: list(map(self._pod, self.files)), wanted=lambda each: each.replicas)

    def servers_in(self, _workload):
        return []

    def programs(self):
        return [self.workload]

    def _pod(self, name: str) -> Object:
        state = {"running": {"startedAt": datetime.fromtimestamp(STARTED_EPOCH_S, UTC).isoformat()}}
        return {
            "metadata": {"name": name, "uid": name},
            "spec": {**self.workload.spec, "nodeName": "node-1"},
            "status": {"containerStatuses": [{"name": "main", "containerID": f"containerd://{name}", "state": state}]},
        }

    def list_files(self, containers, under, _timeout_s):
        return {container: self._listing(container.id, under) for container in containers}

    def _listing(self, pod: str, under) -> Listing:
        mounts = self.workload.containers[0].mounts
        sources = {"/": pod} | {mount.path: f"{mount.claim or pod}/{mount.sub_path}" for mount in mounts}
        files = []
        for path, content in self.files[pod].items():
            point = max((point for point in sources if is_within(path, point)), key=len)
            changed_s = STARTED_EPOCH_S + (60 if isinstance(content, Later) else 0)
            if any(is_within(path, directory) for directory in under):
                files.append(WrittenFile(path, point, sources[point] + path, len(content), changed_s, content[:20]))
        return Listing(sources, files, is_complete=True)

    def read_files(self, paths, _max_bytes, _timeout_s):
        self.reads += [path for wanted in paths.values() for path in wanted]
        return {container: {path: self.files[container.id][path] for path in paths[container]} for container in paths}
