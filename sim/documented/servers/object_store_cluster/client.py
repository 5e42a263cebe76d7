"""The client of one MinIO node: S3, the health and admin APIs, and the files on its drive."""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Mapping
from typing import Any

from sim.documented.servers.object_store_cluster.plan import NO_PARITY
from sim.errors import Refused, RigError, Unreachable
from sim.servers.endpoint import Endpoint, Exec
from sim.servers.object_store.client import S3Server
from sim.servers.object_store.s3.s3_connection import mapped_errors
from sim.servers.object_store.s3.s3_error import s3_error_code
from sim.servers.object_store.s3.signing import signed_headers
from sim.servers.object_store.store import DATA_PATH
from sim.servers.protocol import ObjectAnswer
from sim.servers.web import http_get, http_request

_PROBE_TIMEOUT_S = 1.0
_PATIENT_S = 45.0
"""A read waits up to 30 s for a drive that has stopped answering, and then succeeds without it."""
_DEEP_SCAN = {"recursive": True, "scanMode": 2}

# A large object's shard is the file part.1; a small one's is at the end of its metadata, xl.meta. The scripts need only
# coreutils, as MinIO's image has no more. Their argument is the bucket's folder.
_MARK = "DAMAGED"
_LIST = f"""
cd "$1" 2>/dev/null || exit 0
tail -v -c {len(_MARK)} -- */xl.meta */*/part.1 2>/dev/null | tr -cd "[:print:]"
"""
_DAMAGE = f"""
set -e
for object in "$1"/*; do
  shard=$(echo "$object"/*/part.1)
  test -f "$shard" || shard="$object/xl.meta"
  truncate -c -s -{len(_MARK)} "$shard"
  printf {_MARK} >> "$shard"
done
"""
_ERASE = 'cd "$1" && rm -r -- *'
_LISTED = re.compile(rf"==> ([\w.-]+)/(?:xl\.meta|[\w-]+/part\.1) <==({_MARK})?")


class MinioNode:
    """Implements :class:`.StoreNode`. ``key`` is the administrator's (access key, secret key)."""

    def __init__(self, name: str, endpoint: Callable[[], Endpoint], key: tuple[str, str], execute: Exec) -> None:
        self.name = name
        self._endpoint = endpoint
        self._key = key
        self._execute = execute

    def has_read_quorum(self) -> bool:
        try:
            return http_get(self._endpoint(), "/minio/health/cluster/read", timeout_s=_PROBE_TIMEOUT_S).status == 200
        except Unreachable:
            return False

    def unusable_drives(self) -> tuple[str, ...]:
        with mapped_errors(self.name):
            info = json.loads(self.s3().administration().info())
        if info.get("mode") != "online":
            raise Unreachable(f"{self.name} is {info.get('mode')}.")
        return tuple(server["endpoint"] for server in info["servers"] if not _is_usable(server))

    def writes_to_every_drive(self, bucket: str) -> bool:
        """An object without parity is acknowledged only when every drive has its shard."""
        store, key = self.s3(), f"probe-{self.name}.0"
        return store.put(bucket, key, b"probe", storage_class=NO_PARITY).accepted and store.delete(bucket, key).accepted

    def make_bucket(self, bucket: str) -> None:
        self.s3().make_bucket(bucket)

    def discard_bucket(self, bucket: str) -> None:
        self._signed("DELETE", f"/{bucket}", headers={"x-minio-force-delete": "true"})

    def put(self, bucket: str, key: str, body: bytes, *, storage_class: str, timeout_s: float) -> ObjectAnswer:
        return self.s3(timeout_s).put(bucket, key, body, storage_class=storage_class)

    def get(self, bucket: str, key: str) -> ObjectAnswer:
        return self.s3().get(bucket, key)

    def keys(self, bucket: str) -> tuple[str, ...]:
        return self.s3().keys(bucket, "")

    def start_deep_scan(self, bucket: str) -> None:
        self._signed("POST", f"/minio/admin/v3/heal/{bucket}", body=json.dumps(_DEEP_SCAN).encode())

    def shards(self, bucket: str) -> Mapping[str, bool]:
        return {key: not mark for key, mark in _LISTED.findall(self._on_drive(_LIST, bucket))}

    def damage_shards(self, bucket: str) -> None:
        self._on_drive(_DAMAGE, bucket)

    def erase_shards(self, bucket: str) -> None:
        self._on_drive(_ERASE, bucket)

    def s3(self, timeout_s: float = _PATIENT_S) -> S3Server:
        access_key, secret_key = self._key
        return S3Server(self.name, self._endpoint, access_key=access_key, secret_key=secret_key, timeout_s=timeout_s)

    def _signed(self, method: str, path: str, *, body: bytes = b"", headers: Mapping[str, str] | None = None) -> None:
        """A request that the minio library has no method for. Raises Refused."""
        url = f"http://{self._endpoint()}{path}"
        signed = {**signed_headers(method, url, self._key, body), **(headers or {})}
        answer = http_request(method, url, headers=signed, body=body, timeout_s=_PATIENT_S)
        if answer.status >= 300:
            code = s3_error_code(answer.body) or str(answer.status)
            raise Refused(f"{self.name} refused {method} {path} ({code}).", code, evidence=answer.text[:300])

    def _on_drive(self, script: str, bucket: str) -> str:
        code, output = self._execute(self.name, ("sh", "-c", script, "sh", f"{DATA_PATH}/{bucket}"), {})
        if code != 0:
            raise RigError(
                f"{self.name}: the shards of {bucket} cannot be changed or listed (exit {code}).",
                evidence=output[-300:],
                next_step=f"sim shell {self.name}, and look into {DATA_PATH}",
            )
        return output


def _is_usable(server: Mapping[str, Any]) -> bool:
    drives = server.get("drives") or ()
    return bool(drives) and all(drive["state"] == "ok" and not drive.get("healing") for drive in drives)
