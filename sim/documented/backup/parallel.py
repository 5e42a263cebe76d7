"""Works on several servers at once, and stops all of them when one fails or the user interrupts."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from concurrent.futures import FIRST_EXCEPTION, ThreadPoolExecutor, wait
from threading import Event
from typing import TypeVar

_Item = TypeVar("_Item")
_Result = TypeVar("_Result")
_AT_ONCE = 4


class StoppedError(Exception):
    """Ends the work on one server because that on another failed, or the user interrupted."""


def at_once(
    work: Callable[[_Item], _Result], items: Sequence[_Item], stop: Event, most: int = _AT_ONCE
) -> tuple[_Result, ...]:
    """The results in order. Raises the first error after all work has ended."""
    with ThreadPoolExecutor(most) as pool:
        under_way = [pool.submit(work, item) for item in items]
        try:
            ended, _ = wait(under_way, return_when=FIRST_EXCEPTION)
            for future in ended:
                future.result()
        except BaseException:
            stop.set()
            pool.shutdown(cancel_futures=True)
            raise
        return tuple(future.result() for future in under_way)


def until_stopped(chunks: Iterable[bytes], stop: Event) -> Iterator[bytes]:
    """Raises StoppedError before the next chunk once ``stop`` is set."""
    for chunk in chunks:
        if stop.is_set():
            raise StoppedError
        yield chunk
