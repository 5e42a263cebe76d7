"""The order in which image sources are tried, and the keys by which built images are found again."""

from __future__ import annotations

from collections.abc import Iterable

import pytest

from sim.engine.images import recipe
from sim.engine.images.candidate import Candidate, base_key, candidates
from sim.engine.images.lock import LOCK_FILE, Lock, load_lock, parse_lock, with_digests
from sim.engine.images.reference import pinned, registry_of, repository_of
from sim.engine.images.resolution import (
    ImageUnavailableError,
    PresentImage,
    eligible_candidates,
    find_present,
    obtain_best,
)
from sim.errors import RigError
from sim.verdict import Fidelity

DIGEST = "sha256:" + "0123456789abcdef" * 4
NOTHING: frozenset[str] = frozenset()


@pytest.fixture(autouse=True)
def _on_x86(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("sim.engine.images.candidate.machine", lambda: "x86_64")


def _locked(component: str) -> Lock:
    return parse_lock(with_digests(LOCK_FILE.read_text(), {component: DIGEST}), "locked")


def _source(candidate: Candidate) -> str:
    return candidate.pull or (candidate.build.recipe if candidate.build else "?")


class ImageSources:
    """A container engine and its registries in memory: local images, obtainable ones, and what was tried."""

    def __init__(
        self, local: Iterable[str] = (), obtainable: Iterable[str] = (), pulled_by_others: Iterable[str] = ()
    ) -> None:
        self.local, self.obtainable, self.pulled_by_others = set(local), set(obtainable), set(pulled_by_others)
        self.tried: list[str] = []

    def present(self, candidate: Candidate) -> PresentImage | None:
        return PresentImage(candidate.name, "sha256:x", "1.0") if _source(candidate) in self.local else None

    def pulled_before(self, candidate: Candidate) -> str | None:
        return "sha256:z" if _source(candidate) in self.pulled_by_others else None

    def obtain(self, candidate: Candidate) -> PresentImage:
        self.tried.append(_source(candidate))
        if _source(candidate) not in self.obtainable:
            raise ImageUnavailableError("not to be had", "its log")
        return PresentImage(candidate.name, "sha256:y", "2.0")


def test_image_sources_are_tried_in_order_documented_mirrors_recipe_stand_in() -> None:
    sources, progress = ImageSources(obtainable=["mariadb"]), list[str]()
    image = obtain_best(candidates(load_lock(), "mysql"), sources, sources, NOTHING, progress.append)
    assert sources.tried == [
        "mysql:8.0",
        "public.ecr.aws/docker/library/mysql:8.0",
        "mirror.gcr.io/library/mysql:8.0",
        "mysql-conda",
        "mysql",
        "mariadb",
    ]
    assert (image.software, image.fidelity) == ("mariadb", Fidelity.STAND_IN)
    assert "stands in for mysql:8.0" in image.reason
    assert len(progress) == 5


def test_error_for_an_unavailable_image_names_every_source_and_the_last_log() -> None:
    sources = ImageSources()
    with pytest.raises(RigError) as caught:
        obtain_best(candidates(load_lock(), "redis"), sources, sources, NOTHING, lambda _line: None)
    assert all(word in caught.value.what for word in ("redis:7-alpine", "mirror.gcr.io", "recipe redis"))
    assert caught.value.evidence == "its log"


def test_present_documented_image_is_preferred_to_a_present_local_build() -> None:
    image = find_present(candidates(load_lock(), "mysql"), ImageSources(local=["mysql", "mysql:8.0"]))
    assert image is not None
    assert image.fidelity is Fidelity.DOCUMENTED


def test_documented_image_pulled_by_the_user_replaces_a_present_local_build() -> None:
    """``as_it_is`` only reports, so it still names the build that is in use."""
    ordered = candidates(load_lock(), "mysql")
    sources = ImageSources(local=["mysql-conda"], pulled_by_others=["mysql:8.0"])
    assert find_present(ordered, sources) is None
    listed = find_present(ordered, sources, as_it_is=True)
    assert listed is not None
    assert listed.fidelity is Fidelity.SAME_SOFTWARE


def test_present_stand_in_is_not_used_while_the_same_software_may_be_built() -> None:
    assert find_present(candidates(load_lock(), "mysql"), ImageSources(local=["mariadb"])) is None
    sources = ImageSources(local=["mariadb"], obtainable=["mysql"])
    assert obtain_best(candidates(load_lock(), "mysql"), sources, sources, NOTHING, lambda _l: None).software == "mysql"


def test_present_stand_in_is_used_if_better_builds_are_made_only_on_request(monkeypatch: pytest.MonkeyPatch) -> None:
    """On Arm, where no package of MinIO is locked, it is built from source only if the user asks for it."""
    monkeypatch.setattr("sim.engine.images.candidate.machine", lambda: "aarch64")
    image = find_present(candidates(load_lock(), "object-store"), ImageSources(local=["seaweedfs"]))
    assert image is not None
    assert (image.software, image.fidelity) == ("seaweedfs", Fidelity.STAND_IN)


def test_source_build_is_made_only_on_request_and_then_without_fallback(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("sim.engine.images.candidate.machine", lambda: "aarch64")
    ordered = candidates(load_lock(), "object-store")
    sources = ImageSources(obtainable=["seaweedfs", "minio"])
    assert obtain_best(ordered, sources, sources, NOTHING, lambda _l: None).software == "seaweedfs"
    assert "minio" not in sources.tried
    requested = frozenset({"minio"})
    assert (
        obtain_best(eligible_candidates(ordered, requested), sources, sources, requested, lambda _l: None).software
        == "minio"
    )
    assert [_source(candidate) for candidate in eligible_candidates(ordered, requested)][-1] == "minio"


def test_mirrored_image_counts_as_documented_only_with_a_locked_digest() -> None:
    """A tag on a mirror does not prove that it is the same image."""
    for lock, fidelity in ((load_lock(), Fidelity.SAME_SOFTWARE), (_locked("mysql"), Fidelity.DOCUMENTED)):
        mirror = candidates(lock, "mysql")[1]
        assert mirror.fidelity is fidelity
    assert candidates(_locked("mysql"), "mysql")[1].pull == f"public.ecr.aws/docker/library/mysql@{DIGEST}"
    assert candidates(_locked("mysql"), "mysql")[0].reason == ""


def test_image_that_the_document_does_not_name_never_counts_as_documented() -> None:
    """The document installs monitoring by a Helm chart, so its images are our choice."""
    for candidate in candidates(load_lock(), "prometheus"):
        assert candidate.fidelity is Fidelity.SAME_SOFTWARE
        assert "the document names no image" in candidate.reason
        assert candidate.documented == ""


def test_recipe_key_depends_on_recipe_files_lock_entry_and_base_but_not_on_notes(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    lock = load_lock()
    entry = lock.component("redis").build[0]
    before = recipe.recipe_key(entry, base_key(lock))
    assert recipe.recipe_key(entry, "another base") != before
    assert recipe.recipe_key(entry.model_copy(update={"made_from": "elsewhere"}), base_key(lock)) != before
    assert base_key(lock.model_copy(update={"base": lock.base.model_copy(update={"note": "x"})})) == base_key(lock)
    files = dict(recipe.recipe_files(entry))
    monkeypatch.setattr(recipe, "recipe_files", lambda _entry: files | {"extra": LOCK_FILE})
    assert recipe.recipe_key(entry, base_key(lock)) != before


def test_alert_sink_recipe_includes_the_sinks_source() -> None:
    """A changed source therefore leads to a new image."""
    entry = load_lock().component("alert-sink").build[0]
    assert "def main()" in recipe.recipe_files(entry)["sink.py"].read_text()


@pytest.mark.parametrize(
    ("reference", "registry", "repository"),
    [
        ("mysql:8.0", "docker.io", "mysql"),
        ("minio/minio:latest", "docker.io", "minio/minio"),
        ("quay.io/minio/minio:latest", "quay.io", "quay.io/minio/minio"),
        ("127.0.0.1:5000/a/b", "127.0.0.1:5000", "127.0.0.1:5000/a/b"),
        ("localhost/a:1", "localhost", "localhost/a"),
    ],
)
def test_image_references_are_parsed_as_the_engine_parses_them(reference: str, registry: str, repository: str) -> None:
    """A port is not a tag, and a first part with a dot or a port is a registry."""
    assert (registry_of(reference), repository_of(reference)) == (registry, repository)
    assert pinned(reference, DIGEST) == f"{repository}@{DIGEST}"
    assert pinned(reference, None) == reference


def test_superseded_build_runs_where_it_is_present_and_is_never_made() -> None:
    """An archive of an earlier release has it, on a machine that may reach no package."""
    ordered = candidates(load_lock(), "traefik")
    imported = ImageSources(local=["traefik"])
    assert find_present(ordered, imported) is None
    assert obtain_best(ordered, imported, imported, NOTHING, lambda _l: None).reference == ordered[-1].name
    assert find_present(ordered, imported, as_it_is=True) is not None
    blank = ImageSources(obtainable=["traefik"])
    with pytest.raises(RigError):
        obtain_best(ordered, blank, blank, NOTHING, lambda _l: None)
    assert blank.tried[-1] == "traefik-conda"


@pytest.mark.parametrize(("tested", "named"), [("7.4.7", True), ("2.0", False)])
def test_pulled_version_that_sim_was_not_tested_with_is_named(tested: str, *, named: bool) -> None:
    lock = parse_lock(LOCK_FILE.read_text().replace("7.0.15, 7.2.11, 7.4.7", f"'{tested}'"), "lock")
    sources = ImageSources(obtainable=["redis:7-alpine"])
    image = obtain_best(candidates(lock, "redis"), sources, sources, NOTHING, lambda _l: None)
    assert image.reason.endswith("; sim was not tested with redis 2.0, only with 7.4.7") is named
    assert ("not tested" in image.reason) is named
