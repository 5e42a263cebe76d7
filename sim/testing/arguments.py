"""Checks the arguments of a test's calls in its own process, where they still have their types."""

from __future__ import annotations

import inspect
import math
import os
from collections.abc import Sequence

from sim.errors import BadInput

__tracebackhide__ = True  # pytest then ends a traceback at the test's own line
_WRITES_USAGE = 'writes("mysql") for sim\'s own ledger, or writes(write=…, read=…) with two functions of yours'


def require_names(**names: object) -> None:
    for argument, name in names.items():
        if not isinstance(name, str):
            raise BadInput(f"{argument} is of the type {type(name).__name__}, not a str.")


def require_positive(**numbers: object) -> None:
    for argument, number in numbers.items():
        if isinstance(number, bool) or not isinstance(number, int | float) or not 0 < number < math.inf:
            raise BadInput(f"{argument}={number!r} is not a positive number.")


def command_words(words: Sequence[object]) -> tuple[str, ...]:
    usage = 'one argument for each word: run("orders", "ls", "-l", "/tmp"), or run("orders", "sh", "-c", SCRIPT)'
    if not words:
        raise BadInput("run needs a command.", next_step=usage)
    for word in words:
        if not isinstance(word, str | int | os.PathLike):
            raise BadInput(f"A word of the command is of the type {type(word).__name__}.", next_step=usage)
    return tuple(os.fspath(word) if isinstance(word, str | os.PathLike) else str(word) for word in words)


def require_one_destination(server: object, write: object, read: object) -> None:
    if write is None and read is None:
        if not server or not isinstance(server, str):
            raise BadInput("writes needs a server's name, or write= and read=.", next_step=_WRITES_USAGE)
        return
    if server:
        raise BadInput("writes takes either a server or functions, not both.", next_step=_WRITES_USAGE)
    for argument, function in {"write": write, "read": read}.items():
        if not callable(function):
            raise BadInput(f"{argument}= is not a function.", next_step=_WRITES_USAGE)
        if inspect.iscoroutinefunction(function):
            raise BadInput(f"{argument}= is async.", next_step="a plain function, which may call asyncio.run")
