"""``sim run --shard`` in memory, and ``sim judge`` on the folders: complete, incomplete and mismatched."""

from __future__ import annotations

import json
import shutil
from dataclasses import replace
from pathlib import Path
from typing import Any
from xml.etree import ElementTree as ET

import pytest
from click.testing import CliRunner, Result

from sim.cli.runs.judge import judge
from sim.cli.runs.run import run
from sim.documented.record import RECORD_FILE, Record, Shard, read_record
from sim.documented.report.summary import leaves_verdict_to_others
from sim.errors import BadInput
from sim.support.stored_files import HISTORY_FILE, TOPOLOGY_FILE
from sim.verdict import Fidelity, Status

_NAMES = ("conformance/cache-version", "conformance/cache-port")


@pytest.fixture(scope="module")
def ran(tmp_path_factory: pytest.TempPathFactory) -> list[tuple[Path, Result]]:
    """Three shards of two scenarios, each with its own seed; the third is empty."""
    found = []
    for number in "123":
        reports = tmp_path_factory.mktemp("shard")
        words = [*_NAMES, "--runtime", "fake", "--shard", f"{number}/3", "--seed", number, "--report", str(reports)]
        result = CliRunner().invoke(run, words, catch_exceptions=False)
        found.append(((reports / "latest").resolve(), result))
    return found


