"""Real runs, judged again: the checks read what the writers really wrote. ``nox -s record`` records and pins them."""

from __future__ import annotations

import json
import shutil
from pathlib import Path

import pytest
from click.testing import CliRunner

from sim.cli.runs.judge import judge
from sim.support.stored_files import HISTORY_FILE
from sim.verify.drills.table import DRILLS
from sim.verify.events.operations import UPGRADED
from tests.recordings.__main__ import main
from tests.recordings.archive import RECORDINGS, SUFFIX, Files, read_archive, recorded_names
from tests.recordings.kept_runs import OF_THE_GATE
from tests.recordings.pins import pins_of
from tests.recordings.scrubbing import leaks_in, scrubbed

_NAMES = recorded_names()
_OF_THE_GATE = [name for name in _NAMES if name.startswith(OF_THE_GATE)]
_SMALLEST = "gate-twins"


def _files(name: str) -> Files:
    return read_archive(RECORDINGS / f"{name}{SUFFIX}")


def _pins(name: str) -> str:
    return (RECORDINGS / f"{name}.txt").read_text(encoding="utf-8")


@pytest.mark.parametrize("name", _NAMES)
def test_a_recording_is_judged_as_pinned_and_leaks_nothing(name: str) -> None:
    """After an intended change of a check: ``nox -s record -- --pin``, and read the difference."""
    files = _files(name)
    assert pins_of(files).splitlines() == _pins(name).splitlines()
    assert leaks_in("\n".join(files.values())) == []


def test_the_rates_that_held_are_listed_once(tmp_path: Path) -> None:
    for name, text in _files("gate-growth").items():
        (tmp_path / name).write_text(text, encoding="utf-8")

    printed = CliRunner().invoke(judge, [str(tmp_path), "--all"], catch_exceptions=False).stdout

    assert printed.splitlines().count("Measured") == 1
    assert " held " in printed
    assert "\n  : " not in printed


def test_no_pins_are_left_without_their_recording() -> None:
    assert {file.stem for file in RECORDINGS.glob("*.txt")} == set(_NAMES)


def _is_a_drills_effect(entry: dict) -> bool:
    """The upgrade injects no fault: it applies the new version."""
    return entry["outcome"] == "OK" and (entry["detail"].get("phase") == "inject" or entry["op"] == UPGRADED)


def test_every_drill_is_recorded() -> None:
    lines = (line for name in _OF_THE_GATE for line in _files(name).get(HISTORY_FILE, "").splitlines())
    drilled = {entry["scenario"] for entry in map(json.loads, lines) if _is_a_drills_effect(entry)}
    assert {drill.name for drill in DRILLS} - drilled == set(), "add a test with keep_run, and record it"


def test_there_are_runs_that_fail_and_runs_that_pass() -> None:
    assert {_pins(name).splitlines()[0] for name in _OF_THE_GATE} >= {"# FAIL, exit code 1", "# PASS, exit code 0"}


@pytest.fixture
def run(tmp_path: Path) -> Path:
    """The folder of a real run."""
    (tmp_path / "run").mkdir()
    for name, text in _files(_SMALLEST).items():
        (tmp_path / "run" / name).write_text(text, encoding="utf-8")
    return tmp_path / "run"


def _record(into: Path, *arguments: str) -> tuple[int, str]:
    done = CliRunner().invoke(main, ["--into", str(into), *arguments], catch_exceptions=False)
    return done.exit_code, done.output


def _rewrite(run: Path, old: str, new: str) -> None:
    for file in run.iterdir():
        file.write_text(file.read_text(encoding="utf-8").replace(old, new), encoding="utf-8")


def test_a_folder_is_recorded_without_its_paths_and_its_page(run: Path, tmp_path: Path) -> None:
    _rewrite(run, "/scrubbed/", f"{tmp_path}/")
    (run / "index.html").write_text("<html>")

    assert _record(tmp_path, "add", f"again={run}")[0] == 0

    assert read_archive(tmp_path / f"again{SUFFIX}") == _files(_SMALLEST)
    assert (tmp_path / "again.txt").read_text(encoding="utf-8") == _pins(_SMALLEST)


def test_a_folder_with_a_secret_is_not_recorded(run: Path, tmp_path: Path) -> None:
    _rewrite(run, "twins.yaml", "opens-nothing-1")
    exit_code, output = _record(tmp_path, "add", str(run))
    assert (exit_code, "a test's password in evidence.json" in output, recorded_names(tmp_path)) == (1, True, [])


def test_a_folder_that_is_no_run_is_refused(tmp_path: Path) -> None:
    exit_code, output = _record(tmp_path, "add", f"nothing={tmp_path}")
    assert (exit_code, "is not the folder of a finished run" in output) == (2, True)


def test_pins_are_written_anew_from_the_archives(tmp_path: Path) -> None:
    shutil.copy(RECORDINGS / f"{_SMALLEST}{SUFFIX}", tmp_path)
    assert _record(tmp_path, "pin")[0] == 0
    assert (tmp_path / f"{_SMALLEST}.txt").read_text(encoding="utf-8") == _pins(_SMALLEST)


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("in /home/ada/shop/web.yaml:3", "in /scrubbed/web.yaml:3"),
        ('"../../tmp/pytest-1/all.yaml"', '"/scrubbed/all.yaml"'),
        (r"first\n/root/.cache/sim", r"first\n/scrubbed/sim"),
        (
            "/var/lib/mysql, /data/tmp/x and http://web/home/page",
            "/var/lib/mysql, /data/tmp/x and http://web/home/page",
        ),
    ],
)
def test_only_the_machines_paths_are_scrubbed(text: str, expected: str) -> None:
    assert scrubbed(text) == expected
