"""``sim render`` loses no file that the user wrote or edited, and leaves no copies of its own."""

from __future__ import annotations

from pathlib import Path

import pytest
from click.testing import CliRunner

from sim.cli.render import render

_FILES = {
    "compose": "compose.yaml",
    "prometheus": "prometheus.yml",
    "boards": "ecommerce-overview.json",
    "policies": "monitoring.yaml",
    "contract": "CONTRACT.md",
}


@pytest.fixture
def folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    (tmp_path / "out").mkdir()
    return tmp_path / "out"


def _render(command: str, folder: Path, *options: str) -> None:
    assert CliRunner().invoke(render, [command, str(folder), *options], catch_exceptions=False).exit_code == 0


@pytest.mark.parametrize("command", _FILES)
def test_the_users_file_and_a_later_edit_are_both_kept(command: str, folder: Path) -> None:
    file = folder / _FILES[command]
    file.write_text("mine")
    _render(command, folder)
    rendered = file.read_text()
    file.write_text(f"{rendered}# edited")
    _render(command, folder)
    copies = {copy.name: copy.read_text() for copy in folder.glob("*.orig")}
    assert copies == {f"{file.name}.orig": "mine", f"{file.name}.2.orig": f"{rendered}# edited"}
    assert file.read_text() == rendered


def test_what_sim_has_rendered_is_replaced_without_a_copy(folder: Path) -> None:
    _render("compose", folder)
    first = (folder / "compose.yaml").read_text()
    _render("compose", folder, "--env", "staging")
    assert (folder / "compose.yaml").read_text() != first
    assert list(folder.glob("*.orig")) == []
