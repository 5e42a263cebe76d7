"""The Debian package mirror that local image builds use."""

from __future__ import annotations

from pathlib import Path

import pytest

from sim.backends.images.apt import debian_mirror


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
    files: dict[str, str], mirror: str, tmp_path: Path
) -> None:
    """In both formats, one-line and deb822; only an archive with Debian's main suites is used."""
    assert debian_mirror(_write_apt_sources(tmp_path, **files)) == mirror


def test_without_apt_configuration_no_mirror_is_set(tmp_path: Path) -> None:
    """The build then uses the base image's own mirror."""
    assert debian_mirror(tmp_path / "none") == ""
