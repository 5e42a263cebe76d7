"""The test's own two functions as the destination of a block of writes."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from typing import Self

from sim.errors import BadInput
from sim.history import Outcome
from sim.servers.protocols.messaging_protocol import OperationResult

_MISTAKES = (NameError, ImportError, SyntaxError, TypeError)
"""These come from the function's own code, and waiting for a server does not end them."""
_ONE_ID_EACH = "return the ids as str or bytes, or as rows of one column"


class OwnWrites:
    """The text of an exception may hold a password, and this process knows none. So messages name only its type."""

    def __init__(self, write: Callable[[str], object], read: Callable[[], Iterable[object]]) -> None:
        self._write, self._read = write, read
        self.name = f"{getattr(write, '__name__', 'write')}()"
        self.last_error: Exception | None = None

    def prepare(self) -> None:
        """The test has made its own tables and queues."""

    def writer(self) -> Self:
        return self

    def write(self, id: str) -> OperationResult:  # noqa: A002 - the entry's name
        try:
            answer = self._write(id)
            if answer is None or answer:
                return OperationResult(id, Outcome.OK)
        except Exception as error:  # noqa: BLE001 - during a fault, that is a result
            self.last_error = error
            return OperationResult(id, Outcome.INDETERMINATE, f"it raised {type(error).__name__}")
        return OperationResult(id, Outcome.INDETERMINATE, f"it returned {answer!r:.80}")

    def close(self) -> None:
        """The test owns its connections."""

    def clean_up(self) -> None:
        """The next reset removes what was written."""

    def stored_ids(self) -> list[str]:
        try:
            return list(_ids_in(self._read()))
        except _MISTAKES as error:
            raise BadInput(f"read raised {type(error).__name__}.", next_step="correct it; see its traceback") from error
        except Exception as error:
            self.last_error = error
            raise


def _ids_in(stored: object) -> Iterator[str]:
    if isinstance(stored, str | bytes) or not isinstance(stored, Iterable):
        raise BadInput(f"read returned {type(stored).__name__}, not a collection of ids.", next_step=_ONE_ID_EACH)
    for item in stored:
        entry = _only_column(item)
        if isinstance(entry, bytes):
            yield entry.decode(errors="replace")
        elif isinstance(entry, str):
            yield entry
        elif entry is not None:
            raise BadInput(f"read returned an item of the type {type(entry).__name__}.", next_step=_ONE_ID_EACH)


def _only_column(item: object) -> object:
    columns = list(item.values()) if isinstance(item, Mapping) else item
    if isinstance(columns, Sequence) and not isinstance(columns, str | bytes) and len(columns) == 1:
        return columns[0]
    return item
