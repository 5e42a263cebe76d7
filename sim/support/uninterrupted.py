"""Lets a cleanup finish although the user presses Ctrl-C."""

from __future__ import annotations

import signal
import threading
from collections.abc import Iterator
from contextlib import contextmanager


@contextmanager
def uninterrupted() -> Iterator[None]:
    """One Ctrl-C or SIGTERM takes effect when the block ends. A second one does at once, so that nobody is stuck."""
    if threading.current_thread() is not threading.main_thread():  # signals interrupt no other
        yield
        return
    received: list[int] = []

    def postpone(number: int, _frame: object) -> None:
        if received:
            received.clear()
            raise KeyboardInterrupt
        received.append(number)

    handlers = {number: signal.signal(number, postpone) for number in (signal.SIGINT, signal.SIGTERM)}
    try:
        yield
    finally:
        for number, handler in handlers.items():
            signal.signal(number, handler)
        if received:
            signal.raise_signal(received[0])
