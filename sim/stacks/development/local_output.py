"""The output of ``sim dev``'s program: shown where it was started, and kept as a log that others can read."""

from __future__ import annotations

import os
import threading
import time
from collections import deque
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from datetime import UTC, datetime
from pathlib import Path

from sim.stacks.saved import state
from sim.support.locks import try_lock_file, wait_for_lock

_CHUNK_BYTES = 1 << 16
_MOST_BYTES = 10 * 2**20
"""A longer log begins anew, as the engine's logs of containers do."""
_DRAINED_S = 1.0
_POLL_S = 0.2


def output_file(stack_id: str, server: str) -> Path:
    return state.folder(stack_id) / f"dev-{server}.log"


def kept_output(file: Path, tail: int | None) -> bytes:
    """The last lines, each after its timestamp as in the engine's logs. Empty when no program has run."""
    with suppress(FileNotFoundError), file.open("rb") as lines:
        return b"".join(deque(lines, maxlen=tail))
    return b""


def is_written(file: Path) -> bool:
    """Whether a program runs whose output goes there."""
    try:
        with file.open("rb") as log:
            return not try_lock_file(log)
    except OSError:
        return False


def follow_output(file: Path) -> Iterator[bytes]:
    """What is in the file and what is added to it, until the program has ended."""
    with suppress(FileNotFoundError), file.open("rb", buffering=0) as log:
        running = True
        while running:
            running = is_written(file)
            if os.fstat(log.fileno()).st_size < log.tell():
                log.seek(0)
            yield log.read()
            if running:
                time.sleep(_POLL_S)


@contextmanager
def copied_to(file: Path, shown_on: int) -> Iterator[int]:
    """A descriptor for a child process: what it writes goes to the descriptor ``shown_on`` and to ``file``.

    It is a terminal if ``shown_on`` is one, so that the program keeps its colours and does not buffer its lines.
    """
    source, given = os.openpty() if os.isatty(shown_on) else os.pipe()
    copier = threading.Thread(target=_copy, args=(source, shown_on, file), name="program's output", daemon=True)
    with wait_for_lock(file, shared=True):
        copier.start()
        try:
            yield given
        finally:
            os.close(given)
            copier.join(_DRAINED_S)  # a process that the program left behind may hold it open for ever


def _copy(source: int, shown_on: int, file: Path) -> None:
    rest = b""
    # A terminal reports its end as an error.
    with suppress(OSError), open(source, "rb", buffering=0) as output:
        while chunk := output.read(_CHUNK_BYTES):
            with suppress(OSError), open(shown_on, "wb", closefd=False) as shown:
                shown.write(chunk)
            *whole, rest = (rest + chunk).split(b"\n")
            rest = rest[-_CHUNK_BYTES:]
            _append(file, whole)
    _append(file, [rest] if rest else [])


def _append(file: Path, lines: list[bytes]) -> None:
    stamp = f"{datetime.now(UTC):%Y-%m-%dT%H:%M:%S.%f}000Z ".encode()
    # The stack may have been removed meanwhile.
    with suppress(OSError), file.open("ab") as log:
        if log.tell() > _MOST_BYTES:
            log.truncate(0)
        log.write(b"".join(stamp + line + b"\n" for line in lines))
