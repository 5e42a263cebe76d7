"""The history has no secret, and does not give away one that is an everyday word by blanking that word."""

from __future__ import annotations

from sim.clock import SystemClock
from sim.history import History, Outcome, read_history
from sim.verify.cluster.recorder import Recorder


def test_a_log_keeps_its_words_and_loses_its_secrets() -> None:
    secrets = {"password"}
    recorder = Recorder(History(), SystemClock(), 0.0, secrets, "starts")
    secrets.add("made-later-7c1f")
    recorder.record("start", "db", Outcome.FAILED, log="Using a password: mysql -ppassword, made-later-7c1f")
    (seen,) = recorder.observations("starts")
    assert seen.detail["log"] == "Using a password: mysql -p[redacted], [redacted]"


def test_a_run_judges_the_same_times_as_its_file_has(tmp_path):
    history = History(tmp_path / "history.jsonl")
    Recorder(history, SystemClock(), 100.0, ()).record_at(107.5940504, "write", "db", Outcome.OK)
    history.close()
    assert list(history) == list(read_history(tmp_path / "history.jsonl"))
