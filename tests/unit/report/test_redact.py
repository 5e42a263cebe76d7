"""Secrets are replaced in every file of a run's folder, also in encoded form."""

from __future__ import annotations

import base64
import html
import json
from dataclasses import replace
from pathlib import Path
from urllib.parse import quote

import pytest
from hypothesis import given
from hypothesis import strategies as st

from sim.checks.findings import DataFault
from sim.documented.record import Record
from sim.documented.report.write import write_run
from sim.engine.output.log_excerpt import log_excerpt
from sim.history import History, Observation, Outcome, read_history
from sim.support.gated_output import safeguard_file
from sim.support.redaction import GATE, MARK, Gate
from sim.support.stored_files import HISTORY_FILE
from sim.topology.model import Topology
from sim.verdict import Status
from tests.unit.samples.report_sample import SECRET, sample_logs, sample_observations, sample_record, sample_topology

ENCODINGS = {
    "plain": SECRET,
    "url": quote(SECRET, safe=""),
    "json": json.dumps(SECRET)[1:-1],
    "html": html.escape(SECRET),
    "base64": base64.b64encode(SECRET.encode()).decode().rstrip("="),
}


def redact(text: str, secrets: list[str]) -> str:
    gate = Gate()
    gate.learn(secrets)
    return gate.redact(text)


@pytest.fixture(scope="module")
def topology() -> Topology:
    return sample_topology()


@pytest.mark.parametrize("encoded", ENCODINGS.values(), ids=ENCODINGS)
def test_secret_is_redacted_in_each_encoding(encoded: str) -> None:
    assert redact(f"before {encoded} after", [SECRET]) == f"before {MARK} after"


def test_longer_of_two_secrets_with_the_same_beginning_is_redacted_whole() -> None:
    for secrets in (["hunter", "hunter2000"], ["hunter2000", "hunter"]):
        assert redact("hunter2000 and hunter", secrets) == f"{MARK} and {MARK}"


def test_regular_expression_characters_in_a_secret_are_literal() -> None:
    assert redact("aXXb a.*b", ["a.*b"]) == f"aXXb {MARK}"


def test_values_of_up_to_three_characters_are_not_redacted() -> None:
    """An unset password would otherwise match everywhere in a log."""
    assert redact("a log", ["", "a", "log"]) == "a log"


@given(st.text(), st.lists(st.text(alphabet='abcdefghij0123456789+/&%"\\', min_size=6), max_size=4))
def test_no_given_secret_remains_in_any_text(text: str, secrets: list[str]) -> None:
    clean = redact(text.join(["", *secrets, ""]), secrets)
    assert not [s for s in secrets if s in clean.replace(MARK, "\0")]


def test_every_string_of_a_record_is_redacted_and_nothing_else_changes(topology: Topology) -> None:
    record = sample_record(topology)
    evidence = (SECRET, DataFault(f"the orders cannot be read: {SECRET}"))
    tainted = replace(
        record,
        scenarios=(replace(record.scenarios[0], reason=f"x {SECRET}", evidence=evidence, numbers={SECRET: 1.0}),),
        departures=(replace(record.departures[0], what=SECRET),),
    )
    assert GATE.redact_all(record) == record
    GATE.learn([SECRET])
    clean = GATE.redact_all(tainted)
    assert SECRET not in clean.to_json()
    assert clean.scenarios[0].verdict is Status.PASS


def test_secret_in_a_history_file_is_replaced_and_its_lines_stay_readable(tmp_path: Path) -> None:
    path = tmp_path / "h.jsonl"
    history = History(path)
    for detail in ({"dsn": f"mysql://u:{SECRET}@h"}, {"fine": "\udcff"}):
        history.append(Observation(1.0, "a/b", "rig", "login", "x", Outcome.OK, detail))
    history.close()
    GATE.learn([SECRET])
    safeguard_file(path)
    assert [o.detail for o in read_history(path)] == [{"dsn": f"mysql://u:{MARK}@h"}, {"fine": "\udcff"}]
    assert [p.name for p in tmp_path.iterdir()] == ["h.jsonl"]


def test_no_file_of_a_run_contains_a_secret_in_any_encoding(tmp_path: Path, topology: Topology) -> None:
    """The secret is put into a log, the reasons, the evidence, an observation and the history."""
    record: Record = sample_record(topology)
    tainted = replace(
        record,
        scenarios=tuple(replace(r, reason=f"said {SECRET}", evidence=(f"got {SECRET}",)) for r in record.scenarios),
    )
    planted = Observation(
        3.0,
        "isolation/databases",
        "c",
        "login",
        f"db-{SECRET}",
        Outcome.OK,
        {"user": SECRET, "owner": True, "code": "0"},
    )
    history = History(tmp_path / HISTORY_FILE)
    history.append(planted)
    history.close()
    observations = [*sample_observations(topology), planted]
    write_run(tmp_path, tainted, observations, sample_logs(), [SECRET], topology=topology)
    files = [p for p in tmp_path.rglob("*") if p.is_file()]
    assert {"record.json", "junit.xml", "index.html", "minio.log", HISTORY_FILE} <= {p.name for p in files}
    for path in files:
        text = path.read_text(encoding="utf-8")
        assert not [kind for kind, encoded in ENCODINGS.items() if encoded in text], path.name
    assert MARK in (tmp_path / "logs/minio.log").read_text(encoding="utf-8")


@pytest.mark.parametrize(
    "line",
    [
        "2026-01-02 03:04:05+00:00 [Note] [Entrypoint]: GENERATED ROOT PASSWORD: {}",
        "[Note] [MY-010454] [Server] A temporary password is generated for root@localhost: {}",
        "INFLUXDB_READ_USER_PASSWORD:{}",
        "Password for the elastic user (reset with `bin/elasticsearch-reset-password -u elastic`):\n  {}",
        "Please use the following password to proceed to installation:\n\n{}",
        "Unseal Key: {0}\nRoot Token: {0}",
        "Using generated security password: {}",
    ],
)
def test_a_password_that_an_image_has_generated_is_in_no_log(line: str) -> None:
    log, clean = (line.format(password) + "\nready" for password in ("k3<Y+/q;(Zx9%7w", MARK))
    assert redact(log, []) == log_excerpt(log) == clean


@pytest.mark.parametrize(
    "text",
    [
        "Access denied for user 'root'@'localhost' (using password: YES)",
        "You need to specify one of MYSQL_ROOT_PASSWORD and MYSQL_RANDOM_ROOT_PASSWORD",
        f"<pre>GENERATED ROOT PASSWORD: {MARK}</pre>",
    ],
)
def test_other_words_about_passwords_stay(text: str) -> None:
    assert redact(text, []) == text
