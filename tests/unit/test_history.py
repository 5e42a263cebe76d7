"""The history file: append-only, one JSON object per line, and read back unchanged."""

from __future__ import annotations

import threading
from pathlib import Path

import pytest
from hypothesis import given
from hypothesis import strategies as st

from sim.errors import BadInput
from sim.history import History, Observation, Outcome, only, read_history

_JSON = st.recursive(
    st.none() | st.booleans() | st.integers(-(2**53), 2**53) | st.floats(allow_nan=False) | st.text(),
    lambda inner: st.lists(inner, max_size=3) | st.dictionaries(st.text(), inner, max_size=3),
    max_leaves=8,
)
_LINE = '{"t_s": 1.0, "scenario": "a/b", "actor": "rig", "op": "ping", "target": "x", "outcome": "OK", "detail": {}}'


def _observation(detail: dict[str, object], scenario: str = "a/b") -> Observation:
    return Observation(1.5, scenario, "rig", "ping", "auth-service-mysql", Outcome.OK, detail)


def _write(path: Path, *observations: Observation) -> None:
    history = History(path)
    for observation in observations:
        history.append(observation)
    history.close()


@given(detail=st.dictionaries(st.text(), _JSON, max_size=4))
def test_observation_with_any_json_detail_is_read_back_unchanged(
    detail: dict[str, object], tmp_path_factory: pytest.TempPathFactory
) -> None:
    path = tmp_path_factory.mktemp("history") / "history.jsonl"
    observation = _observation(detail)
    _write(path, observation)
    assert list(read_history(path)) == [observation]


def test_append_writes_to_disk_if_the_last_write_is_a_quarter_second_old(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """If sim is killed, at most a quarter of a second of observations is lost."""
    path, now_s = tmp_path / "h.jsonl", [100.0]
    monkeypatch.setattr("sim.history.time.monotonic", lambda: now_s[0])
    history = History(path)
    on_disk = []
    for at_s in (100.0, 100.1, 100.2, 100.26, 103.0):
        now_s[0] = at_s
        history.append(_observation({"at_s": at_s}))
        on_disk.append([o.detail["at_s"] for o in read_history(path)])
    assert on_disk == [[100.0], [100.0], [100.0], [100.0, 100.1, 100.2, 100.26], [100.0, 100.1, 100.2, 100.26, 103.0]]


def test_undecodable_bytes_from_a_log_are_read_back_unchanged(tmp_path: Path) -> None:
    """Python decodes them as lone surrogates, which most JSON encoders refuse."""
    observation = _observation({"log": "caf\udce9"})
    _write(tmp_path / "h.jsonl", observation)
    assert list(read_history(tmp_path / "h.jsonl")) == [observation]


@pytest.mark.parametrize(
    "line",
    [
        "not json",
        "[]",
        "null",
        '{"t_s": 1}',
        _LINE.replace('"OK"', '"MAYBE"'),
        _LINE.replace('"OK"', "[]"),
        _LINE.replace("1.0", '"soon"'),
        _LINE.replace("{}", "[]"),
        _LINE[:-9],
        "",
    ],
)
def test_line_that_is_no_observation_is_bad_input_with_file_and_line(line: str, tmp_path: Path) -> None:
    path = tmp_path / "h.jsonl"
    path.write_text(f"{_LINE}\n{line}\n", encoding="utf-8")
    with pytest.raises(BadInput, match=r"h\.jsonl:2: not an observation"):
        list(read_history(path))


def test_history_returns_a_scenarios_own_observations_in_order() -> None:
    history = History()
    for number, scenario in enumerate(["a/1", "b/2", "a/1"]):
        history.append(_observation({"number": number}, scenario))
    assert [o.detail["number"] for o in history.of("a/1")] == [0, 2]
    assert history.of("c/3") == ()


def test_concurrent_appends_from_threads_write_whole_lines(tmp_path: Path) -> None:
    history = History(tmp_path / "h.jsonl")
    message = "x" * 500

    def append() -> None:
        for _ in range(200):
            history.append(_observation({"message": message}))

    threads = [threading.Thread(target=append) for _ in range(8)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    history.close()
    assert len(list(read_history(tmp_path / "h.jsonl"))) == 1600


def test_only_filters_by_operation_and_keeps_the_order() -> None:
    first, other = _observation({}), Observation(2, "a/b", "rig", "pong", "x", Outcome.FAILED)
    assert only([first, other, first], "ping") == (first, first)
