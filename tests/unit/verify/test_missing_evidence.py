"""A run that passed on real servers passes no more once the evidence of any one of its entries is gone."""

from __future__ import annotations

import json
import random
import shutil
from pathlib import Path

import pytest
from click.testing import CliRunner

from sim.cli.runs.judge import judge
from sim.support.stored_files import HISTORY_FILE
from sim.verify.events import operations as ops
from tests.recordings.archive import RECORDINGS, SUFFIX, read_archive
from tests.unit.samples.repositories import IN_GIT, app, application, verified, write

_SEEDS = (1, 2)
_PASSING = ("corrected-shop", "gate-healthy", "gate-growth")
_OF_OBJECTIVES = {ops.RATE, ops.HTTP_LOAD, ops.CLIMB}
_OF_WRITES = {ops.JOURNEY_WRITE, ops.JOURNEY_COUNT}


def _judged(folder: Path, files: dict[str, str], history: list[dict]) -> dict:
    lines = "".join(json.dumps(seen) + "\n" for seen in history)
    for name, text in {**files, HISTORY_FILE: lines}.items():
        (folder / name).write_text(text, encoding="utf-8")
    return json.loads(CliRunner().invoke(judge, [str(folder), "--json"], catch_exceptions=False).stdout)


def _is_evidence(seen: dict, entry: dict, *, is_all_gone: bool) -> bool:
    """Unless ``is_all_gone``, a workload only lacks its start, and a journey only its writes."""
    if entry["kind"] == "objective":
        return seen["op"] in _OF_OBJECTIVES
    if seen["target"] != entry["name"]:
        return False
    return is_all_gone or seen["op"] in ({ops.START} if entry["kind"] == "workload" else _OF_WRITES)


@pytest.mark.parametrize("seed", _SEEDS[:1])
@pytest.mark.parametrize("name", _PASSING)
def test_no_workload_journey_or_objective_can_lose_its_evidence(name, seed, tmp_path):
    rng = random.Random(seed)  # noqa: S311 - repeatable, not secret
    files = dict(read_archive(RECORDINGS / f"{name}{SUFFIX}"))
    history = [json.loads(line) for line in files[HISTORY_FILE].splitlines()]
    whole = _judged(tmp_path, files, history)
    entries = [entry for entry in whole["entries"] if entry["has_evidence"] and entry["kind"] != "source"]
    assert (whole["verdict"], bool(entries)) == ("PASS", True)

    for entry in entries:
        is_all_gone = rng.random() < 0.5
        rest = [seen for seen in history if not _is_evidence(seen, entry, is_all_gone=is_all_gone)]
        report = _judged(tmp_path, files, rest)
        still_open = [other["name"] for other in report["entries"] if other["is_open"]]
        assert (report["verdict"] != "PASS", entry["name"] in still_open) == (True, True), (entry, is_all_gone)


def _move_to_a_chart_repository(name: str) -> None:
    shutil.rmtree(f"services/{name}")
    write({f"apps/{name}.yaml": application(name, None, url="https://charts.example.com", chart=name)})


def _encrypt(name: str) -> None:
    Path(f"services/{name}/all.yaml").write_bytes(
        b"\0GITCRYPT\0" + "that is valid UTF-16 by chance".encode("utf-16-be")
    )


def _make_a_template(name: str) -> None:
    file = Path(f"services/{name}/all.yaml")
    file.write_text("{% if enabled %}\n" + file.read_text() + "{% endif %}\n")


def _take_from_a_remote_base(name: str) -> None:
    write({f"services/{name}/kustomization.yaml": "resources: ['https://git.example.com/team/base.git//web']\n"})


@pytest.mark.parametrize("seed", _SEEDS)
def test_no_source_can_go_unread(seed, tmp_path, monkeypatch):
    names = ["billing", "orders", "search", "web"]
    ways = [_move_to_a_chart_repository, _encrypt, _make_a_template, _take_from_a_remote_base]
    random.Random(seed).shuffle(ways)  # noqa: S311 - repeatable, not secret
    files = {}
    for name in names:
        files[f"services/{name}/all.yaml"] = app(name)
        files[f"apps/{name}.yaml"] = application(name, f"services/{name}")

    for name, take_away in zip(names, ways, strict=True):
        (tmp_path / name).mkdir()
        monkeypatch.chdir(tmp_path / name)
        assert verified(files | IN_GIT, "apps").exit_code == 0
        take_away(name)
        assert verified({}, "apps").exit_code != 0, take_away
