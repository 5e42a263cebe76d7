"""A program from conda-forge: only the locked file, and only from that channel."""

from __future__ import annotations

import hashlib
from pathlib import Path

import pytest

from sim.backends.images.conda import conda_binary, conda_programs
from sim.backends.images.resolution import ImageUnavailableError

_PACKAGE = "thing=1.0=h0_0"
_SHA256 = hashlib.sha256(b"program").hexdigest()
_MICROMAMBA = """#!/bin/sh
echo "$@" > "$0.arguments"
while [ "$1" != --prefix ]; do shift; done
/bin/mkdir -p "$2/bin" && printf program > "$2/bin/thing"
"""


@pytest.fixture
def micromamba(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """The only program on the PATH. It installs ``thing``."""
    path = tmp_path / "micromamba"
    path.write_text(_MICROMAMBA)
    path.chmod(0o755)
    monkeypatch.setenv("PATH", str(tmp_path))
    return path


def test_locked_program_is_taken_from_conda_forge_alone(micromamba: Path, tmp_path: Path) -> None:
    assert conda_binary(_PACKAGE, "thing", tmp_path, sha256=_SHA256).read_text() == "program"
    assert "--override-channels --channel conda-forge" in micromamba.with_suffix(".arguments").read_text()


@pytest.mark.usefixtures("micromamba")
def test_each_of_several_programs_is_checked(tmp_path: Path) -> None:
    with pytest.raises(ImageUnavailableError, match="no program 'other'"):
        conda_programs(_PACKAGE, {"thing": _SHA256, "other": _SHA256}, tmp_path)


@pytest.mark.usefixtures("micromamba")
@pytest.mark.parametrize(
    ("name", "sha256", "reason"),
    [("thing", "0" * 64, "not the locked file"), ("thing", None, "no checksum"), ("other", _SHA256, "no program")],
)
def test_any_other_file_is_refused(tmp_path: Path, name: str, sha256: str | None, reason: str) -> None:
    with pytest.raises(ImageUnavailableError, match=reason):
        conda_binary(_PACKAGE, name, tmp_path, sha256=sha256)
