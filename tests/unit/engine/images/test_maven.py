"""Locked jars come from the mirror of the user's Maven settings, and only with their checksums."""

from __future__ import annotations

import hashlib
import threading
from functools import partial
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer

import pytest

from sim.engine.images.resolution import ImageUnavailableError
from sim.engine.images.toolchain.maven import locked_jars, repository_url

_SHA256 = hashlib.sha256(b"classes").hexdigest()


def _settings(home, **urls):
    mirrors = "".join(f"<mirror><mirrorOf>{of}</mirrorOf><url>{url}</url></mirror>" for of, url in urls.items())
    (home / ".m2").mkdir()
    path = home / ".m2" / "settings.xml"
    path.write_text(f'<settings xmlns="urn:settings"><mirrors>{mirrors}</mirrors></settings>')
    return path


@pytest.fixture
def download(tmp_path, monkeypatch):
    (tmp_path / "group").mkdir()
    (tmp_path / "group" / "a.jar").write_bytes(b"classes")
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.setenv("no_proxy", "*")

    def of(line):
        (tmp_path / "jars.txt").write_text(f"{line}\n")
        return locked_jars(tmp_path / "jars.txt", tmp_path)

    with ThreadingHTTPServer(("127.0.0.1", 0), partial(SimpleHTTPRequestHandler, directory=tmp_path)) as mirror:
        _settings(tmp_path, central=f"http://127.0.0.1:{mirror.server_port}/")
        threading.Thread(target=mirror.serve_forever, args=(0.01,)).start()
        yield of
        mirror.shutdown()


def test_a_jar_comes_from_the_mirror(download):
    assert [jar.read_bytes() for jar in download(f"{_SHA256}  group/a.jar")] == [b"classes"]


@pytest.mark.parametrize(
    ("line", "reason"), [(f"{'0' * 64}  group/a.jar", "locked checksum"), (f"{_SHA256}  group/b.jar", "downloaded")]
)
def test_another_jar_or_none_makes_the_image_unavailable(download, line, reason):
    with pytest.raises(ImageUnavailableError, match=reason):
        download(line)


@pytest.mark.parametrize(
    ("mirrors", "url"),
    [({"*": "any", "own,central": "named"}, "named"), ({"*": "any"}, "any"), ({"*,!central": "any"}, "")],
)
def test_the_mirror_is_chosen_as_maven_does(tmp_path, mirrors, url):
    assert repository_url(_settings(tmp_path, **mirrors)) == (url or repository_url(tmp_path / "none.xml"))
