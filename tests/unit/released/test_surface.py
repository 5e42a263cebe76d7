"""What the releases offered still exists: commands, flags, exit codes, keys of files, names to import."""

from __future__ import annotations

import dataclasses
import importlib
import inspect
import json
from pathlib import Path
from pkgutil import resolve_name

import click
import pytest

from scenarios import SCENARIOS
from sim import errors, history, record
from sim.actions.faults.kill import Kill
from sim.cli.app import cli
from sim.cli.docs import pages
from sim.manifests.audit.rules.table import RULES

# Command → its flags, as the first release had them.
_FLAGS = {
    "up": "topology env limits image policies no-policies only stack keep-on-failure json",
    "run": "topology env limits image policies no-policies only essential reuse stack keep minutes jobs seed runtime"
    " strict report",
    "load": "stack url rate duration users mix writing workers bind remote seed hdr json",
    "seed": "stack url seed products email password json",
    "status": "stack json secrets",
    "logs": "stack tail",
    "reset": "stack json",
    "down": "stack all",
    "sweep": "all",
    "doctor": "provision json",
    "list": "json",
    "judge": "strict json",
    "drill": "on yes seed runtime report topology",
    "fault list": "stack json",
    "fault inject": "against one-way delay jitter percent rate cores share for stack",
    "fault heal": "all stack",
    "compare": "scenario metric must-see junit html json repeats only topology env limits seed report",
    "capacity": "rps users env topology calibration calibrate on json",
    "policy table": "topology env json",
    "render compose": "topology env local",
    "render policies": "topology env",
    "render prometheus": "topology env",
    "render contract": "topology",
    "render scenarios": "",
    "images ensure": "lock offline from-source json",
    "images list": "lock json",
    "images lock": "",
    "images export": "lock",
    "images import": "",
}

_RECORD = (
    "run_id started_at environment seed runtime host images scenarios verdict strict stack stacks platform version"
    " servers timeline departures contradictions failed_logs durations"
)
_ROWS = {
    record.ScenarioResult: "name claim section verdict fidelity reason numbers evidence beyond_fidelity contradiction"
    " product_claim needs source observations began_s ended_s stack",
    record.ImageRow: "component documented used digest fidelity software version reason",
    record.ServerRow: "name kind namespace app state address ports fidelity section ready_at_s stack",
    history.Observation: "t_s scenario actor op target outcome detail",
}

_LATER = json.loads(Path(__file__).with_name("released_surface.json").read_text(encoding="utf-8"))
"""What 0.2.0 and 0.3.0 offered, read from those releases; each value is words with spaces between them."""


def _command(words: str) -> click.Command:
    found: click.Command = cli
    for word in words.split():
        assert isinstance(found, click.Group)
        inner = found.get_command(click.Context(found), word)
        assert inner is not None, f"sim {words} is gone"
        found = inner
    return found


@pytest.mark.parametrize("words", _FLAGS)
def test_released_command_still_has_its_flags(words: str) -> None:
    offered = {option for parameter in _command(words).params for option in parameter.opts}
    assert {f"--{flag}" for flag in _FLAGS[words].split()} <= offered


def test_exit_codes_are_unchanged() -> None:
    codes = (
        errors.EXIT_PASS,
        errors.EXIT_PLATFORM_FAILED,
        errors.EXIT_BAD_INPUT,
        errors.EXIT_UNKNOWN,
        errors.EXIT_INTERRUPTED,
    )
    assert codes == (0, 1, 2, 3, 130)


def test_record_and_history_still_have_their_released_keys() -> None:
    assert record.SCHEMA == 1
    for kind, names in {record.Record: _RECORD, **_ROWS}.items():
        assert set(names.split()) <= {field.name for field in dataclasses.fields(kind)}, kind.__name__


def test_commands_of_later_releases_still_have_their_flags() -> None:
    for words, flags in _LATER["commands"].items():
        offered = {option for one in _command(words).params for option in (*one.opts, *one.secondary_opts)}
        assert set(flags.split()) <= offered, words


def test_modules_of_later_releases_still_have_their_names() -> None:
    for module, names in _LATER["names"].items():
        assert set(names.split()) <= set(dir(importlib.import_module(module))), module


def test_faults_are_the_same_classes_under_their_released_module() -> None:
    """A second copy would have classes of its own, which no isinstance accepts."""
    assert resolve_name("sim.faults.kill:Kill") is resolve_name("sim.faults:kill.Kill") is Kill


def test_objects_of_later_releases_still_have_their_members() -> None:
    for name, members in _LATER["members"].items():
        kind = resolve_name(name)
        assert set(members.split()) <= {*dir(kind), *getattr(kind, "__annotations__", ())}, name


def test_released_parameters_keep_their_order_and_new_ones_are_optional() -> None:
    for name, words in _LATER["parameters"].items():
        released, parameters = words.split(), inspect.signature(resolve_name(name)).parameters
        assert set(released) <= parameters.keys(), name
        positional = [one.name for one in parameters.values() if one.kind is not one.KEYWORD_ONLY]
        kept = [one for one in released if one in positional]
        assert positional[: len(kept)] == kept, name
        assert all(one.default is not one.empty for one in parameters.values() if one.name not in released), name


def test_pages_and_audit_rules_of_later_releases_still_exist() -> None:
    assert set(_LATER["pages"].split()) <= pages(Path(__file__).parents[3]).keys()
    assert set(_LATER["audit_rules"].split()) <= {rule.name for rule in RULES}


def test_released_scenario_names_still_exist() -> None:
    """Users select scenarios by name in their CI."""
    released = Path(__file__).with_name("released_scenarios.txt").read_text().split()
    assert not [name for name in released if name not in SCENARIOS]
