"""Compiled templates are kept in the user's cache, which never changes a page."""

from __future__ import annotations

from pathlib import Path

import pytest

from sim.report.page import Pages


@pytest.fixture
def cache(tmp_path, monkeypatch) -> Path:
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    return tmp_path / "cache"


def _page(folder: Path, template: str = "Hello, {{ name }}") -> str:
    (folder / "page.j2").write_text(template)
    (folder / "page.css").write_text("")
    return Pages(folder, "page.css").write("page.j2", name="<you>")


def test_a_template_is_compiled_once(tmp_path, cache, monkeypatch):
    first = _page(tmp_path)
    monkeypatch.delattr("jinja2.Environment.compile")

    assert _page(tmp_path) == first == "Hello, &lt;you&gt;"
    assert len(list(cache.glob("sim/templates/*"))) == 1


@pytest.mark.usefixtures("cache")
def test_a_changed_template_is_compiled_again(tmp_path):
    _page(tmp_path)

    assert _page(tmp_path, "Bye, {{ name }}") == "Bye, &lt;you&gt;"


@pytest.mark.parametrize("kept_bytes", [0, 20, 100])
def test_a_truncated_cache_file_is_ignored(tmp_path, cache, kept_bytes):
    first = _page(tmp_path)
    (file,) = cache.glob("sim/templates/*")
    file.write_bytes(file.read_bytes()[:kept_bytes])

    assert _page(tmp_path) == first


def test_a_page_is_written_where_no_cache_can_be(tmp_path, cache):
    cache.write_text("a file in place of the folder")

    assert _page(tmp_path) == "Hello, &lt;you&gt;"
