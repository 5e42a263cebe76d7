"""The JSON form of a dataclass in a stack's folder."""

from __future__ import annotations

from functools import cached_property
from typing import TYPE_CHECKING, Generic, TypeVar

import msgspec

if TYPE_CHECKING:
    from pydantic import TypeAdapter

_T = TypeVar("_T")


class JsonFormat(Generic[_T]):
    """Reads with msgspec, which loads in a twentieth of pydantic's time: every command on a stack reads these files.

    pydantic writes them, and reads one that msgspec rejects. It accepts more, such as a number in quotes after an
    edit, and its error lists every field that is wrong.
    """

    def __init__(self, content_type: type[_T]) -> None:
        self._type = content_type

    def decode(self, text: bytes) -> _T:
        """Raises pydantic's ValidationError, which is a ValueError."""
        try:
            return msgspec.json.decode(text, type=self._type)
        except (msgspec.DecodeError, UnicodeDecodeError, RecursionError):
            return self._adapter.validate_json(text)

    def encode(self, content: _T) -> bytes:
        return self._adapter.dump_json(content)

    @cached_property
    def _adapter(self) -> TypeAdapter[_T]:
        from pydantic import TypeAdapter  # noqa: PLC0415 - slow to load

        return TypeAdapter(self._type)
