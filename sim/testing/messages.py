"""What a test's process and its agent say to each other: lines of plain values, and errors.

They are written with ``marshal``: both sides run the same interpreter, and tests do mock ``json`` and ``pickle``.
"""

from __future__ import annotations

import builtins
import marshal
from typing import Any

from sim import errors

RESULT, ERROR, SAY, CANCEL = "result", "error", "say", "cancel"
_PREFIX = b"sim:"

Message = tuple[int, str, Any]
"""The call's number, an operation or one of the words above, and its arguments or value."""


def encode(message: Message) -> bytes:
    """Begins with a line break, which ends whatever else was written before."""
    return b"\n" + _PREFIX + marshal.dumps(_plain(message)).hex().encode() + b"\n"


def decode(line: bytes) -> Message | None:
    """None for other output, and for what an interrupt has cut off."""
    if not line.startswith(_PREFIX):
        return None
    try:
        message: Message = marshal.loads(bytes.fromhex(line.removeprefix(_PREFIX).decode()))  # noqa: S302 - our own pipe
    except (EOFError, ValueError):
        return None
    return message


def _plain(value: Any) -> Any:
    """Without the caller's own types, such as an enum of service names."""
    if value is None or type(value) in {bool, int, float, str}:
        return value
    if isinstance(value, str):
        return str.__str__(value)
    if isinstance(value, dict):
        return {_plain(key): _plain(each) for key, each in value.items()}
    if isinstance(value, tuple | list):
        return (tuple if isinstance(value, tuple) else list)(map(_plain, value))
    return float(value) if hasattr(value, "__float__") else repr(value)


def describe(error: Exception, trace: str) -> tuple[Any, ...]:
    """An error as its nearest class of :mod:`sim.errors` or of Python. Only an unexpected one keeps its ``trace``."""
    known = next(each for each in type(error).__mro__ if each.__module__ in {errors.__name__, builtins.__name__})
    if isinstance(error, errors.SimError):
        return known.__name__, error.args, vars(error)
    return known.__name__, error.args, {"__notes__": [f"In sim's own process:\n{trace}"]}


def rebuild(name: str, arguments: tuple[Any, ...], attributes: dict[str, Any]) -> Exception:
    """The error that :func:`describe` was given."""
    kind: type[Exception] = getattr(errors, name, None) or getattr(builtins, name)
    error = kind.__new__(kind) if issubclass(kind, errors.SimError) else kind(*arguments)
    error.args = arguments
    vars(error).update(attributes)
    return error
