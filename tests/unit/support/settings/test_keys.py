"""A table is read by the keys that its class declares."""

from __future__ import annotations

import math
from pathlib import Path

import pytest

from sim.errors import BadInput
from sim.support.settings.keys import read_fields
from sim.support.settings.objectives import Objective
from sim.support.settings.project import read_project
from sim.support.settings.syncs import Sync
from sim.support.settings.toml_lines import KeyPath

_WHERE = KeyPath(Path("sim.toml"), "", ("table",))
_SYNC = {"into": "web", "path": "src", "target": "/app"}


def test_a_value_goes_to_the_field_that_declares_its_key() -> None:
    fields = read_fields(Sync, {**_SYNC, "exec": "true", "ignore": ["a"]}, _WHERE)
    assert (fields["command"], fields["ignore"]) == (("sh", "-c", "true"), ("a",))


@pytest.mark.parametrize("name", ["command", "include"])
def test_the_name_of_a_field_is_not_always_a_key(name: str) -> None:
    with pytest.raises(BadInput, match=f"{name} is not a setting"):
        read_fields(Sync, {**_SYNC, name: ["a"]}, _WHERE)


def test_a_whole_number_stays_one() -> None:
    assert repr(read_fields(Objective, {"p99_ms": 50}, _WHERE)["p99_ms"]) == "50"


@pytest.mark.parametrize("number", [math.inf, math.nan, True, "50"])
def test_a_number_must_be_a_finite_one(number: object) -> None:
    with pytest.raises(BadInput, match="p99_ms cannot be"):
        read_fields(Objective, {"p99_ms": number}, _WHERE)


def test_a_nul_character_is_rejected_within_a_list() -> None:
    with pytest.raises(BadInput, match="ignore cannot be"):
        read_fields(Sync, {**_SYNC, "ignore": ["a\0"]}, _WHERE)


def test_the_repr_of_a_project_has_no_value_of_set_or_supply(tmp_path: Path) -> None:
    file = tmp_path / "sim.toml"
    file.write_text(
        'supply = {values = {app = {PIN = "hunter-two"}}, servers = {DB = {password = "hunter-two"}}}\n'
        'deployments.live = {paths = ["."], set = {PIN = "hunter-two"}}'
    )
    project = read_project(file)
    assert "hunter-two" not in repr((project, project.supply.servers, project.deployments["live"].files))
