"""Serves the dashboard, and waits for what it shows."""

from __future__ import annotations

import signal
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager

import requests

from sim.documented.containers.stack import DocumentedStack
from tests.docker.deadlines import DEADLINE_S


@contextmanager
def page(stack: DocumentedStack | str, *options: str) -> Iterator[str]:
    command = [sys.executable, "-m", "sim", "dashboard", "--stack", getattr(stack, "id", stack), *options]
    process = subprocess.Popen(command, stdout=subprocess.PIPE, text=True)
    try:
        assert process.stdout is not None
        yield process.stdout.readline().split()[-1]
        process.send_signal(signal.SIGINT)
        assert process.wait(DEADLINE_S) == 0
    finally:
        process.kill()
        process.communicate()


def until(url: str, found: Callable[[str], object]) -> str:
    """The first answer that has it; fails with the last one."""
    ends_s = time.monotonic() + DEADLINE_S
    while True:
        answer = requests.get(url, timeout=DEADLINE_S)
        if answer.ok and found(answer.text):
            return answer.text
        assert time.monotonic() < ends_s, answer.text
        time.sleep(0.2)
