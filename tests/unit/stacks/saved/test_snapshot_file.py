"""The snapshot file: complete or absent, private, and refused with its name if it is invalid."""

from __future__ import annotations

import errno
import json
import os
import signal
import zipfile
from collections.abc import Iterator
from pathlib import Path

import pytest

from sim.errors import BadInput, RigError
from sim.stacks.saved.secrets import generate
from sim.stacks.saved.snapshot_file import Snapshot, opened, write_snapshot
from sim.stacks.saved.state import StackState
from tests.unit.samples.topologies.plan_sample import plan

_DATA = os.urandom(300_000)


def _state() -> StackState:
    planned = plan()
    return StackState("dev", "now", True, True, "abc", "schema: 1", planned, generate(planned.secret_names))  # noqa: FBT003


def _failing(error: BaseException) -> Iterator[bytes]:
    yield _DATA
    raise error


def _written(target: Path) -> Path:
    with write_snapshot(target, _state()) as file:
        file.add("redis", [_DATA[:1000], _DATA[1000:]])
    return target


def test_snapshot_reads_back_equal_and_is_private_to_its_owner(tmp_path: Path) -> None:
    state = _state()
    with write_snapshot(tmp_path / "s", state) as file:
        file.add("redis", [_DATA])
    assert (tmp_path / "s").stat().st_mode & 0o777 == 0o600
    with opened(tmp_path / "s") as file:
        found = Snapshot(file)
        assert found.state.stack == state
        assert found.servers == ("redis",)
        assert b"".join(found.data("redis")) == _DATA


@pytest.mark.parametrize("error", [KeyboardInterrupt(), OSError(errno.ENOSPC, "No space left on device")], ids=repr)
def test_interrupted_or_failed_save_keeps_the_earlier_snapshot(tmp_path: Path, error: BaseException) -> None:
    target = _written(tmp_path / "s")
    before = target.read_bytes()
    with pytest.raises((KeyboardInterrupt, RigError)), write_snapshot(target, _state()) as file:
        file.add("redis", _failing(error))
    assert target.read_bytes() == before
    assert list(tmp_path.iterdir()) == [target]


@pytest.mark.skipif(not hasattr(os, "O_TMPFILE"), reason="only Linux has files without a name")
def test_killed_writer_leaves_no_file(tmp_path: Path) -> None:
    """An unfinished snapshot contains passwords already."""
    writer = os.fork()
    if writer == 0:
        with write_snapshot(tmp_path / "s", _state()) as file:
            file.add("redis", [_DATA])
            os.kill(os.getpid(), signal.SIGKILL)
    assert os.waitstatus_to_exitcode(os.waitpid(writer, 0)[1]) == -signal.SIGKILL
    assert list(tmp_path.iterdir()) == []


def test_target_that_cannot_be_written_is_refused_before_anything_is_saved(tmp_path: Path) -> None:
    for target in (tmp_path, tmp_path / "missing" / "s"):
        with pytest.raises(BadInput), write_snapshot(target, _state()):
            pytest.fail("the block ran")


@pytest.mark.parametrize("share", [0.0, 0.01, 0.5, 0.999])
def test_truncated_snapshot_is_bad_input_that_names_the_file(tmp_path: Path, share: float) -> None:
    target = _written(tmp_path / "s.sim")
    os.truncate(target, round(target.stat().st_size * share))
    with pytest.raises(BadInput, match=r"s\.sim is not a file from sim snapshot save, or is truncated"), opened(target):
        pytest.fail("it was opened")


def test_file_that_is_no_snapshot_or_a_newer_one_is_bad_input(tmp_path: Path) -> None:
    """For a newer one, the message names the version of sim that saved it."""
    text, other, newer = tmp_path / "text", tmp_path / "other", tmp_path / "newer"
    text.write_text("hello")
    for path, content in (
        (other, "{}"),
        (newer, json.dumps({"format": "sim-snapshot", "schema": 3, "saved_by": "9.9"})),
    ):
        with zipfile.ZipFile(path, "w") as archive:
            archive.writestr("snapshot.json", content)
    for path, message in (
        (text, "text is not a file"),
        (other, "other is not a file"),
        (newer, "sim 9.9"),
        (tmp_path / "x", "x"),
    ):
        with pytest.raises(BadInput, match=message), opened(path):
            pytest.fail("it was opened")


def test_damaged_data_is_bad_input_when_it_is_read(tmp_path: Path) -> None:
    target = _written(tmp_path / "s")
    content = bytearray(target.read_bytes())
    content[len(content) // 2] ^= 0xFF
    target.write_bytes(content)
    with opened(target) as file, pytest.raises(BadInput, match="data of redis is damaged"):
        list(Snapshot(file).data("redis"))
