"""Ledger entries stored as objects: each repeats its own key, so that truncated or mixed-up bodies are detected."""

from __future__ import annotations

import threading
from collections.abc import Callable, Iterator, Mapping
from contextlib import suppress
from typing import Any

from sim.errors import SimError
from sim.history import Outcome
from sim.servers.protocols.messaging_protocol import OperationResult

OBJECT_BYTES = 16 * 1024
PART_BYTES = 5 * 1024 * 1024
"""The minimum part size of an S3 multipart upload."""
_STARTED_S = 10.0
_ENDED_S = 30.0
_HELD_S = 300.0


def body_of(key: str, size: int = OBJECT_BYTES) -> bytes:
    """The expected body of the object with that key."""
    line = f"{key}\n".encode()
    return (line * (size // len(line) + 1))[:size]


class ObjectLedgerStore:
    """Implements :class:`.LedgerStore`. ``store`` is an S3 client that also lists, streams and reads."""

    def __init__(self, store: Any, bucket: str, prefix: str, size_bytes: int = OBJECT_BYTES) -> None:
        self._store = store
        self._size_bytes = size_bytes
        self._bucket = bucket
        self._prefix = prefix
        self._uploads: list[_Upload] = []

    def write(self, id: str) -> OperationResult:  # noqa: A002 - the entry's name
        try:
            answer = self._store.put(self._bucket, f"{self._prefix}{id}", body_of(id, self._size_bytes))
        except SimError as error:
            return OperationResult(id, Outcome.INDETERMINATE, f"{error.what} {error.evidence}")
        if answer.accepted:
            return OperationResult(id, Outcome.OK)
        # On a server error (5xx), and on the 499 of a MinIO that shuts down, it may have been stored all the same.
        outcome = Outcome.INDETERMINATE if answer.status >= 499 or not answer.status else Outcome.FAILED
        return OperationResult(id, outcome, f"{answer.status} {answer.code}")

    def begin(self, id: str) -> bool:  # noqa: A002 - the entry's name
        upload = _Upload(id)
        self._uploads.append(upload)
        return upload.start(lambda parts: self._store.put_parts(self._bucket, f"{self._prefix}{id}", parts, PART_BYTES))

    def inventory(self) -> Mapping[str, bool]:
        found: dict[str, bool] = {}
        for key, body in self._store.bodies(self._bucket, self._prefix):
            entry = key.removeprefix(self._prefix)
            found[entry] = body == body_of(entry, self._size_bytes if len(body) <= self._size_bytes else 2 * PART_BYTES)
        return found

    def clear(self) -> None:
        self._store.clear(self._bucket, self._prefix)

    def close(self) -> None:
        uploads, self._uploads = self._uploads, []
        for upload in uploads:
            upload.end()


class _CutOffError(Exception):
    """Aborts an upload in the middle; the client then deletes the parts already sent."""


class _Upload:
    """One multipart upload in a thread of its own, paused after its first part and never completed."""

    def __init__(self, entry: str) -> None:
        self._entry = entry
        self._under_way = threading.Event()
        self._cut = threading.Event()
        self._thread: threading.Thread | None = None

    def start(self, send: Callable[[Iterator[bytes]], object]) -> bool:
        def upload() -> None:
            with suppress(SimError, _CutOffError):
                send(self._parts())

        self._thread = threading.Thread(target=upload, name=f"upload {self._entry}", daemon=True)
        self._thread.start()
        return self._under_way.wait(_STARTED_S)

    def end(self) -> None:
        self._cut.set()
        if self._thread is not None:
            self._thread.join(_ENDED_S)

    def _parts(self) -> Iterator[bytes]:
        whole = body_of(self._entry, 2 * PART_BYTES)
        # One byte more than a part makes the client ask for a second part, and by then it has sent the first.
        yield whole[: PART_BYTES + 1]
        self._under_way.set()
        self._cut.wait(_HELD_S)
        raise _CutOffError(self._entry)
