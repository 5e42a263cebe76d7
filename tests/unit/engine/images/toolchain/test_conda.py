"""A program from conda-forge: only the locked file, and only from that channel."""

from __future__ import annotations

import functools
import hashlib
import http.server
import io
import tarfile
import threading
from collections.abc import Iterator
from pathlib import Path

import pytest

from sim.engine.images.resolution import ImageUnavailableError
from sim.engine.images.toolchain.conda import conda_binary, conda_programs
from sim.errors import RigError
from sim.support import conda_forge

_PACKAGE, _FILE = "thing=1.0=h0_0", "linux-64/thing-1.0-h0_0.tar.bz2"
_SHA256 = hashlib.sha256(b"program").hexdigest()


@pytest.fixture(autouse=True)
def package(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Path]:
    """On a mirror that has no index. It holds ``thing``."""
    path = tmp_path / "mirror" / "conda-forge" / _FILE
    path.parent.mkdir(parents=True)
    with tarfile.open(path, "w:bz2") as archive:
        member = tarfile.TarInfo("bin/thing")
        member.size, member.mode = len(b"program"), 0o755
        archive.addfile(member, io.BytesIO(b"program"))
    monkeypatch.setattr("sim.engine.images.toolchain.conda.machine", lambda: "x86_64")
    handler = functools.partial(http.server.SimpleHTTPRequestHandler, directory=str(tmp_path / "mirror"))
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), handler) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        monkeypatch.setenv(conda_forge.MIRROR_VARIABLE, f"http://127.0.0.1:{server.server_port}")
        yield path
        server.shutdown()


def test_locked_program_is_taken_without_an_index(tmp_path: Path) -> None:
    program = conda_binary(_PACKAGE, "thing", tmp_path, sha256=_SHA256)
    assert program.read_text() == "program"
    assert program.stat().st_mode & 0o100


def test_each_of_several_programs_is_checked(tmp_path: Path) -> None:
    with pytest.raises(ImageUnavailableError, match="no program 'other'"):
        conda_programs(_PACKAGE, {"thing": _SHA256, "other": _SHA256}, tmp_path)


@pytest.mark.parametrize(
    ("name", "sha256", "reason"),
    [("thing", "0" * 64, "its locked checksum"), ("thing", None, "no checksum"), ("other", _SHA256, "no program")],
)
def test_any_other_file_is_refused(tmp_path: Path, name: str, sha256: str | None, reason: str) -> None:
    with pytest.raises(ImageUnavailableError, match=reason):
        conda_binary(_PACKAGE, name, tmp_path, sha256=sha256)


def test_package_that_the_channel_lacks_is_named(tmp_path: Path) -> None:
    with pytest.raises(ImageUnavailableError, match="thing=2=h0_0 could not be downloaded"):
        conda_binary("thing=2=h0_0", "thing", tmp_path, sha256=_SHA256)


def test_package_that_is_unpacked_as_it_arrives_is_checked(package: Path, tmp_path: Path) -> None:
    conda_forge.download_unpacked(_FILE, conda_forge.sha256_of(package), tmp_path / "right")
    with pytest.raises(RigError, match="its locked checksum"):
        conda_forge.download_unpacked(_FILE, "0" * 64, tmp_path / "wrong")
