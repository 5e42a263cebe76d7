"""Shows on standard error that sim is still working: a redrawn line on a terminal, a line now and then in a pipe.

It imports only the standard library and the gate, so it can run while a command's modules are being imported.
"""

from __future__ import annotations

import itertools
import os
import shutil
import sys
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from textwrap import shorten

from sim.support.redaction import GATE

_DELAY_S = 0.4
"""A command that ends sooner shows nothing."""
_FRAME_S = 0.2
_FRAMES = "|/-\\"
HEARTBEAT_S = 8.0
"""The longest silence in piped output; with a busy machine's delays it stays below ten seconds."""
_ARRIVED = ": ready"
"""Ends the text of a wait that is over, which the heartbeat must not call still going on."""
_ERASE_LINE = "\r\x1b[K"

_lock = threading.Lock()
_drawn = threading.Event()
_shown: list[Spinner] = []
_printed_s = [0.0]


def is_animated() -> bool:
    """Whether standard error is a terminal that can redraw a line; never in CI."""
    return sys.stderr.isatty() and not os.environ.get("CI") and os.environ.get("TERM") != "dumb"


def say(line: str) -> None:
    """Prints a line of progress to standard error, above the spinner if there is one."""
    with _lock:
        _erase()
        sys.stderr.write(f"{line}\n")
        sys.stderr.flush()
    note_output()


def note_output() -> None:
    """A line was printed, so the next heartbeat can wait."""
    _printed_s[0] = time.monotonic()


@contextmanager
def heartbeat(usual: str, silence_s: float = HEARTBEAT_S) -> Iterator[None]:
    """Where nothing is animated, print the newest spinner's text after each silence; without a spinner ``usual``."""
    began_s = time.monotonic()
    stopped = threading.Event()

    def longest_silence_s() -> float:
        return max([silence_s, *(shown.silence_s for shown in _shown)])

    def beat() -> None:
        while not stopped.wait(min(silence_s, _printed_s[0] + longest_silence_s() - time.monotonic())):
            if time.monotonic() - _printed_s[0] >= longest_silence_s():
                text = next((shown.text for shown in _shown[-1:] if not shown.text.endswith(_ARRIVED)), usual)
                note_output()
                with suppress(OSError, ValueError):  # a closed pipe must not end the command
                    if text:
                        say(f"{time.monotonic() - began_s:6.1f} s  still  {text}")

    note_output()
    thread = threading.Thread(target=beat, name="heartbeat", daemon=True)
    if not is_animated():
        thread.start()
    try:
        yield
    finally:
        stopped.set()
        if thread.is_alive():
            thread.join()


class Spinner:
    """While one with a ``silence_s`` is shown, the heartbeat waits that long."""

    def __init__(self, text: str, silence_s: float = 0.0) -> None:
        self.text = text
        self.silence_s = silence_s
        self._stopped = threading.Event()

    def start(self) -> None:
        if is_animated():
            threading.Thread(target=self._animate, name="spinner", daemon=True).start()

    def show(self, text: str) -> None:
        self.text = text

    def stop(self) -> None:
        """Erases the line. Calling it twice does no harm."""
        with _lock, suppress(OSError):
            self._stopped.set()
            _erase()

    def _animate(self) -> None:
        began_s = time.monotonic()
        self._stopped.wait(_DELAY_S)
        for frame in itertools.cycle(_FRAMES):
            line = f"{frame} {time.monotonic() - began_s:.0f} s {GATE.safeguard(self.text)}"
            with _lock, suppress(OSError):  # a closed terminal must not end the command
                if self._stopped.is_set():
                    return
                _drawn.set()
                sys.stderr.write(_ERASE_LINE + shorten(line, max(20, shutil.get_terminal_size().columns - 1)))
                sys.stderr.flush()
            self._stopped.wait(_FRAME_S)


@contextmanager
def spinner(text: str, silence_s: float = 0.0) -> Iterator[Spinner]:
    """Shows ``text`` until the block ends. Inside it, print with :func:`say` only."""
    shown = Spinner(text, silence_s)
    shown.start()
    _shown.append(shown)
    try:
        yield shown
    finally:
        _shown.remove(shown)
        shown.stop()


@contextmanager
def pausing_spinner() -> Iterator[None]:
    """Hides the spinner for a question. Inside it, do not use :func:`say`."""
    with _lock:
        _erase()
        yield


def _erase() -> None:
    if _drawn.is_set():
        _drawn.clear()
        sys.stderr.write(_ERASE_LINE)
        sys.stderr.flush()
