"""Which node links to which, and that a pull goes on whatever fails."""

from __future__ import annotations

import hashlib
import json
from pathlib import Path

import pytest
from docker.errors import APIError

from sim.cluster.nodes.shared_layers import SharedLayers

_LOW, _HIGH = "sha256:" + "a" * 64, "sha256:" + "b" * 64
_CHAINED = "sha256:" + hashlib.sha256(f"{_LOW} {_HIGH}".encode()).hexdigest()
_UNPACKED = "/var/lib/containerd/s/9/fs\n/var/lib/images-of/c/s/4/fs\n"


@pytest.fixture(autouse=True)
def _image(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (tmp_path / "image").write_text(json.dumps({"config": {"digest": "config"}, "layers": [{"size": 10**8}] * 2}))
    (tmp_path / "config").write_text(json.dumps({"rootfs": {"diff_ids": [_LOW, _HIGH]}}))
    monkeypatch.setattr("sim.cluster.nodes.shared_layers.blob_path", lambda name: tmp_path / name)


def _commands_of_b(listed_by_a: str | None, *pulls: str) -> list[tuple[str, ...]]:
    """The arguments of each script. None: node a has no power."""
    commands = []

    def run(node: str, *argv: str) -> tuple[int, str]:
        if node == "b":
            commands.append(argv[4:])
            return 0, ""
        if listed_by_a is None:
            raise APIError("not running")
        return 0, listed_by_a

    layers = SharedLayers(run, "abc")
    for node in pulls:
        layers.before_pull(node, "image")
    return commands


def test_second_node_links_once_to_where_the_files_are() -> None:
    expected = (_LOW, "/var/lib/images-of/c/s/4/fs", _CHAINED, "/var/lib/images-of/a/s/9/fs")
    assert _commands_of_b(_UNPACKED, "a", "b", "b") == [expected]


@pytest.mark.parametrize("listed", [None, "ctr: snapshot does not exist\n", "/var/lib/containerd/s/9/fs\n"])
def test_node_unpacks_for_itself_what_the_other_does_not_have_whole(listed: str | None) -> None:
    assert _commands_of_b(listed, "a", "b") == []


def test_first_node_and_one_without_a_name_link_nothing() -> None:
    assert _commands_of_b(_UNPACKED, "", "b") == []
