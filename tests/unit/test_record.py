"""``record.json``: its field names, its stable text, and the errors for files that are no valid record."""

from __future__ import annotations

import json
from dataclasses import replace
from pathlib import Path

import pytest

from sim.documented.record import ImageRow, Record, parse_record, read_record
from sim.errors import BadInput
from sim.topology.resolved_image import ResolvedImage
from sim.verdict import Fidelity
from tests.unit.samples.report_sample import sample_record, sample_topology


@pytest.fixture(scope="module")
def record() -> Record:
    return sample_record(sample_topology())


def test_record_reads_back_equal_and_is_written_as_the_same_text(record: Record) -> None:
    text = record.to_json()
    again = parse_record(text, "record.json")
    assert again == record
    assert again.to_json() == text
    assert text.endswith("}\n")


def test_record_has_every_field_of_schema_1(record: Record) -> None:
    document = json.loads(record.to_json())
    assert document["schema"] == 1
    assert {"run_id", "started_at", "environment", "seed", "runtime", "host", "images", "scenarios", "verdict"} <= set(
        document
    )
    assert {"component", "documented", "used", "digest", "fidelity"} <= set(document["images"][0])
    assert {"name", "claim", "section", "verdict", "fidelity", "reason", "numbers"} <= set(document["scenarios"][0])
    assert document["verdict"] in {"PASS", "FAIL", "UNKNOWN"}
    assert {image["fidelity"] for image in document["images"]} <= {"documented", "same-software", "stand-in"}


def test_json_keys_are_sorted(record: Record) -> None:
    """So that two records can be compared line by line."""
    document = json.loads(record.to_json())
    assert list(document) == sorted(document)
    assert list(document["scenarios"][0]) == sorted(document["scenarios"][0])


def test_unknown_fields_are_ignored(record: Record) -> None:
    """Later versions may add fields to schema 1."""
    document = {**json.loads(record.to_json()), "added_later": {"x": 1}}
    assert parse_record(json.dumps(document), "r") == record


def _without(record: Record, key: str) -> str:
    document = json.loads(record.to_json())
    del document[key]
    return json.dumps(document)


def test_invalid_record_is_bad_input_that_names_the_file_and_the_problem(record: Record) -> None:
    document = json.loads(record.to_json())
    wrong_verdict = json.loads(record.to_json())
    wrong_verdict["scenarios"][2]["verdict"] = "MAYBE"
    cases = {
        "": "not a JSON document",
        "{": "not a JSON document",
        "[" * 100_000: "nested more than 100 levels deep",
        "[]": "not a record",
        "{}": "not a record",
        record.to_json()[:500]: "not a JSON document",
        json.dumps({**document, "schema": 2}): "its schema is 2",
        json.dumps({**document, "schema": "one"}): "its schema is 'one'",
        json.dumps({**document, "schema": None}): "its schema is None",
        json.dumps({**document, "seed": "7"}): "seed: ",
        json.dumps({**document, "durations": {"up_s": float("nan")}}): "not a JSON number",
        json.dumps(wrong_verdict): r"scenarios\[2\]\.verdict: ",
        _without(record, "verdict"): "verdict: ",
        _without(record, "images"): "images: ",
    }
    for text, expected in cases.items():
        with pytest.raises(BadInput, match=rf"(?s)runs/7/record\.json.*{expected}"):
            parse_record(text, "runs/7/record.json")


def test_record_of_a_newer_schema_asks_for_a_newer_sim() -> None:
    with pytest.raises(BadInput) as caught:
        parse_record('{"schema": 9}', "r.json")
    assert "newer sim" in caught.value.next_step


def test_missing_unreadable_and_binary_files_are_bad_input(tmp_path: Path) -> None:
    (tmp_path / "folder").mkdir()
    (tmp_path / "binary").write_bytes(b"\xff\xfe\x00{}")
    for name, expected in (("none", "does not exist"), ("folder", "cannot be read"), ("binary", "not UTF-8")):
        with pytest.raises(BadInput, match=expected):
            read_record(tmp_path / name)


def test_image_row_converts_back_to_its_resolved_image() -> None:
    """So that ``sim judge`` sees the same images as the checks during the run."""
    image = ResolvedImage(
        "mysql", "mysql:8.0", "sim/mysql", "sha256:1", "mysql", "9.7", Fidelity.SAME_SOFTWARE, "built"
    )
    assert ImageRow.of(image).resolved() == image


def test_record_with_a_nan_is_refused_when_it_is_written(record: Record) -> None:
    """JSON has no NaN, so nobody could read the record."""
    with pytest.raises(ValueError, match="not JSON compliant"):
        replace(record, durations={"up_s": float("nan")}).to_json()
