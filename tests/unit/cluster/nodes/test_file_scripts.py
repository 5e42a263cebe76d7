"""The scripts that give a container its predecessor's files, and that find a test's files, on plain directories."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

from sim.cluster.nodes.scripts import read_script

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="they run on a node, with GNU tar and find")


def _write(folder, files):
    folder.mkdir(parents=True, exist_ok=True)
    for name, text in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(text)


def _read(folder):
    return {str(file.relative_to(folder)): file.read_text() for file in folder.rglob("*") if file.is_file()}


def _perl(script, *arguments):
    command = ["perl", "-e", read_script(script), *map(str, arguments)]
    return subprocess.run(command, check=True, capture_output=True, text=True).stdout


def _fill(folder, saved, image=None, *, layer="upper", probes=""):
    """Returns the new container's files, and those that are named as left out."""
    _write(folder / "next/files" / layer, saved)
    _write(folder / "next", {"probes": probes})
    _write(folder / "task/rootfs", image or {})
    dropped = _perl("layer.pl", folder / "next", folder / "task").split()
    return _read(folder / "task/rootfs"), dropped


@pytest.mark.parametrize(
    ("path", "text", "is_dropped"),
    [
        ("run/nginx.pid", "7\n", True),
        ("data/postmaster.pid", "1\n/data\n1700000000\n5432\n", True),
        ("tmp/.X0-lock", "        42\n", True),
        ("tmp/job.lock", "", True),
        ("tmp/healthy", "", True),
        ("data/drawing.pid", "mine\n", False),
        ("data/patients.pid", "7\n8\n", False),
        ("data/serial.pid", "99999999999\n", False),
        ("run/uploads/scan", "7\n", False),
        ("tmp/health", "", False),
        ("srv/Gemfile.lock", "", False),
        ("data/.wh.note", "", False),
    ],
)
def test_only_what_says_that_a_process_runs_is_left_out_and_it_is_named(tmp_path, path, text, is_dropped):
    files, dropped = _fill(tmp_path, {path: text}, probes="cat /tmp/healthy")
    assert (files, dropped) == (({}, [f"/{path}"]) if is_dropped else ({path: text}, []))


@pytest.mark.parametrize(
    ("layer", "left"), [("layer", ["etc/kept"]), ("upper", ["etc/.wh.gone", "etc/gone", "etc/kept"])]
)
def test_a_mark_deletes_a_file_of_the_image_only_in_a_checkpoint_of_the_release_that_wrote_marks(tmp_path, layer, left):
    files, _ = _fill(tmp_path, {"etc/.wh.gone": ""}, {"etc/gone": "a", "etc/kept": "b"}, layer=layer)
    assert sorted(files) == left


def test_times_and_holes_arrive(tmp_path):
    saved = tmp_path / "next/files/upper/disk"
    _write(saved.parent, {"disk": ""})
    os.truncate(saved, 2**24)
    os.utime(saved, ns=(0, 1_700_000_000_123_456_789))
    _fill(tmp_path, {})
    given = (tmp_path / "task/rootfs/disk").stat()
    assert (given.st_size, given.st_blocks, given.st_mtime_ns) == (2**24, 0, 1_700_000_000_123_456_789)


@pytest.fixture
def volume(tmp_path):
    _write(tmp_path / "volume", {"seed/logo": "a", "alive": "", "logs/web": "started"})
    assert not _perl("changes.pl", "record", tmp_path / "listings", "uploads", tmp_path / "volume", "")
    return tmp_path / "volume"


def _undo(volume):
    return _perl("changes.pl", "undo", volume.with_name("listings"), "uploads", volume, "").strip().split("\t")


def test_added_files_are_deleted_and_logs_and_heartbeats_are_no_change(volume):
    _write(volume, {"2027/scan": "b", "seed/other": "c", "logs/web": "more", "alive": ""})
    assert _undo(volume) == [""]
    assert _read(volume) == {"seed/logo": "a", "alive": "", "logs/web": "more"}
    assert not (volume / "2027").exists()


@pytest.mark.parametrize(
    ("change", "what"),
    [
        (Path.unlink, "was deleted"),
        (lambda file: (file.write_text("b"), os.utime(file, (1, 1))), "was changed"),
        (lambda file: file.chmod(0o400), "was changed"),
    ],
)
def test_any_other_change_is_reported(volume, change, what):
    change(volume / "seed/logo")
    assert _undo(volume) == ["uploads", what, "seed/logo"]


def test_a_new_file_that_a_process_has_open_is_reported_and_stays(volume):
    with (volume / "orders.db").open("w"):
        assert _undo(volume) == ["uploads", "is new and still open", "orders.db"]
    assert (volume / "orders.db").exists()


def test_a_directory_that_is_gone_is_no_evidence_that_nothing_has_changed(volume):
    assert _undo(volume.with_name("other"))[:2] == ["uploads", "is gone"]
