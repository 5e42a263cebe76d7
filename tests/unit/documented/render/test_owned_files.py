"""Rendering writes through no link, and says when it cannot write."""

from __future__ import annotations

from pathlib import Path

import pytest

from sim.documented.render.owned_files import write_owned
from sim.errors import BadInput


def test_link_in_the_place_of_a_rendered_file_is_not_written_through(tmp_path: Path) -> None:
    write_owned(tmp_path, {"k8s/web.yaml": "replicas: 1\n"}, "sim")
    write_owned(tmp_path, {"k8s/web.yaml": "replicas: 2\n"}, "sim")
    elsewhere = (tmp_path / "k8s/web.yaml").rename(tmp_path / "elsewhere.yaml")
    (tmp_path / "k8s/web.yaml").symlink_to(elsewhere)
    with pytest.raises(BadInput, match="Nothing was written"):
        write_owned(tmp_path, {"k8s/web.yaml": "replicas: 3\n"}, "sim")
    assert elsewhere.read_text().endswith("replicas: 2\n")


def test_file_in_the_place_of_a_folder_stays_and_is_bad_input(tmp_path: Path) -> None:
    (tmp_path / "k8s").write_text("mine")
    with pytest.raises(BadInput, match="cannot be written"):
        write_owned(tmp_path, {"k8s/web.yaml": ""}, "sim")
    assert (tmp_path / "k8s").read_text() == "mine"
