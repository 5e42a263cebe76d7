"""A run's folder: its name, its files, and the link ``latest``."""

from __future__ import annotations

import threading
from datetime import UTC, datetime, timedelta, timezone
from pathlib import Path
from typing import Any

import pytest

from sim.documented.record import read_record
from sim.documented.report.write import log_path, write_run
from sim.errors import BadInput, RigError
from sim.report.folders import find_run, new_run_directory, point_latest
from tests.unit.samples.report_sample import sample_record, sample_topology

NOW = datetime(2026, 11, 3, 9, 15, 2, tzinfo=UTC)


def test_folder_names_are_unique_and_sort_by_utc_time(tmp_path: Path) -> None:
    directories = [new_run_directory(tmp_path, NOW + timedelta(seconds=s)) for s in (0, 0, 0, 1, 70, 86400)]
    names = [d.name for d in directories]
    assert names == sorted(names)
    assert len(set(names)) == len(names)
    elsewhere = new_run_directory(tmp_path / "b", NOW.astimezone(timezone(timedelta(hours=5))))
    assert elsewhere.name == names[0]


def test_sixteen_simultaneous_runs_get_a_folder_each(tmp_path: Path) -> None:
    got: list[Path] = []
    barrier = threading.Barrier(16)

    def begin() -> None:
        barrier.wait()
        got.append(new_run_directory(tmp_path, NOW))

    threads = [threading.Thread(target=begin) for _ in range(16)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    assert len({d.name for d in got}) == 16


def test_file_in_place_of_the_reports_folder_is_bad_input(tmp_path: Path) -> None:
    (tmp_path / "reports").write_text("in the way", encoding="utf-8")
    with pytest.raises(BadInput, match="cannot hold reports"):
        new_run_directory(tmp_path / "reports", NOW)


def test_latest_links_to_the_newest_run(tmp_path: Path) -> None:
    for name in ("one", "two"):
        (tmp_path / name).mkdir()
        point_latest(tmp_path, tmp_path / name)
        assert find_run(tmp_path / "latest").resolve() == tmp_path / name
    assert {p.name for p in tmp_path.iterdir()} == {"one", "two", "latest"}


def test_latest_is_a_text_file_where_symbolic_links_are_not_supported(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    def refuse(*_: Any, **__: Any) -> None:
        raise OSError(1, "Operation not permitted")

    monkeypatch.setattr(Path, "symlink_to", refuse)
    for name in ("one", "two"):
        (tmp_path / name).mkdir()
        point_latest(tmp_path, tmp_path / name)
    assert (tmp_path / "latest").read_text(encoding="utf-8") == "two\n"
    assert find_run(tmp_path / "latest") == tmp_path / "two"
    monkeypatch.undo()
    point_latest(tmp_path, tmp_path / "one")
    assert (tmp_path / "latest").is_symlink()


def test_existing_folder_named_latest_is_an_error_and_stays_unchanged(tmp_path: Path) -> None:
    (tmp_path / "one").mkdir()
    (tmp_path / "latest").mkdir()
    (tmp_path / "latest" / "mine").write_text("x", encoding="utf-8")
    with pytest.raises(RigError, match="latest"):
        point_latest(tmp_path, tmp_path / "one")
    assert {p.name for p in tmp_path.iterdir()} == {"one", "latest"}
    assert (tmp_path / "latest" / "mine").exists()


@pytest.mark.parametrize("name", ["none", "file", "latest"])
def test_path_that_is_not_a_runs_folder_is_bad_input(tmp_path: Path, name: str) -> None:
    """A missing path, a file, and a ``latest`` that names a folder outside."""
    (tmp_path / "file").write_text("x", encoding="utf-8")
    (tmp_path / "latest").write_text("../../gone", encoding="utf-8")
    with pytest.raises(BadInput, match="not a run's folder"):
        find_run(tmp_path / name)


def test_log_file_of_a_server_name_with_slashes_stays_in_the_logs_folder() -> None:
    assert log_path("auth-service-mysql") == "logs/auth-service-mysql.log"
    assert log_path("../../etc/x") == "logs/..%2F..%2Fetc%2Fx.log"


def test_run_folder_has_record_junit_page_and_logs_and_no_temporary_files(tmp_path: Path) -> None:
    topology = sample_topology()
    written = write_run(tmp_path, sample_record(topology), (), {"b": "log b", "a": "log a"}, (), topology=topology)
    names = {str(p.relative_to(tmp_path)) for p in tmp_path.rglob("*") if p.is_file()}
    assert names == {"record.json", "junit.xml", "index.html", "logs/a.log", "logs/b.log"}
    assert read_record(tmp_path / "record.json") == written
    assert written.failed_logs == ("a", "b")


def test_report_that_cannot_be_written_is_a_rig_error(tmp_path: Path) -> None:
    with pytest.raises(RigError, match="could not be written"):
        write_run(tmp_path / "gone", sample_record(sample_topology()), (), {}, (), topology=None)
