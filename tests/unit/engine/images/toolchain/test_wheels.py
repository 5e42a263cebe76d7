"""Python libraries of the services' image: pinned by hash, checked on every use, and cached."""

from __future__ import annotations

import hashlib
import re
import zipfile
from pathlib import Path

import pytest

from sim.engine.images import recipe
from sim.engine.images.candidate import candidates
from sim.engine.images.lock import RECIPES, load_lock
from sim.engine.images.recipe import recipe_files
from sim.engine.images.resolution import ImageUnavailableError
from sim.engine.images.toolchain.wheels import locked_wheels

WHEEL = "thing-1.0-py3-none-any.whl"


@pytest.fixture
def package_index(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """The only place where pip finds anything: a folder with one wheel. The user's cache is empty."""
    folder = tmp_path / "shop"
    folder.mkdir()
    with zipfile.ZipFile(folder / WHEEL, "w") as wheel:
        wheel.writestr("thing.py", "VALUE = 1\n")
        wheel.writestr("thing-1.0.dist-info/METADATA", "Metadata-Version: 2.1\nName: thing\nVersion: 1.0\n")
        wheel.writestr("thing-1.0.dist-info/WHEEL", "Wheel-Version: 1.0\nRoot-Is-Purelib: true\nTag: py3-none-any\n")
        wheel.writestr("thing-1.0.dist-info/RECORD", "")
    monkeypatch.setenv("PIP_NO_INDEX", "1")
    monkeypatch.setenv("PIP_FIND_LINKS", str(folder))
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    return folder


def _requirements(package_index: Path, sha256: str | None = None) -> Path:
    path = package_index.parent / "requirements.txt"
    digest = sha256 or hashlib.sha256((package_index / WHEEL).read_bytes()).hexdigest()
    path.write_text(f"thing==1.0 \\\n    --hash=sha256:{digest}\n")
    return path


def test_wheels_are_downloaded_once_and_then_taken_from_the_cache(package_index: Path) -> None:
    requirements, progress = _requirements(package_index), list[str]()
    first = locked_wheels(requirements, "3.13", progress.append)
    (package_index / WHEEL).unlink()
    assert locked_wheels(requirements, "3.13", progress.append) == first
    assert list(first) == [WHEEL]
    assert progress == ["downloading 1 Python wheels"]


def test_damaged_wheel_in_the_cache_is_downloaded_again(package_index: Path) -> None:
    requirements = _requirements(package_index)
    cached = locked_wheels(requirements, "3.13", print)[WHEEL]
    original = cached.read_bytes()
    cached.write_bytes(original + b"x")
    assert locked_wheels(requirements, "3.13", print)[WHEEL].read_bytes() == original


def test_wheel_with_another_hash_than_locked_is_refused_and_not_cached(package_index: Path) -> None:
    requirements = _requirements(package_index, "0" * 64)
    for _ in range(2):
        with pytest.raises(ImageUnavailableError, match="pip could not download the wheels") as caught:
            locked_wheels(requirements, "3.13", print)
        assert "hash" in caught.value.evidence.lower()


def test_error_for_a_missing_wheel_quotes_pip(package_index: Path) -> None:
    requirements = _requirements(package_index)
    (package_index / WHEEL).unlink()
    with pytest.raises(ImageUnavailableError) as caught:
        locked_wheels(requirements, "3.13", print)
    assert "thing==1.0" in caught.value.evidence


def test_every_library_of_the_services_is_pinned_by_version_and_hash() -> None:
    text = (RECIPES / "service" / "requirements.txt").read_text()
    entries = re.split(r"^(?=[a-z0-9])", text, flags=re.MULTILINE)[1:]
    assert len(entries) > 10
    for entry in entries:
        assert re.match(r"[a-z0-9._-]+==[0-9][^ ]* \\\n(\s+--hash=sha256:[0-9a-f]{64}( \\)?\n)+$", entry), entry


def test_service_image_contains_only_the_services_package_and_the_version() -> None:
    [build] = load_lock().component("service").build
    ours = {name for name in recipe_files(build) if name.startswith("sim/")}
    assert {"sim/__init__.py", "sim/services/__init__.py", "sim/services/contract/events.py"} <= ours
    assert any(name.endswith(".sql") for name in ours)
    assert all(name == "sim/__init__.py" or name.startswith("sim/services/") for name in ours)
    assert not [name for name in ours if "__pycache__" in name]


def test_service_image_name_changes_with_service_code_but_not_with_pycache(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    package = tmp_path / "sim"
    (package / "services" / "orders").mkdir(parents=True)
    for name in ("__init__.py", "services/__init__.py", "services/orders/service.py"):
        (package / name).write_text("")
    monkeypatch.setattr(recipe, "_PACKAGE", package)

    def name() -> str:
        return candidates(load_lock(), "service")[0].name

    before = name()
    (package / "services" / "__pycache__").mkdir()
    (package / "services" / "__pycache__" / "x.pyc").write_bytes(b"x")
    assert name() == before
    (package / "services" / "orders" / "service.py").write_text("CHANGED = True\n")
    assert name() != before
