"""kubectl, helm and micromamba: the user's own, else the locked package from a channel on loopback."""

from __future__ import annotations

import functools
import http.server
import io
import subprocess
import tarfile
import threading
from collections.abc import Iterator
from pathlib import Path

import pytest

from sim.errors import RigError
from sim.support import conda_forge, programs
from sim.support.programs import program_path

_SCRIPT = b"#!/bin/sh\necho fetched\n"


@pytest.fixture
def package(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Path]:
    """The locked package of helm, on a mirror. PATH is empty."""
    file = f"{conda_forge.this_platform()}/helm-1-0.tar.bz2"
    path = tmp_path / "mirror" / "conda-forge" / file
    path.parent.mkdir(parents=True)
    with tarfile.open(path, "w:bz2") as archive:
        member = tarfile.TarInfo("bin/helm")
        member.size = len(_SCRIPT)
        archive.addfile(member, io.BytesIO(_SCRIPT))
    locked = programs._Package("helm", "1", {file: conda_forge.sha256_of(path)})
    monkeypatch.setattr(programs, "_PACKAGES", {"helm": locked})
    handler = functools.partial(http.server.SimpleHTTPRequestHandler, directory=str(tmp_path / "mirror"))
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), handler) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        monkeypatch.setenv(conda_forge.MIRROR_VARIABLE, f"http://127.0.0.1:{server.server_port}")
        monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
        monkeypatch.setenv("PATH", str(tmp_path / "bin"))
        yield path
        server.shutdown()


def test_program_is_fetched_once(package: Path) -> None:
    path = program_path("helm")
    assert subprocess.check_output([path]) == b"fetched\n"
    package.unlink()
    assert list(program_path("helm").parent.iterdir()) == [path]


@pytest.mark.usefixtures("package")
def test_the_users_own_program_comes_first(tmp_path: Path) -> None:
    own = tmp_path / "bin" / "helm"
    own.parent.mkdir()
    own.touch(0o755)
    assert program_path("helm") == own


def test_package_with_another_checksum_is_refused_and_not_kept(package: Path, tmp_path: Path) -> None:
    package.write_bytes(package.read_bytes() + b"\0")
    with pytest.raises(RigError, match="its locked checksum"):
        program_path("helm")
    assert not [path for path in (tmp_path / "cache").rglob("*") if path.is_file()]


def test_failed_download_says_what_to_install(package: Path) -> None:
    package.unlink()
    with pytest.raises(RigError, match=r"(?s)helm is not in PATH.*404.*install helm"):
        program_path("helm")
