"""The registry of sim's own nodes, and the cache of layers behind it."""

from __future__ import annotations

import hashlib
import io
import json
import socket
import tarfile
from collections.abc import Iterator
from http.client import HTTPConnection, HTTPResponse
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from sim.cluster.nodes.registry import reference_of, registry_handler, serve_in_folder
from sim.engine.images.layers import blob_path, exported
from sim.errors import RigError

_LAYER, _ID = b"a layer" * 1000, "sha256:" + "1" * 64


def _engine(*present: str) -> Any:
    """Its archive has the same layer twice, the second time as a link."""
    listing = [{"Config": "config.json", "Layers": ["a/layer.tar", "b/layer.tar"]}]
    held = io.BytesIO()
    with tarfile.open(fileobj=held, mode="w") as archive:
        for name, content in (
            ("a/layer.tar", _LAYER),
            ("config.json", b"{}"),
            ("manifest.json", json.dumps(listing).encode()),
        ):
            member = tarfile.TarInfo(name)
            member.size = len(content)
            archive.addfile(member, io.BytesIO(content))
        link = tarfile.TarInfo("b/layer.tar")
        link.type, link.linkname = tarfile.SYMTYPE, "../a/layer.tar"
        archive.addfile(link)
    chunks = [held.getvalue()[first : first + 3000] for first in range(0, len(held.getvalue()), 3000)]
    return SimpleNamespace(api=SimpleNamespace(get_image=lambda _: iter(chunks), images=lambda quiet: list(present)))  # noqa: ARG005


@pytest.fixture(autouse=True)
def _own_cache(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path))
    monkeypatch.chdir(tmp_path)


@pytest.fixture
def _registry(tmp_path: Path) -> Iterator[None]:
    def manifest_of(reference: str) -> str | None:
        if reference == "registry.invalid/library/broken:1":
            raise RigError("It could not be built.")
        return exported(_engine(_ID), _ID) if reference == "registry.invalid/library/shop:1" else None

    server = serve_in_folder(tmp_path, registry_handler(manifest_of))
    yield
    server.shutdown()
    server.server_close()


def _get(path: str) -> tuple[HTTPResponse, bytes]:
    connection = HTTPConnection("registry")
    with socket.socket(socket.AF_UNIX) as connection.sock:
        connection.sock.connect("socket")
        connection.request("GET", path)
        answer = connection.getresponse()
        return answer, answer.read()


@pytest.mark.usefixtures("_registry")
def test_an_image_is_served_under_its_name_and_each_part_under_its_digest() -> None:
    answer, manifest = _get("/v2/library/shop/manifests/1?ns=registry.invalid")
    assert answer.getheader("Docker-Content-Digest") == f"sha256:{hashlib.sha256(manifest).hexdigest()}"
    layers = json.loads(manifest)["layers"]
    assert [_get(f"/v2/library/shop/blobs/{each['digest']}")[1] for each in layers] == [_LAYER, _LAYER]


@pytest.mark.usefixtures("_registry")
@pytest.mark.parametrize(
    ("path", "status"),
    [("/v2/library/other/manifests/1", 404), ("/v2/library/broken/manifests/1", 503), ("/v2/x/blobs/sha256:..", 404)],
)
def test_what_cannot_be_had_is_refused(path: str, status: int) -> None:
    assert _get(f"{path}?ns=registry.invalid")[0].status == status


def test_the_files_of_an_image_that_the_engine_has_lost_are_removed() -> None:
    layer = f"sha256:{hashlib.sha256(_LAYER).hexdigest()}"
    exported(_engine(_ID), _ID)
    assert blob_path(layer)
    empty = _engine()
    empty.api.get_image = lambda _: iter([])
    with pytest.raises(RigError, match="could not be copied"):
        exported(empty, "sha256:" + "2" * 64)
    assert blob_path(layer) is None


def test_a_tag_that_stands_for_a_digest_is_read_as_that() -> None:
    assert reference_of("example.org", "shop/web", "sha256-abc") == "example.org/shop/web@sha256:abc"
