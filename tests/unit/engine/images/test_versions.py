"""Which build runs: by default, with the newer versions, for a manifest's tag, and for saved data."""

from __future__ import annotations

import pytest

from sim.engine.images.candidate import NEWER_ASKED, Candidate, candidates
from sim.engine.images.lock import load_lock
from sim.engine.images.recipe import steps_before_files
from sim.engine.images.reference import version_in
from sim.engine.images.resolution import find_present
from sim.engine.images.saved import ways_to
from sim.engine.images.server_versions import VARIABLE, chosen_versions
from sim.engine.images.store import LABEL_VERSION, LocalImages
from sim.errors import BadInput
from sim.servers.mysql.store import ignored_flag
from sim.topology.resolved_image import ResolvedImage
from sim.verdict import Fidelity

_LOCK = load_lock()


@pytest.fixture(autouse=True)
def _on_x86(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("sim.engine.images.candidate.machine", lambda: "x86_64")


def _first_build(component: str, reference: str = "") -> Candidate:
    return next(way for way in candidates(_LOCK, component, reference) if way.build)


def _image(component: str, software: str, version: str, reason: str = "built from packages") -> ResolvedImage:
    return ResolvedImage(component, "", "sim/x:1", "", software, version, Fidelity.SAME_SOFTWARE, reason)


@pytest.mark.parametrize(
    ("component", "reference", "series"),
    [
        ("mysql", "", (8, 0)),
        ("mysql", "mysql:8.0.36-debian", (8, 0)),
        ("mysql", "mysql:5.7", (8, 0)),
        ("mysql", "mysql:9.1", (9,)),
        ("mysql", "mysql:10", (9,)),
        ("mysql", "mysql:latest", (9,)),
        ("rabbitmq", "", (3, 12)),
        ("rabbitmq", "rabbitmq:3.9-management-alpine", (3, 12)),
        ("rabbitmq", "rabbitmq:management", (4,)),
        ("redis", "", (7, 4)),
        ("redis", "redis:7", (7, 4)),
        ("redis", "redis:7.0-alpine", (7, 0)),
    ],
)
def test_the_build_closest_to_the_tag_comes_first(component: str, reference: str, series: tuple[int, ...]) -> None:
    way = _first_build(component, reference)
    assert way.build is not None
    assert (way.build.series, way.fidelity) == (series, Fidelity.SAME_SOFTWARE)


def test_newer_versions_never_fall_back_to_the_documented_ones() -> None:
    for component, series in (("mysql", (9,)), ("rabbitmq", (4,))):
        *pulls, build = candidates(_LOCK, component, "", "newer")
        assert build.build is not None
        assert build.build.series == series
        assert [version_in(way.pull)[:1] for way in pulls] == [series] * 3
        assert {way.fidelity for way in pulls} == {Fidelity.SAME_SOFTWARE}
        assert candidates(_LOCK, component, "", "newer-built") == (build,)
    assert candidates(_LOCK, "redis", "", "newer") == candidates(_LOCK, "redis")


@pytest.mark.parametrize(
    ("component", "named", "pulled"),
    [
        ("mysql", "mysql:8.4", "mysql:8.4"),
        ("mysql", "mysql:8", "mysql:8"),
        ("mysql", "mysql:latest", "mysql:latest"),
        ("mysql", "mysql:8.0.36", "mysql:9.7"),
        ("mysql", "mysql:5.7", "mysql:9.7"),
        ("rabbitmq", "rabbitmq:4.2-management", "rabbitmq:4.2-management"),
        ("rabbitmq", "rabbitmq:3.12", "rabbitmq:4.0-management"),
    ],
)
def test_newer_versions_pull_a_later_tag_that_is_named(component: str, named: str, pulled: str) -> None:
    assert candidates(_LOCK, component, named, "newer")[0].pull == pulled


def test_no_program_comes_from_a_wheel_on_x86() -> None:
    ways = [way for component in _LOCK.components for way in candidates(_LOCK, component)]
    assert [way.name for way in ways if way.build and way.build.wheel and not way.superseded] == []


def test_builds_of_the_releases_keep_their_names() -> None:
    """An image archive that a release exported has them under these names."""
    names = {way.name for component in _LOCK.servers for way in candidates(_LOCK, component)}
    assert {"sim/traefik:bbe5dbf450622b4e", "sim/vault:564bbb6e89f46e23", "sim/mysql:d598a735b9c7012d"} <= names
    assert {"sim/mysql:81ec300a28fcecf5", "sim/rabbitmq:baa398165258a9df", "sim/redis:356fbcee1898cdf4"} <= names


@pytest.mark.parametrize("component", ["kubernetes-node", "metrics-server"])
def test_node_image_of_an_earlier_release_runs_until_the_new_one_is_there(component: str) -> None:
    old, ways = "sim/kubernetes-node:082cf58d3b501d29", candidates(_LOCK, component)
    image = {"Id": "sha256:1", "Labels": {LABEL_VERSION: "1.34.3"}}
    for present in ([old], [ways[0].name, old]):
        found = find_present(ways, LocalImages(dict.fromkeys(present, image)), as_it_is=True)
        assert found is not None
        assert found.reference == present[0]
    assert [way.name for way in ways if way.superseded] == [old]


def test_packages_are_installed_before_a_recipe_has_its_files() -> None:
    steps = {name: steps_before_files(_LOCK.components[name].build[0]) for name in ("kubernetes-node", "mysql")}
    assert "apt-get install" in steps["kubernetes-node"]
    assert "COPY" not in steps["kubernetes-node"]
    assert steps["mysql"] == ""


@pytest.mark.parametrize(
    ("saved", "recipes"),
    [
        (_image("mysql", "mysql", "9.7.4"), ["mysql"]),
        (_image("mysql", "mysql", "8.0.33"), ["mysql-conda"]),
        (_image("rabbitmq", "rabbitmq", "4.0.5"), ["rabbitmq"]),
        (_image("redis", "redis", "7.0.15"), ["redis"]),
        (_image("redis", "redis", "7.4.7"), ["redis-conda"]),
        (_image("object-store", "seaweedfs", "4.48", "seaweedfs from a wheel stands in"), ["seaweedfs"]),
        (_image("object-store", "seaweedfs", "4.18", "seaweedfs from a package stands in"), ["seaweedfs-conda"]),
        (_image("traefik", "traefik", "3.7.15"), ["traefik"]),
        (_image("vault", "openbao", "2.7.2"), ["openbao"]),
        (_image("mysql", "mysql", "9.7.4", f"built from packages; {NEWER_ASKED}"), ["mysql"]),
        (_image("mysql", "mysql", "9.7.5", f"mysql:9.7; {NEWER_ASKED}"), [None, None, None, "mysql"]),
        (_image("mysql", "mysql", "8.0.44", "by tag"), [None, None, None, "mysql-conda"]),
    ],
)
def test_saved_data_gets_the_series_that_wrote_it(saved: ResolvedImage, recipes: list[str | None]) -> None:
    ways = ways_to(_LOCK, saved)
    assert not any(way.superseded for way in ways)
    assert [way.build and way.build.recipe for way in ways] == recipes


def test_removed_flag_is_ignored_only_for_a_tag_that_knew_it() -> None:
    newer = _image("mysql", "mysql", "9.7.4")
    assert ignored_flag(newer, "mysql:8.0") == "--default-authentication-plugin"
    assert not [tag for tag in ("8", "8.4", "9", "latest") if ignored_flag(newer, f"mysql:{tag}")]
    assert not ignored_flag(_image("mysql", "mysql", "8.0.33"), "mysql:8.0")


def test_wrong_setting_is_bad_input(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv(VARIABLE, "latest")
    with pytest.raises(BadInput, match="documented or newer"):
        chosen_versions()
