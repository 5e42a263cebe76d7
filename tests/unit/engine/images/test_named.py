"""Images that a topology names instead of the packaged ones: where they are looked for, and with what fidelity."""

from __future__ import annotations

import pytest

from sim.cluster.documented_images import component_of
from sim.engine.images.candidate import candidates
from sim.engine.images.lock import LOCK_FILE, load_lock, parse_lock, with_digests
from sim.engine.images.resolution import PresentImage
from sim.engine.images.store import LocalImages
from sim.errors import BadInput
from sim.topology.software import component_images, software_of
from sim.verdict import Fidelity
from tests.unit.samples.topologies.plan_sample import packaged
from tests.unit.samples.topologies.topology_variants import variant

_DIGEST = "sha256:" + "0123456789abcdef" * 4


def test_naming_a_packaged_image_explicitly_changes_no_candidate() -> None:
    for component, image in component_images(packaged()).items():
        assert candidates(load_lock(), component, image) == candidates(load_lock(), component)


@pytest.mark.parametrize(
    ("name", "component"), [("postgres", "postgresql"), ("mariadb", "mariadb"), ("mysql", "mysql")]
)
def test_an_official_image_is_known_on_its_mirrors_too(name: str, component: str) -> None:
    lock = load_lock()
    mirror = lock.components["redis"].mirrors[0].rpartition("/")[0]
    assert component_of(f"{mirror}/{name}:16.1", lock, packaged()) == component
    assert component_of(f"example.org/library/{name}:16.1", lock, packaged()) is None


def test_image_with_another_tag_is_pulled_by_that_tag_not_by_the_locked_digest() -> None:
    lock = parse_lock(with_digests(LOCK_FILE.read_text(), {"mysql": _DIGEST}), "locked")
    ordered = candidates(lock, "mysql", "mysql:8.4")
    assert [candidate.pull for candidate in ordered if candidate.pull] == [
        "mysql:8.4",
        "public.ecr.aws/docker/library/mysql:8.4",
        "mirror.gcr.io/library/mysql:8.4",
    ]
    assert ordered[0].fidelity is Fidelity.DOCUMENTED
    assert {candidate.fidelity for candidate in ordered[1:4]} == {Fidelity.SAME_SOFTWARE}
    assert {candidate.documented for candidate in ordered} == {"mysql:8.4"}
    assert "mysql:8.4 is not present" in ordered[3].reason
    assert not {candidate.name for candidate in ordered if candidate.pull} & {
        candidate.name for candidate in candidates(lock, "mysql") if candidate.pull
    }


def test_local_builds_keep_their_names_whatever_image_the_topology_names() -> None:
    """Otherwise every topology would rebuild them."""
    ordered, usual = candidates(load_lock(), "mysql", "mariadb:11"), candidates(load_lock(), "mysql")
    assert {candidate.name for candidate in ordered if candidate.build} == {
        candidate.name for candidate in usual if candidate.build
    }


def test_build_of_the_named_software_comes_first() -> None:
    """For a MariaDB image, a MySQL build is only a stand-in."""
    builds = [candidate for candidate in candidates(load_lock(), "mysql", "mariadb:11") if candidate.build]
    assert list(dict.fromkeys((candidate.software, candidate.fidelity) for candidate in builds)) == [
        ("mariadb", Fidelity.SAME_SOFTWARE),
        ("mysql", Fidelity.STAND_IN),
    ]


def test_builds_for_an_image_of_unknown_software_are_all_stand_ins() -> None:
    """Its software is known only after it has been pulled."""
    ordered = candidates(load_lock(), "redis", f"registry.example.com/shop/kv:3@{_DIGEST}")
    assert ordered[0].pull == f"registry.example.com/shop/kv@{_DIGEST}"
    assert {candidate.fidelity for candidate in ordered[1:]} == {Fidelity.STAND_IN}
    assert not [candidate for candidate in ordered[1:] if candidate.pull]


@pytest.mark.parametrize(
    ("part", "image"),
    [
        ("databaseServer", "postgres:16"),
        ("databaseServer", "registry.example.com/bitnami/postgresql:16"),
        ("databaseServer", "redis:7"),
        ("databaseServer", "prom/mysqld-exporter:v0.17.2"),
        ("cache", "memcached:1.6-alpine"),
        ("broker", "apache/kafka:4.0.0"),
        ("objectStore", "localstack/localstack"),
    ],
)
def test_image_of_other_software_is_refused_when_the_topology_is_loaded(part: str, image: str) -> None:
    with pytest.raises(
        BadInput, match=f"{part}.image: expected an image of .*, found '{image}', which is other software"
    ):
        variant(lambda data: data[part].update(image=image))


def test_malformed_image_name_is_refused() -> None:
    with pytest.raises(BadInput, match=r"cache\.image: expected an image such as redis:1\.2, found 'Redis 7'"):
        variant(lambda data: data["cache"].update(image="Redis 7"))


@pytest.mark.parametrize(
    ("component", "image", "software"),
    [
        ("mysql", "percona/percona-server:8.0", "mysql"),
        ("mysql", "mariadb", "mariadb"),
        ("redis", "localhost:5000/redis:7", "redis"),
        ("redis", "registry.example.com/redis/kv:1", None),
        ("mysql-exporter", "prom/mysqld-exporter", "mysqld_exporter"),
    ],
)
def test_software_is_recognised_by_the_last_part_of_the_repository_name(
    component: str, image: str, software: str | None
) -> None:
    assert software_of(component, image) == software


def test_stored_copy_of_an_image_is_ignored_after_the_user_rebuilt_the_image() -> None:
    """When sim pulls an image, it adds a tag of its own that ends in the software's version."""
    (candidate, *_) = candidates(load_lock(), "redis", "shop/kv:1")
    old, new = {"Id": "sha256:old"}, {"Id": "sha256:new"}
    stored = f"{candidate.name}-7.0.15"
    assert LocalImages({stored: old}).present(candidate) == PresentImage(stored, "sha256:old", "7.0.15")
    assert LocalImages({stored: old, "shop/kv:1": old}).present(candidate) is not None
    assert LocalImages({stored: old, "shop/kv:1": new}).present(candidate) is None
