"""The patterns of ``.dockerignore`` mean what they mean to BuildKit."""

from __future__ import annotations

from pathlib import PurePath

import pytest

from sim.engine.images.ignored_files import Patterns, ignored_in
from sim.support.settings.image_build import Build
from tests.unit.samples.ignored_files import FILES, KEPT


@pytest.mark.parametrize("text", KEPT)
def test_the_files_that_are_kept(tmp_path, text):
    (tmp_path / ".dockerignore").write_bytes(text.encode())
    ignored = ignored_in(Build(tmp_path))
    assert {file for file in FILES if not ignored.matches(PurePath(file))} == KEPT[text]


def test_the_file_of_a_dockerfile_replaces_that_of_the_context(tmp_path):
    (tmp_path / ".dockerignore").write_text("a")
    (tmp_path / "web.Dockerfile.dockerignore").write_text("b")
    for dockerfile, ignored in (("Dockerfile", ["a"]), ("web.Dockerfile", ["b"])):
        patterns = ignored_in(Build(tmp_path, dockerfile))
        assert [file for file in "ab" if patterns.matches(PurePath(file))] == ignored


def test_a_malformed_pattern_leaves_the_others():
    patterns = Patterns(["[z-a]", "[", "!", "\\", "b"])
    assert [file for file in "abz" if patterns.matches(PurePath(file))] == ["b"]
