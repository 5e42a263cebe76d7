"""The program that owns a loop device: what it refuses, and how it puts files back. No test reaches the kernel."""

from __future__ import annotations

import os
import sys
from types import SimpleNamespace

import pytest

from sim.stacks.loop_disks import program
from sim.stacks.loop_disks.program import STAGED, Disk, RefusalError, move_into

_LOOP, _BACKING, _BACKED_BY = 1001, 1002, (5, 77)


@pytest.fixture
def kernel(monkeypatch, tmp_path):
    """It has one loop device, and only records what else it is asked to do."""
    state = SimpleNamespace(asked=[], backed_by=_BACKED_BY)
    known = {
        _LOOP: SimpleNamespace(st_rdev=os.makedev(7, 900)),
        _BACKING: SimpleNamespace(st_dev=_BACKED_BY[0], st_ino=_BACKED_BY[1]),
    }

    def ioctl(_descriptor, request, _argument):
        if request == program._LOOP_GET_STATUS64:
            return program._LOOP_INFO.pack(*state.backed_by)
        return state.asked.append(request)

    own_os = SimpleNamespace(**{**vars(os), "fstat": lambda each: known.get(each) or os.fstat(each)})
    own_os.pidfd_open = lambda _pid: os.open(os.devnull, os.O_RDONLY)  # some builds of Python lack it
    monkeypatch.setattr(program, "os", own_os)
    monkeypatch.setattr(program, "fcntl", SimpleNamespace(ioctl=ioctl))
    monkeypatch.setattr(
        program, "signal", SimpleNamespace(SIGKILL=9, pidfd_send_signal=lambda *a: state.asked.append(a))
    )
    monkeypatch.setattr(program, "_call", lambda *arguments: state.asked.append(arguments))
    monkeypatch.setattr(program, "_DISK", tmp_path)
    return state


@pytest.mark.skipif(sys.platform != "linux", reason="it reads /proc")
@pytest.mark.parametrize("operation", ["sync", "arm", "cut", "recover", "uncover"])
@pytest.mark.parametrize("backed_by", [_BACKED_BY, (5, 78)], ids=["another mount", "another backing file"])
def test_nothing_is_done_to_what_is_not_its_own(kernel, tmp_path, operation, backed_by):
    kernel.backed_by = backed_by
    disk = Disk(str(tmp_path), str(tmp_path))
    with program._opened(tmp_path) as other:
        disk._loop, disk._backing, disk._cover = _LOOP, _BACKING, other
        with pytest.raises(RefusalError):
            getattr(disk, operation)()
    assert (kernel.asked, list(tmp_path.iterdir())) == ([], [])


def _write(root, files):
    for name, text in files.items():
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        (root / name).write_text(text)


def test_the_volume_gets_exactly_what_was_kept_and_keeps_its_mount_points(tmp_path):
    volume, outside = tmp_path / "volume", tmp_path / "outside"
    kept = {"data/log": "new", "was-a-file/table": "rows", "link/file": "x", "redis.conf": ""}
    _write(volume, {"data/log": "old", "data/lost": "x", "gone/file": "x", "was-a-file": "x", "redis.conf": ""})
    _write(outside, {"precious": "stays"})
    (volume / "link").symlink_to(outside)
    _write(volume / STAGED, kept)
    (volume / STAGED / "data").chmod(0o700)
    inodes = [(volume / each).stat().st_ino for each in ("data", "redis.conf")]

    move_into(volume / STAGED, volume)

    assert {str(each.relative_to(volume)): each.read_text() for each in volume.rglob("*") if each.is_file()} == kept
    assert [(volume / each).stat().st_ino for each in ("data", "redis.conf")] == inodes
    assert ((volume / "data").stat().st_mode & 0o777, (volume / STAGED).exists()) == (0o700, False)
    assert [each.name for each in outside.iterdir()] == ["precious"]
