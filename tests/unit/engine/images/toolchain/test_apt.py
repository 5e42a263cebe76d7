"""The Debian package mirror that local image builds use."""

from __future__ import annotations

import threading
from collections.abc import Iterator
from functools import partial
from http.server import HTTPServer, SimpleHTTPRequestHandler
from pathlib import Path

import pytest

from sim.engine.images.toolchain.apt import MIRROR_VARIABLE, debian_mirror
from sim.errors import BadInput

_RELEASES = {
    "vendor/debian/dists/trixie/InRelease": "Origin: Vendor\nLabel: Vendor\nCodename: trixie\n",
    "old/debian/dists/bookworm/Release": "Origin: Debian\nLabel: Debian\nCodename: bookworm\n",
    "mirror/debian/dists/trixie/Release": "Origin: Debian\nLabel: Debian\nSuite: stable\nCodename: trixie\n",
}


@pytest.fixture(autouse=True)
def _no_mirror_is_named(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delenv(MIRROR_VARIABLE, raising=False)
    monkeypatch.setenv("no_proxy", "127.0.0.1")


@pytest.fixture
def archives(tmp_path_factory: pytest.TempPathFactory) -> Iterator[str]:
    """The URL of a server with the Release files above."""
    root = tmp_path_factory.mktemp("archives")
    for name, text in _RELEASES.items():
        (root / name).parent.mkdir(parents=True)
        (root / name).write_text(text)
    with HTTPServer(("127.0.0.1", 0), partial(SimpleHTTPRequestHandler, directory=root)) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,)).start()
        yield f"http://127.0.0.1:{server.server_port}"
        server.shutdown()


def _write_apt_sources(folder: Path, **files: str) -> Path:
    (folder / "sources.list.d").mkdir()
    for name, text in files.items():
        place = folder / "sources.list" if name == "list" else folder / "sources.list.d" / name.replace("_", ".")
        place.write_text(text)
    return folder


@pytest.mark.parametrize(
    ("files", "mirror"),
    [
        ({"list": "deb http://mirror.example/debian/ bookworm main\n"}, "http://mirror.example/debian"),
        ({"list": "# deb http://old.example/debian stable main\n"}, ""),
        (
            {"list": "deb [arch=amd64 signed-by=/k.gpg] https://m.example/debian trixie main contrib # ours\n"},
            "https://m.example/debian",
        ),
        ({"list": "deb http://s.example/debian-security bookworm-security main\n"}, ""),
        ({"list": "deb http://m.example/debian bookworm-updates main\n"}, ""),
        ({"list": "deb http://archive.ubuntu.com/ubuntu noble main\n"}, ""),
        (
            {"list": "deb cdrom:[Debian]/ bookworm main\ndeb-src http://m.example/debian bookworm main\n"},
            "",
        ),
        ({"list": "deb http://third.example/debian ./\n"}, ""),
        (
            {
                "debian_sources": "Types: deb\n# a comment\nURIs: http://m.example/debian\n"
                "Suites: bookworm bookworm-updates\nComponents: main\n"
            },
            "http://m.example/debian",
        ),
        (
            {"a_sources": "Types: deb\nEnabled: no\nURIs: http://off.example/debian\nSuites: sid\nComponents: main\n"},
            "",
        ),
        (
            {
                "a_sources": "Types: deb-src deb\nURIs:\n http://one.example/debian\n http://two.example/debian\n"
                "Suites: sid\nComponents: main\n"
            },
            "http://one.example/debian",
        ),
        ({}, ""),
    ],
)
def test_debian_mirror_is_read_from_the_machines_apt_sources(
    files: dict[str, str], mirror: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """In both formats, one-line and deb822; only an archive with Debian's main suites is used."""
    monkeypatch.setattr("sim.engine.images.toolchain.apt._serves_debian", lambda *_: True)
    assert debian_mirror(_write_apt_sources(tmp_path, **files)) == mirror


def test_without_apt_configuration_no_mirror_is_set(tmp_path: Path) -> None:
    """The build then uses the base image's own mirror."""
    assert debian_mirror(tmp_path / "none") == ""


@pytest.mark.parametrize("has_mirror", [True, False])
def test_only_an_archive_with_debians_own_release_is_a_mirror(
    archives: str, tmp_path: Path, *, has_mirror: bool
) -> None:
    """A vendor's list is read before debian.sources, and on Ubuntu it is all that ends in /debian."""
    others = (f"{archives}/vendor", f"{archives}/old", "http://127.0.0.1:1")
    files = {"vendor_list": "".join(f"deb {uri}/debian trixie main\n" for uri in others)}
    if has_mirror:
        files["debian_sources"] = f"Types: deb\nURIs: {archives}/mirror/debian\nSuites: trixie\nComponents: main\n"
    assert debian_mirror(_write_apt_sources(tmp_path, **files)) == (f"{archives}/mirror/debian" if has_mirror else "")


def test_a_named_mirror_is_taken_as_it_is(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv(MIRROR_VARIABLE, "https://packages.example/debian-remote/")
    assert debian_mirror(tmp_path) == "https://packages.example/debian-remote"
    monkeypatch.setenv(MIRROR_VARIABLE, "packages.example/debian")
    with pytest.raises(BadInput, match=MIRROR_VARIABLE):
        debian_mirror(tmp_path)
