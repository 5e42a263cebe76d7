"""Publishes an image in a throw-away engine's mirror as Docker Hub has its own: an index of several platforms."""

from __future__ import annotations

import gzip
import hashlib
import io
import json
import tarfile
from contextlib import closing
from http.client import HTTPConnection
from typing import Any

from tests.docker.hosts.throwaway_engine import MIRROR, MIRROR_PORT, ThrowawayEngine

FOREIGN = "s390x"
"""The other platform. Its image has one more layer, and comes first in the index."""
_OCI = "application/vnd.oci.image"
_MANIFESTS = f"{_OCI}.manifest.v1+json, application/vnd.docker.distribution.manifest.v2+json"


def publish(engine: ThrowawayEngine, source: str, name: str) -> None:
    """The engine's image ``source`` as ``name:1``, with a foreign platform and an attestation.

    ``name:recompressed`` has the same files in layers of other digests.
    """
    api, registry = engine.client.api, _Repository(engine, f"library/{name}")
    api.tag(source, f"{MIRROR}/library/{name}", "native")
    api.push(f"{MIRROR}/library/{name}", "native")
    api.remove_image(f"{MIRROR}/library/{name}:native")
    pushed = json.loads(registry.ask("GET", "manifests/native")[0])
    config = json.loads(registry.ask("GET", f"blobs/{pushed['config']['digest']}")[0])
    layers = [
        layer | {"mediaType": f"{_OCI}.layer.v1.tar{'+gzip' * layer['mediaType'].endswith('gzip')}"}
        for layer in pushed["layers"]
    ]
    native = registry.image(config, layers)
    extra = _layer("foreign")
    root = {"type": "layers", "diff_ids": [*config["rootfs"]["diff_ids"], _digest(extra)]}
    foreign = registry.image(
        config | {"architecture": FOREIGN, "rootfs": root, "history": []},
        [*layers, registry.blob(gzip.compress(extra), f"{_OCI}.layer.v1.tar+gzip")],
    )
    statement = registry.blob(b"{}", "application/vnd.in-toto+json")
    unknown = {"architecture": "unknown", "os": "unknown", "rootfs": root | {"diff_ids": [statement["digest"]]}}
    about = {"vnd.docker.reference.type": "attestation-manifest", "vnd.docker.reference.digest": native["digest"]}
    attestation = registry.image(unknown, [statement]) | {"annotations": about}
    registry.manifest({"manifests": [foreign, native, attestation]}, f"{_OCI}.index.v1+json", "1")
    unpacked = (registry.ask("GET", f"blobs/{layer['digest']}")[0] for layer in layers)
    unpacked = (gzip.decompress(layer) if layer.startswith(b"\x1f\x8b") else layer for layer in unpacked)
    other = [registry.blob(gzip.compress(layer, 1), f"{_OCI}.layer.v1.tar+gzip") for layer in unpacked]
    registry.manifest({"manifests": [registry.image(config, other)]}, f"{_OCI}.index.v1+json", "recompressed")


class _Repository:
    def __init__(self, engine: ThrowawayEngine, name: str) -> None:
        self._engine = engine
        self._name = name

    def ask(self, method: str, path: str, body: bytes = b"", media_type: str = "") -> tuple[bytes, str]:
        """The answer's body and location."""
        with closing(HTTPConnection(MIRROR)) as connection:
            connection.sock = self._engine.socket()
            connection.sock.connect(("127.0.0.1", MIRROR_PORT))
            headers = {"Accept": _MANIFESTS, "Content-Type": media_type or "application/octet-stream"}
            connection.request(method, f"/v2/{self._name}/{path}", body, headers)
            answer = connection.getresponse()
            content = answer.read()
        assert answer.status < 300, content
        return content, answer.headers.get("Location", "").partition(f"/v2/{self._name}/")[2]

    def blob(self, content: bytes, media_type: str) -> dict[str, Any]:
        _, upload = self.ask("POST", "blobs/uploads/")
        self.ask("PUT", f"{upload}&digest={_digest(content)}", content)
        return {"mediaType": media_type, "digest": _digest(content), "size": len(content)}

    def manifest(self, fields: dict[str, Any], media_type: str, tag: str = "") -> dict[str, Any]:
        content = json.dumps({"schemaVersion": 2, "mediaType": media_type, **fields}).encode()
        self.ask("PUT", f"manifests/{tag or _digest(content)}", content, media_type)
        return {"mediaType": media_type, "digest": _digest(content), "size": len(content)}

    def image(self, config: dict[str, Any], layers: list[dict[str, Any]]) -> dict[str, Any]:
        parts = {"config": self.blob(json.dumps(config).encode(), f"{_OCI}.config.v1+json"), "layers": layers}
        platform = {key: config[key] for key in ("architecture", "os")}
        return self.manifest(parts, f"{_OCI}.manifest.v1+json") | {"platform": platform}


def _layer(name: str) -> bytes:
    held = io.BytesIO()
    with tarfile.open(fileobj=held, mode="w") as tar:
        tar.addfile(tarfile.TarInfo(name))
    return held.getvalue()


def _digest(content: bytes) -> str:
    return f"sha256:{hashlib.sha256(content).hexdigest()}"
