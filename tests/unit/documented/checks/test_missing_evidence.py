"""No recorded run that passed stays PASS when the evidence of one of its scenarios is taken away."""

from __future__ import annotations

import json
import os
import random
import secrets
from collections.abc import Mapping, Sequence
from dataclasses import replace
from pathlib import Path

import pytest

from sim.documented.checks.closing import closed
from sim.documented.checks.judging import judge, judge_run
from sim.documented.record import RECORD_FILE, Record, parse_record
from sim.scenario import Evidence
from sim.scenarios import SCENARIOS
from sim.support.stored_files import HISTORY_FILE, TOPOLOGY_FILE
from sim.topology.load import parse_topology
from sim.verdict import Status
from tests.recordings.archive import RECORDINGS, SUFFIX, Files, read_archive

_SAMPLED = 6
_LONGEST_HISTORY = 500
"""Observations. A folder is judged once for each removal, so it gets a sample of the short scenarios."""


@pytest.fixture(scope="module", params=["main-job", "main-job-busy"])
def files(request: pytest.FixtureRequest) -> Files:
    return read_archive(RECORDINGS / f"{request.param}{SUFFIX}")


def _passing(files: Files) -> Record:
    """With the entries that a run lists today."""
    record = closed(parse_record(files[RECORD_FILE], RECORD_FILE))
    assert record.verdict is Status.PASS
    return record


def test_no_scenario_can_lose_its_observations_or_its_result(files: Files) -> None:
    record, topology = _passing(files), parse_topology(files[TOPOLOGY_FILE], TOPOLOGY_FILE)
    images = {row.component: row.resolved() for row in record.images}
    for result in record.scenarios:
        others = tuple(one for one in record.scenarios if one is not result)
        assert closed(replace(record, scenarios=others)).verdict is Status.UNKNOWN, result.name
        unobserved = judge(SCENARIOS[result.name], Evidence((), topology, record.environment, images))
        assert closed(replace(record, scenarios=(*others, unobserved))).verdict is Status.UNKNOWN, result.name


def test_no_folder_passes_without_the_evidence_of_one_scenario(files: Files, tmp_path: Path) -> None:
    seed = int(os.environ.get("SIM_TEST_SEED") or secrets.randbits(32))
    print(f"SIM_TEST_SEED={seed}")  # noqa: T201 - shown when it fails
    whole = _passing(files)
    short = [one for one in whole.scenarios if one.observations <= _LONGEST_HISTORY and one.verdict is Status.PASS]
    sample = tuple(random.Random(seed).sample(short, _SAMPLED))  # noqa: S311 - seeded
    lines: dict[str, list[str]] = {result.name: [] for result in sample}
    for line in files[HISTORY_FILE].splitlines(keepends=True):
        lines.get(json.loads(line)["scenario"], []).append(line)
    record = closed(replace(whole, scenarios=sample, entries=()))
    (tmp_path / TOPOLOGY_FILE).write_text(files[TOPOLOGY_FILE], encoding="utf-8")

    def verdict(stored: Record, history: Mapping[str, Sequence[str]]) -> Status:
        (tmp_path / RECORD_FILE).write_text(stored.to_json(), encoding="utf-8")
        (tmp_path / HISTORY_FILE).write_text("".join(map("".join, history.values())), encoding="utf-8")
        return judge_run(tmp_path, SCENARIOS).verdict

    assert verdict(record, lines) is verdict(replace(record, entries=()), lines) is Status.PASS
    for result in sample:
        no_history = lines | {result.name: []}
        no_result = replace(record, scenarios=tuple(one for one in sample if one is not result))
        assert verdict(record, no_history) is Status.UNKNOWN, result.name
        assert verdict(no_result, no_history) is Status.UNKNOWN, result.name
        assert verdict(replace(no_result, entries=()), lines) is Status.UNKNOWN, f"{result.name}, of a release"
