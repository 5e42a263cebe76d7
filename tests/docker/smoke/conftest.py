"""The one real stack of the short test run, and the command line as a user calls it."""

from __future__ import annotations

import secrets
import subprocess
from collections.abc import Callable, Iterator

import pytest

from sim.documented.containers.stack import DocumentedStack
from tests.docker.kept import SIM, kept_stack

Sim = Callable[..., str]
_COMMAND_TIMEOUT_S = 600


@pytest.fixture(scope="module")
def stack(tmp_path_factory: pytest.TempPathFactory) -> Iterator[DocumentedStack]:
    """Removed before the next file's cluster starts, which needs the cores."""
    with kept_stack(tmp_path_factory.mktemp("state"), f"smoke-{secrets.token_hex(3)}") as started:
        yield started


@pytest.fixture
def sim(stack: DocumentedStack) -> Sim:  # noqa: ARG001 - the only stack of its state folder, so commands need not name it
    """Runs ``sim WORDS``, expects the exit code, and returns the standard output."""

    def run(*words: object, code: int = 0, stdin: str = "") -> str:
        command = [*SIM, *map(str, words)]
        done = subprocess.run(
            command, input=stdin, check=False, capture_output=True, text=True, timeout=_COMMAND_TIMEOUT_S
        )
        assert done.returncode == code, f"{done.stdout}\n{done.stderr}"
        return done.stdout

    return run
