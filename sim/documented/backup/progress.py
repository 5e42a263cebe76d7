"""How a backup or a restore reports its progress."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from typing import NamedTuple


class BackupStep(NamedTuple):
    """What is being done to one server. ``total_bytes`` is 0 when unknown; ``activity`` is empty at the end."""

    server: str
    activity: str
    done_bytes: int = 0
    total_bytes: int = 0


Progress = Callable[[BackupStep], None]
"""Called from several threads."""


def unreported(_step: BackupStep) -> None:
    """For callers that show no progress."""


def counted(chunks: Iterable[bytes], progress: Progress, step: BackupStep) -> Iterator[bytes]:
    """Reports ``step``, and again after each chunk that was used."""
    progress(step)
    for chunk in chunks:
        yield chunk
        step = step._replace(done_bytes=step.done_bytes + len(chunk))
        progress(step)
