"""The history has no secret, and does not give away one that is an everyday word by blanking that word."""

from __future__ import annotations

from dataclasses import replace

from sim.clock import SystemClock
from sim.history import History, Outcome, read_history
from sim.support.redaction import GATE
from sim.verify.cluster.recorder import Recorder
from sim.verify.events.clients import WorksAgain
from sim.verify.events.drills import Held
from sim.verify.events.load import HttpLoad, LoadFigures
from sim.verify.events.start import NotOperated


def test_a_log_keeps_its_words_and_loses_its_secrets() -> None:
    GATE.learn(["password"])
    recorder = Recorder(History(), SystemClock(), 0.0, "starts")
    GATE.learn(["made-later-7c1f"])
    log = "Using a password: mysql -ppassword, made-later-7c1f"
    recorder.record(NotOperated(target="db", outcome=Outcome.FAILED, message="", log=log))
    (seen,) = recorder.observations("starts")
    assert seen.detail["log"] == "Using a password: mysql -p[redacted], [redacted]"


def test_a_run_judges_the_same_times_as_its_file_has(tmp_path):
    history = History(tmp_path / "history.jsonl")
    recorder = Recorder(history, SystemClock(), 100.0)
    recorder.record_at(107.5940504, "write", "db", Outcome.OK)
    recorder.record(WorksAgain(target="web", outcome=Outcome.OK), at_s=107.5940504)
    history.close()
    assert list(history) == list(read_history(tmp_path / "history.jsonl"))


def test_free_text_is_redacted_in_inline_and_nested_records_and_in_the_ledger_writers_lines():
    GATE.learn(["hunter22"])
    recorder = Recorder(History(), SystemClock(), 0.0)
    attempt = LoadFigures(duration_s=1, acknowledged=0, failed=1, p99_s=0, message="hunter22 is wrong")
    recorder.record(HttpLoad(target="web", outcome=Outcome.OK, load=replace(attempt, earlier=(attempt,))))
    recorder.record_at(0.0, "write", "db", Outcome.FAILED, message=attempt.message)
    load, write = (line.detail for line in recorder.history)
    assert load["message"] == load["earlier"][0]["message"] == write["message"] == "[redacted] is wrong"


def test_a_name_is_no_free_text_even_of_a_container_called_log():
    GATE.learn(["hunter22"])
    recorder = Recorder(History(), SystemClock(), 0.0)
    clients = {"hunter22": {"log": 30.0}}
    recorder.record(Held(target="db", outcome=Outcome.OK, held_s=1, clients=clients))
    assert Held.first_in(recorder.history).clients == clients
