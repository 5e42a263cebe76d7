"""The ways out of the process, each of which passes the gate: standard output and error, and the files of a report."""

from __future__ import annotations

import sys
from collections.abc import Iterable, Iterator
from contextlib import contextmanager, redirect_stderr, redirect_stdout
from contextvars import ContextVar
from pathlib import Path
from typing import IO, Any, AnyStr, Generic

from sim.support.redaction import GATE
from sim.support.whole_files import write_whole

_BLOCK_BYTES = 8 * 2**20
_is_unredacted = ContextVar("is_unredacted", default=False)


class _GatedStream(Generic[AnyStr]):
    """Stands in for a stream, and removes the secrets from all that is written to it."""

    def __init__(self, stream: IO[AnyStr]) -> None:
        self._stream: IO[AnyStr] = stream

    def write(self, data: AnyStr) -> int:
        if isinstance(data, str):
            self._stream.write(_safeguard(data))
        else:
            self._stream.write(_safeguard_bytes(bytes(data)))
        return len(data)

    def writelines(self, lines: Iterable[AnyStr]) -> None:
        for line in lines:
            self.write(line)

    def __getattr__(self, name: str) -> Any:
        attribute = getattr(self._stream, name)
        return _GatedStream(attribute) if name == "buffer" else attribute


@contextmanager
def gated_streams() -> Iterator[None]:
    """Whatever is printed meanwhile passes the gate, whichever command, thread or library prints it."""
    stdout: Any = sys.stdout and _GatedStream(sys.stdout)  # a closed one is None
    stderr: Any = sys.stderr and _GatedStream(sys.stderr)
    with redirect_stdout(stdout), redirect_stderr(stderr):
        yield


@contextmanager
def unredacted() -> Iterator[None]:
    """Lets this thread's output past the gate. The manual lists each command that does, with the reason."""
    token = _is_unredacted.set(True)
    try:
        yield
    finally:
        _is_unredacted.reset(token)


def write_gated(path: Path, text: str) -> None:
    """Writes a file that people or their programs will read. Raises OSError."""
    write_whole(path, _safeguard(text).encode("utf-8", "replace"))


def safeguard_file(path: Path, *, strictly: bool = False) -> None:
    """Removes the secrets from a file that was written before all of them were known. Raises OSError."""
    if not path.exists():
        return
    draft = path.with_name(f".{path.name}.clean")
    has_changed = False
    try:
        with path.open("rb") as file, draft.open("wb") as clean:
            while block := file.read(_BLOCK_BYTES) + file.readline():
                clean_block = _safeguard_bytes(block, strictly=strictly)
                has_changed = has_changed or clean_block != block
                clean.write(clean_block)
        if has_changed:
            draft.replace(path)
    finally:
        draft.unlink(missing_ok=True)


def safeguard_folder(folder: Path) -> None:
    """Does so for each file below the folder. Raises OSError."""
    for path in list(folder.rglob("*")):
        if path.is_file() and not path.is_symlink():
            safeguard_file(path)


def _safeguard(text: str, *, strictly: bool = False) -> str:
    return text if _is_unredacted.get() else GATE.safeguard(text, strictly=strictly)


def _safeguard_bytes(data: bytes, *, strictly: bool = False) -> bytes:
    return _safeguard(data.decode("utf-8", "surrogateescape"), strictly=strictly).encode("utf-8", "surrogateescape")