@pytest.fixture
def folders(ran: list[tuple[Path, Result]], tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> list[Path]:
    monkeypatch.chdir(tmp_path)
    return [Path(shutil.copytree(folder, f"shard{number}")) for number, (folder, _) in enumerate(ran, start=1)]


def _judge(*words: object) -> Result:
    return CliRunner().invoke(judge, list(map(str, words)), catch_exceptions=False)


def _merged() -> Record:
    return read_record(Path("reports/latest") / RECORD_FILE)


def _edit(folder: Path, **changes: Any) -> None:
    path = folder / RECORD_FILE
    path.write_text(replace(read_record(path), **changes).to_json(), encoding="utf-8")


def _junit_errors() -> list[str | None]:
    cases = ET.parse("reports/latest/junit.xml").iter("testcase")  # noqa: S314 - our own file
    return [case.get("name") for case in cases if case.find("error") is not None]


def test_an_empty_shard_exits_with_0_and_claims_nothing(ran: list[tuple[Path, Result]]) -> None:
    assert [(result.exit_code, "PASS" in result.output) for _, result in ran] == [(0, True), (0, True), (0, False)]
    assert "Shard 3/3 has no scenario to run" in ran[2][1].output
    assert read_record(ran[2][0] / RECORD_FILE).verdict is Status.UNKNOWN


def test_a_shard_whose_results_do_not_count_leaves_the_verdict_to_the_others(ran: list[tuple[Path, Result]]) -> None:
    record = read_record(ran[0][0] / RECORD_FILE)
    undecided = replace(record, scenarios=(replace(record.scenarios[0], verdict=Status.UNKNOWN),))
    beyond = replace(record, scenarios=(replace(undecided.scenarios[0], beyond_fidelity=True),))
    others = (undecided, replace(beyond, strict=True), replace(beyond, shards=beyond.shards[:1]))
    assert [leaves_verdict_to_others(one) for one in (beyond, *others)] == [True, False, False, False]


def test_all_shards_give_one_report_that_is_judged_the_same_again(folders: list[Path]) -> None:
    before = {path: path.read_bytes() for folder in folders for path in folder.iterdir()}
    assert _judge(*reversed(folders)).exit_code == 0
    assert [(one.name, one.verdict) for one in _merged().scenarios] == [(name, Status.PASS) for name in _NAMES]
    for file in ("index.html", "junit.xml", HISTORY_FILE):
        assert all(name in Path("reports/latest", file).read_text("utf-8") for name in _NAMES)
    again = json.loads(_judge("reports/latest", "--json").output)
    assert (again["verdict"], again["differences"], again["missing_shards"]) == ("PASS", [], [])
    assert before == {path: path.read_bytes() for path in before}


def test_a_missing_shard_is_unknown_with_its_scenarios_named(folders: list[Path]) -> None:
    result = _judge(folders[0], folders[2])
    assert (result.exit_code, _junit_errors()) == (3, [_NAMES[1]])
    assert f"UNKNOWN {_NAMES[1]}: shard 2/3 is missing\n" in result.output
    assert "Shard 2/3 is missing" in Path("reports/latest/index.html").read_text("utf-8")
    again = json.loads(_judge("reports/latest", "--json").output)
    assert (again["verdict"], again["differences"], again["missing_shards"]) == ("UNKNOWN", [], [2])


def test_a_shard_that_was_killed_before_its_report_is_missing(folders: list[Path]) -> None:
    (folders[1] / RECORD_FILE).unlink()
    result = _judge(*folders)
    assert (result.exit_code, "shard2 is skipped" in result.output, _junit_errors()) == (3, True, [_NAMES[1]])


def test_the_only_shard_that_arrived_is_no_pass_and_neither_are_all_but_the_empty_one(folders: list[Path]) -> None:
    assert (_judge(folders[0]).exit_code, _judge(folders[2]).exit_code, Path("reports").exists()) == (3, 3, False)
    assert (_judge(*folders[:2]).exit_code, _junit_errors()) == (3, ["shard 3/3"])


def test_a_failure_outweighs_a_missing_shard_and_keeps_its_seed_and_log(folders: list[Path]) -> None:
    down = {"t_s": 0, "scenario": _NAMES[1], "actor": "rig", "op": "server-down", "target": "redis"}
    down |= {"outcome": "FAILED", "detail": {"phase": "before", "state": "exited", "exit_code": 1, "oom_killed": False}}
    (folders[1] / HISTORY_FILE).write_text(json.dumps(down) + "\n", encoding="utf-8")
    (folders[1] / "logs").mkdir()
    (folders[1] / "logs" / "redis.log").write_text("out of luck", encoding="utf-8")
    _edit(folders[1], failed_logs=("redis",))
    result = _judge(*folders[:2])
    assert (result.exit_code, f"sim run {_NAMES[1]} --seed 2 " in result.output) == (1, True)
    assert [log.read_text("utf-8") for log in Path("reports/latest/logs").glob("shard-2-*")] == ["out of luck"]


def test_each_result_is_judged_by_the_images_of_its_own_machine(folders: list[Path]) -> None:
    fidelities = [Fidelity.DOCUMENTED, Fidelity.STAND_IN]
    for folder, fidelity in zip(folders, fidelities, strict=False):
        _edit(folder, images=tuple(replace(row, fidelity=fidelity) for row in read_record(folder / RECORD_FILE).images))
    _judge(*folders)
    assert [one["fidelity"] for one in json.loads(_judge("reports/latest", "--json").output)["scenarios"]] == fidelities


@pytest.mark.parametrize(
    ("changes", "said"),
    [
        ({"shard": 1}, "Shard 1/3 is given twice: shard1 and shard2"),
        ({"shard": 0, "shards": ()}, "shard2 is a run without --shard"),
        ({"version": "0.0.1"}, r"versions of sim differ \(.* and 0.0.1\)"),
        ({"server_versions": "newer"}, "server versions differ"),
        ({"environment": "staging"}, "environments differ"),
        ({"options": ("--no-policies",)}, r"options differ \(none and --no-policies\)"),
        ({"shards": (Shard(1, _NAMES[:1]), Shard(2, _NAMES[1:]))}, r"numbers of shards differ \(3 and 2\)"),
        ({"shards": (Shard(1, ()), Shard(2, _NAMES[1:]), Shard(3, ()))}, f"selections differ .*{_NAMES[0]}"),
        ({"shards": (Shard(1, ()), Shard(2, _NAMES), Shard(3, ()))}, "split the scenarios differently"),
    ],
)
def test_folders_of_different_runs_are_refused(folders: list[Path], changes: dict[str, Any], said: str) -> None:
    _edit(folders[1], **changes)
    with pytest.raises(BadInput, match=said):
        _judge(*folders)
    assert not Path("reports").exists()


def test_the_path_of_the_topology_may_differ_but_not_its_text(folders: list[Path]) -> None:
    _edit(folders[1], options=("--topology", "/another/checkout/topology.yaml"))
    assert _judge(*folders).exit_code == 0
    with (folders[1] / TOPOLOGY_FILE).open("a", encoding="utf-8") as file:
        file.write("# changed\n")
    with pytest.raises(BadInput, match="topologies differ"):
        _judge(*folders)
