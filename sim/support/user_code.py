"""Finds the user's own lines in a traceback, and tells their errors from sim's."""

from __future__ import annotations

import inspect
import sys
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from traceback import walk_tb
from types import FrameType

from sim.errors import BadInput, Refused, SimError, Unreachable

_CALLERS_ERRORS = (TypeError, LookupError, ValueError, AttributeError, BadInput, Refused, Unreachable)
"""What sim's API raises for a wrong argument, or for a server's answer that the caller has to handle."""
_LIBRARY_FOLDERS = frozenset({"site-packages", "dist-packages"})


@dataclass(frozen=True, slots=True)
class UserCode:
    """The code that one file or package brings. ``package`` counts as the user's even where it is installed."""

    origin: str
    package: str

    def location(self, error: BaseException) -> str:
        """``file:line`` of the user's innermost frame, and of the outermost if that is in another file; or empty."""
        places = [(frame.f_code.co_filename, line) for frame, line in walk_tb(error.__traceback__) if self._has(frame)]
        if isinstance(error, SyntaxError) and error.filename and error.lineno and Path(error.filename).is_file():
            places.append((error.filename, error.lineno))
        if not places:
            return ""
        innermost = _place(*places[-1])
        return innermost if places[0][0] == places[-1][0] else f"{innermost} (from {_place(*places[0])})"

    def definition(self, function: object) -> str:
        """``file:line`` where a function is defined, for an error that has no frame in it."""
        while isinstance(function, partial):
            function = function.func
        if inspect.isfunction(function) or inspect.ismethod(function):
            return _place(function.__code__.co_filename, function.__code__.co_firstlineno)
        return self.origin

    def is_to_blame(self, error: BaseException) -> bool:
        """Whether the user's code raised the error, or a call into sim did that has rejected its arguments."""
        if not self._frames_in_sim(error):
            return True
        return bool(self.location(error)) and isinstance(error, _CALLERS_ERRORS)

    def describe(self, error: BaseException, function: object) -> str:
        """The place and text of an error that ``function`` raised, with the call into sim that it came from."""
        frames = self._frames_in_sim(error)
        call = f", in its call of {frames[0].f_code.co_name}()" if frames else ""
        return f"{self.location(error) or self.definition(function)}{call}: {error_text(error)}"

    def _frames_in_sim(self, error: BaseException) -> list[FrameType]:
        """The frames of sim below the user's innermost. The first frame only caught the error."""
        found: list[FrameType] = []
        for frame, _ in list(walk_tb(error.__traceback__))[1:]:
            if self._has(frame):
                found.clear()
            elif _package_of(frame) == "sim":
                found.append(frame)
        return found

    def _has(self, frame: FrameType) -> bool:
        package = _package_of(frame)
        file = frame.f_code.co_filename
        if package == "sim" or package in sys.stdlib_module_names or file.startswith("<"):
            return False
        return package == self.package or _LIBRARY_FOLDERS.isdisjoint(Path(file).parts)


def error_text(error: BaseException) -> str:
    """An error's message, with its type unless sim wrote it for people, and with its notes."""
    text = str(error) if isinstance(error, SimError) else f"{type(error).__name__}: {error}".removesuffix(": ")
    return "\n".join((text, *getattr(error, "__notes__", ())))


def _package_of(frame: FrameType) -> str:
    return str(frame.f_globals.get("__name__", "")).partition(".")[0]


def _place(file: str, line: int) -> str:
    path = Path(file)
    return f"{path.relative_to(Path.cwd()) if path.is_relative_to(Path.cwd()) else path}:{line}"
