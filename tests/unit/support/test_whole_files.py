"""A file has its old content or its new one, whatever ends the write."""

from __future__ import annotations

import os
import resource
import signal
import stat
from pathlib import Path

import pytest

from sim.support.whole_files import replace_file, write_whole


@pytest.mark.parametrize("write", [write_whole, replace_file])
def test_a_write_that_fails_half_way_leaves_the_old_content_and_no_draft(tmp_path: Path, write) -> None:
    file = tmp_path / ".env"
    file.write_text("PASSWORD=old")
    limits, handler = resource.getrlimit(resource.RLIMIT_FSIZE), signal.signal(signal.SIGXFSZ, signal.SIG_IGN)
    resource.setrlimit(resource.RLIMIT_FSIZE, (2**20, limits[1]))
    try:
        with pytest.raises(OSError, match="too large"):
            write(file, bytes(2**21))
    finally:
        resource.setrlimit(resource.RLIMIT_FSIZE, limits)
        signal.signal(signal.SIGXFSZ, handler)
    assert (file.read_text(), list(tmp_path.iterdir())) == ("PASSWORD=old", [file])


def test_a_link_stays_and_its_file_keeps_its_mode(tmp_path: Path) -> None:
    file, link = tmp_path / "file", tmp_path / "link"
    write_whole(file, b"old", 0o600)
    link.symlink_to(file)
    write_whole(link, b"new")
    assert (link.is_symlink(), file.read_bytes(), stat.S_IMODE(file.stat().st_mode)) == (True, b"new", 0o600)


def test_a_replaced_file_has_the_given_mode_and_not_its_earlier_one(tmp_path: Path) -> None:
    file = tmp_path / "stack.json"
    file.write_text("old")
    file.chmod(0o644)
    replace_file(file, b"new", 0o600, durable=True)
    assert (file.read_bytes(), stat.S_IMODE(file.stat().st_mode), list(tmp_path.iterdir())) == (b"new", 0o600, [file])


def test_a_pipe_is_written_to(tmp_path: Path) -> None:
    pipe = tmp_path / "pipe"
    os.mkfifo(pipe)
    with os.fdopen(os.open(pipe, os.O_RDONLY | os.O_NONBLOCK), "rb") as reader:
        write_whole(pipe, b"report")
        assert reader.read() == b"report"
