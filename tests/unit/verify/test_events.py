"""The typed events describe every line that a real verification has recorded."""

from __future__ import annotations

import pkgutil
from dataclasses import fields
from importlib import import_module

import pytest

from sim.history import Observation, Outcome, read_history
from sim.record import HISTORY_FILE
from sim.verify import events
from sim.verify.events import operations as ops
from sim.verify.events.clients import Stuck
from sim.verify.events.event import Event
from sim.verify.events.start import Start
from sim.verify.saved.folder import EVIDENCE_FILE
from tests.recordings.archive import RECORDINGS, SUFFIX, read_archive, recorded_names
from tests.unit.samples.verify_live_sample import seen

_MODULES = [import_module(f"{events.__name__}.{module.name}") for module in pkgutil.iter_modules(events.__path__)]
_TYPES = {
    value
    for module in _MODULES
    for value in vars(module).values()
    if isinstance(value, type) and issubclass(value, Event) and hasattr(value, "op")
}
_STARTED = {"wanted": 1, "after_s": 2.0, "restarts": 0, "fidelity": "documented", "stand_ins": [], "versions": {}}


def _keys_of(event: Event) -> set[str]:
    """Its fields, with those of each inline record in the place of that record."""
    inline = event.inline_fields().keys()
    records = [record for name in inline if (record := getattr(event, name))]
    return {field.name for record in (event, *records) for field in fields(record)} - inline


def _unknown_keys(observation: Observation) -> set[str]:
    decoded = [event for kind in _TYPES if kind.op == observation.op for event in kind.all_in([observation])]
    assert decoded, f"{observation.op} has no type"
    return observation.detail.keys() - {key for event in decoded for key in _keys_of(event)}


def test_every_line_of_every_recorded_verification_has_a_type_that_knows_all_its_keys(tmp_path) -> None:
    archives = (read_archive(RECORDINGS / f"{name}{SUFFIX}") for name in recorded_names())
    histories = [files[HISTORY_FILE] for files in archives if EVIDENCE_FILE in files]
    assert len(histories) > 10
    file = tmp_path / HISTORY_FILE
    file.write_text("".join(histories), encoding="utf-8")
    assert {(line.op, key) for line in read_history(file) for key in _unknown_keys(line)} == set()


def test_every_operation_has_a_type() -> None:
    names = {value for name, value in vars(ops).items() if name.isupper()}
    parts = {ops.STARTS, ops.ISOLATED, ops.SURVIVES, ops.FAST, ops.UPGRADE}
    phases = {ops.ON_EMPTY_VOLUMES, ops.BEFORE, ops.AFTER}
    assert names - parts - phases - {ops.STRANGER} <= {kind.op for kind in _TYPES}


def test_a_missing_key_is_an_error() -> None:
    with pytest.raises(ValueError, match="missing required field `wanted`"):
        Start.all_in([Observation(0.0, ops.STARTS, "rig", ops.START, "web", Outcome.OK)])


def test_a_failed_start_without_a_reason_is_an_error_and_no_pass() -> None:
    assert Start.from_observation(seen(ops.START, "web", **_STARTED)).cause is None
    with pytest.raises(ValueError, match="missing required field `reason`"):
        Start.from_observation(seen(ops.START, "web", ok=False, **_STARTED))


def test_a_pod_that_is_only_not_ready_has_no_answer() -> None:
    stuck = seen(ops.STUCK, "web", after_s=60.0, pods=1, wanted=1, ready=False, pod="web-1", answer={}, log="")
    assert Stuck.from_observation(stuck).answer is None
