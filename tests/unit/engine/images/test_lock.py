"""The image lock file: strict parsing, and updates that change digests only."""

from __future__ import annotations

import re
from pathlib import Path

import pytest

from sim.cluster.shared.limits import LOCUST_IMAGE
from sim.engine.images.lock import LOCK_FILE, digests_by_file, load_lock, parse_lock, with_digests
from sim.errors import BadInput
from sim.topology.load import parse_topology, topology_text
from sim.topology.software import component_images

DIGEST = "sha256:" + "0123456789abcdef" * 4
BASE = """\
schema: 1
base:
  image: debian:trixie-slim
  software: debian
  version: [cat, /etc/debian_version]
  build:
    - {recipe: base, software: debian, fidelity: same-software, from: packages}
components:
"""
BUILD = "  x:\n    software: m\n    version: [v]\n    build:\n      - "


def test_packaged_lock_has_the_same_images_as_the_topology() -> None:
    lock, topology = load_lock(), parse_topology(topology_text(None), "packaged")
    named = {name: entry.image for name, entry in lock.components.items() if entry.image}
    only_for_manifests = {"busybox": "busybox:latest", "object-store-client": "minio/mc:latest"}
    only_for_manifests |= {"mariadb": "mariadb:11.8", "postgresql": "postgres:17"}
    only_for_manifests |= {"mongodb": "mongo:7.0", "supplied-mailpit": "axllent/mailpit:v1.30.1"}
    only_for_manifests |= {"kafka": "apache/kafka:4.1.2", "cp-kafka": "confluentinc/cp-kafka:8.1.0"}
    assert named == {**component_images(topology), **only_for_manifests, "locust": LOCUST_IMAGE}


def test_lock_lists_builds_of_the_same_software_before_stand_ins() -> None:
    lock = load_lock()
    assert [b.software for b in lock.component("mysql").build][-2:] == ["mysql", "mariadb"]
    assert [b.software for b in lock.component("object-store").build] == ["minio"] * 2 + ["seaweedfs"] * 3
    for entry in lock.components.values():
        order = [build.fidelity for build in entry.build]
        assert order == sorted(order, key=["documented", "same-software", "stand-in"].index)


@pytest.mark.parametrize(
    ("component", "line", "message"),
    [
        (
            "  x: {image: 'mysql:8.0', software: mysql, version: [v], digets: null}",
            9,
            r"components.x.digets: unknown key",
        ),
        (
            "  x: {image: 'mysql:8.0', software: mysql, version: [v], digest: latest}",
            9,
            r"components.x.digest: .*found 'latest'",
        ),
        ("  x: {image: 'My SQL', software: mysql, version: [v]}", 9, r"components.x.image"),
        ("  x: {software: mysql, version: [v]}", 9, r"expected an 'image' or a 'build'"),
        ("  x: {image: 'm:1', version: [v]}", 9, r"components.x.software: Field required"),
        (
            BUILD + "{recipe: mysq, software: m, fidelity: stand-in, from: p}",
            13,
            r"no recipe 'mysq'; did you mean 'mysql'",
        ),
        (
            BUILD + "{recipe: mysql, software: m, fidelity: stand-in, from: p, requirements: requirements.txt}",
            13,
            r"build\[0\].*'python' is the version whose wheels 'requirements' asks for",
        ),
        (
            BUILD + "{recipe: mysql, software: m, fidelity: stand-in, from: p, sources: [../secrets]}",
            13,
            r"build\[0\].sources",
        ),
        (
            BUILD + "{recipe: mysql, software: m, fidelity: perfect, from: p}",
            13,
            r"build\[0\].fidelity",
        ),
        (
            BUILD + "{recipe: mysql, software: m, fidelity: stand-in, from: p, files: [../../etc/passwd]}",
            13,
            r"build\[0\].files\[0\]",
        ),
        (
            "  x: {image: 'm:1', software: m, version: [v]}\n  x: {image: 'm:2', software: m, version: [v]}",
            10,
            "duplicate",
        ),
    ],
)
def test_invalid_lock_is_refused_with_file_line_and_key(component: str, line: int, message: str) -> None:
    with pytest.raises(BadInput) as caught:
        parse_lock(BASE + component + "\n", "my.yaml")
    assert f"my.yaml:{line}:" in str(caught.value)
    assert re.search(message, str(caught.value))


def test_missing_or_binary_lock_file_is_bad_input(tmp_path: Path) -> None:
    (tmp_path / "bytes").write_bytes(b"\xff\xfe\x00")
    for path in (tmp_path / "missing", tmp_path, tmp_path / "bytes"):
        with pytest.raises(BadInput):
            load_lock(path)


def test_writing_digests_changes_only_their_lines() -> None:
    text = LOCK_FILE.read_text()
    changed = with_digests(text, {"mysql": DIGEST, "base": DIGEST})
    different = [(a, b) for a, b in zip(text.splitlines(), changed.splitlines(), strict=True) if a != b]
    assert len(different) == 2
    assert all(b == a.replace("null", DIGEST) or DIGEST in b for a, b in different)
    lock = parse_lock(changed, "changed")
    assert (lock.component("mysql").digest, lock.base.digest, lock.component("redis").digest) == (
        DIGEST,
        DIGEST,
        parse_lock(text, "as it is").component("redis").digest,
    )


def test_every_image_has_a_line_for_its_digest_in_its_own_file() -> None:
    names = ["base", *(name for name, entry in load_lock().components.items() if entry.image)]
    by_file = digests_by_file(LOCK_FILE, dict.fromkeys(names, DIGEST))
    written = [with_digests(path.read_text(), digests) for path, digests in by_file.items()]
    assert sum(text.count(DIGEST) for text in written) == len(names)


def test_writing_a_digest_without_a_line_for_it_is_refused() -> None:
    text = BASE + "  x: {image: 'm:1', software: m, version: [v]}\n"
    with pytest.raises(BadInput, match=r"no line for components\.x\.digest"):
        with_digests(text, {"x": DIGEST})
