"""An exercise in a process of its own, and a trainee who reads its terminal."""

from __future__ import annotations

import json
import subprocess
import time
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

from sim.clock import SystemClock
from sim.support.waiting import poll
from tests.docker.kept import SIM

TIMEOUT_S = 420
LONGER_THAN_A_RECOVERY_S = 20


def sim(stack: str, command: str, *arguments: str) -> subprocess.CompletedProcess[str]:
    words = [*SIM, *command.split(), "--stack", stack, *arguments]
    return subprocess.run(
        words, capture_output=True, text=True, timeout=TIMEOUT_S, check=False, stdin=subprocess.DEVNULL
    )


@dataclass
class Exercise:
    process: subprocess.Popen[str]
    folder: Path

    @property
    def screen(self) -> str:
        return (self.folder / "screen.txt").read_text()

    def await_page(self) -> None:
        poll(lambda: "PAGE" in self.screen or self.process.poll() is not None, SystemClock(), deadline_s=TIMEOUT_S)
        assert "PAGE" in self.screen, self.screen

    def stays_broken(self) -> bool:
        time.sleep(LONGER_THAN_A_RECOVERY_S)
        return self.process.poll() is None and "Debrief" not in self.screen

    def type(self, line: str) -> None:
        self.process.stdin.write(f"{line}\n")
        self.process.stdin.flush()

    def record(self, exit_code: int) -> dict:
        assert self.process.wait(TIMEOUT_S) == exit_code, self.screen
        assert "has its data back" in self.screen
        return json.loads((self.folder / "exercises/latest/exercise.json").read_text())


@contextmanager
def exercise(stack: str, incident: str, folder: Path) -> Iterator[Exercise]:
    command = [*SIM, "drill", "--exercise", incident, "--stack", stack, "--yes", "--seed", "1", "--report", str(folder)]
    with (
        (folder / "screen.txt").open("w") as screen,
        subprocess.Popen(command, stdin=subprocess.PIPE, stdout=screen, stderr=screen, text=True) as process,
    ):
        try:
            yield Exercise(process, folder)
        finally:
            process.terminate()
