"""The typed events describe every line that a real verification has recorded, and write it the same way."""

from __future__ import annotations

import pkgutil
from collections.abc import Mapping
from dataclasses import fields, is_dataclass, replace
from enum import Enum
from importlib import import_module
from types import UnionType
from typing import Any, get_args, get_origin, get_type_hints

import pytest

from sim.clock import SystemClock
from sim.history import History, Observation, Outcome, read_history
from sim.support.stored_files import HISTORY_FILE
from sim.verify import events
from sim.verify.cluster.recorder import Recorder
from sim.verify.events import operations as ops
from sim.verify.events.clients import Stuck
from sim.verify.events.event import COPY, DRILL_GROUP, Event
from sim.verify.events.start import Start
from sim.verify.saved.writing import EVIDENCE_FILE
from tests.recordings.archive import RECORDINGS, SUFFIX, read_archive, recorded_names
from tests.unit.samples.verifications.verify_live_sample import seen

_MODULES = [import_module(f"{events.__name__}.{module.name}") for module in pkgutil.iter_modules(events.__path__)]
_TYPES = {
    value
    for module in _MODULES
    for value in vars(module).values()
    if isinstance(value, type) and issubclass(value, Event) and hasattr(value, "op")
}
_ONLY_READ = "outside_share"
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


def _contains(written: object, stored: object) -> bool:
    """Whether ``written`` has each key of ``stored`` with the same value, at any depth."""
    if isinstance(stored, dict):
        return all(key in written and _contains(written[key], value) for key, value in stored.items())
    if isinstance(stored, list):
        return len(written) == len(stored) and all(map(_contains, written, stored))
    return written == stored


def _example(hint: Any, name: str = "", within: tuple[type, ...] = ()) -> Any:
    """A value of that type in which nothing is empty. Fields of the same name are equal, as inline ones must be."""
    origin = get_origin(hint)
    arguments = get_args(hint)
    if origin is UnionType:
        return _example(arguments[0], name, within)
    if origin is tuple:
        return tuple(_example(argument, name, within) for argument in arguments if argument not in (..., *within))
    if origin is Mapping:
        return {"key": _example(arguments[1], name, within)}
    if is_dataclass(hint):
        hints = get_type_hints(hint)
        names = [field.name for field in fields(hint) if field.name != _ONLY_READ]
        return hint(**{name: _example(hints[name], name, (*within, hint)) for name in names})
    if issubclass(hint, Enum):
        return list(hint)[-1]
    return {str: name, int: len(name), float: len(name) + 0.5, bool: True, Any: {"any": [1, None]}}[hint]


@pytest.fixture(scope="module")
def recorded_lines(tmp_path_factory) -> list[Observation]:
    archives = (read_archive(RECORDINGS / f"{name}{SUFFIX}") for name in recorded_names())
    histories = [files[HISTORY_FILE] for files in archives if EVIDENCE_FILE in files]
    assert len(histories) > 10
    file = tmp_path_factory.mktemp("events") / HISTORY_FILE
    file.write_text("".join(histories), encoding="utf-8")
    return list(read_history(file))


def test_every_line_of_every_recorded_verification_has_a_type_that_knows_all_its_keys(recorded_lines) -> None:
    assert {(line.op, key) for line in recorded_lines for key in _unknown_keys(line)} == set()


def test_each_shape_of_recorded_line_is_written_again_with_the_same_keys_and_meaning(recorded_lines) -> None:
    by_shape = {(line.op, line.outcome, *line.detail): line for line in recorded_lines}
    for line in by_shape.values():
        event = max(filter(None, (kind.first_in([line]) for kind in _TYPES)), key=lambda event: len(fields(event)))
        written = event.to_detail(redact=str)
        added = {key: line.detail[key] for key in (COPY, DRILL_GROUP, _ONLY_READ) if key in line.detail}
        assert _contains(written | added, line.detail), line
        assert event.from_observation(replace(line, detail=written | added)) == event


@pytest.mark.parametrize("kind", sorted(_TYPES, key=str), ids=lambda kind: kind.__name__)
def test_an_event_is_read_from_the_file_as_it_was_recorded(kind: type[Event], tmp_path) -> None:
    """With each outcome, and so with and without the inline records that depend on it."""
    example = _example(kind)
    history = History(tmp_path / HISTORY_FILE)
    recorder = Recorder(history, SystemClock(), 100.0, example.part, drill_group=example.drill_group, copy=example.copy)
    recorded = []
    for outcome in Outcome:
        with_all_keys = Observation(0.0, "", "", kind.op, "", outcome, example.to_detail(redact=str))
        absent = [name for name, is_recorded in kind.inline_fields().items() if not is_recorded(with_all_keys)]
        event = replace(example, outcome=outcome, **dict.fromkeys(absent))
        recorder.record(replace(event, t_s=0.0, part="", drill_group=0, copy=1), at_s=100.0 + event.t_s)
        recorded.append(event)
    history.close()
    lines = list(read_history(tmp_path / HISTORY_FILE))
    assert lines == list(history)
    assert list(map(kind.from_observation, lines)) == recorded


def test_every_operation_has_a_type() -> None:
    names = {value for name, value in vars(ops).items() if name.isupper() and isinstance(value, str)}
    parts = {ops.STARTS, ops.ISOLATED, ops.SURVIVES, ops.FAST, ops.SYMPTOMS, ops.CRON_JOBS, *ops.OF_OLD_CLUSTER}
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
    assert Stuck.from_observation(stuck).to_detail(redact=str)["answer"] == {}
