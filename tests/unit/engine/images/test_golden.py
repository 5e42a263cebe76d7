"""Snapshots of an initialised MySQL data directory: which files they omit, and what their name depends on."""

from __future__ import annotations

from dataclasses import replace
from pathlib import PurePosixPath

import pytest

from sim.engine.images.golden import _LEFT_OUT, golden_name, left_out
from sim.topology.resolved_image import ResolvedImage
from sim.verdict import Fidelity

IMAGE = ResolvedImage("mysql", "mysql:8.0", "sim/mysql:a", "sha256:a", "mysql", "9.7.4", Fidelity.SAME_SOFTWARE)


@pytest.mark.parametrize(
    "name",
    [
        "mysql/auto.cnf",
        "mysql/host.pid",
        "mysql/binlog.000001",
        "mysql/#innodb_temp/t.ibt",
        "mysql/#ib_16384_0.dblwr",
        "mysql/#innodb_redo/#ib_redo9_tmp",
    ],
)
def test_files_specific_to_one_server_are_left_out_of_the_snapshot(name: str) -> None:
    """Each server started from the snapshot creates its own."""
    assert left_out(PurePosixPath(name), _LEFT_OUT)


@pytest.mark.parametrize("name", ["mysql", "mysql/mysql.ibd", "mysql/#innodb_redo/#ib_redo1", "mysql/shop/auto.cnf"])
def test_data_files_are_kept_in_the_snapshot(name: str) -> None:
    """Names are filtered only at the top of the data directory."""
    assert not left_out(PurePosixPath(name), _LEFT_OUT)


def test_snapshot_name_depends_on_image_digest_and_server_flags() -> None:
    name = golden_name(IMAGE, ("--a",))
    assert golden_name(IMAGE, ("--b",)) != name
    assert golden_name(replace(IMAGE, digest="sha256:b"), ("--a",)) != name
    assert golden_name(replace(IMAGE, reference="elsewhere"), ("--a",)) == name
