"""What the fixture ``sim`` of the command line's tests gives: the program, run in the test's own process."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass

NO_ENGINE = "unix:///nowhere/docker.sock"


@dataclass(frozen=True)
class ProgramResult:
    """Exit code and output of the program."""

    returncode: int
    stdout: str
    stderr: str


Program = Callable[..., ProgramResult]
