"""``sim dashboard`` on a real platform: every part has its answer, a button restarts a server, Ctrl-C ends it."""

from __future__ import annotations

import re
import signal
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager

import requests

from sim.backends.containers.stack import LiveStack
from tests.docker.deadlines import DEADLINE_S

_PARTS = (
    "alerts",
    "board?board=ecommerce-infrastructure",
    "choices?board=ecommerce-mysql",
    "queues",
    "network",
    "broken",
    "runs",
    "requests",
)


@contextmanager
def _page(stack: LiveStack, *options: str) -> Iterator[str]:
    command = [sys.executable, "-m", "sim", "dashboard", "--stack", stack.id, *options]
    process = subprocess.Popen(command, stdout=subprocess.PIPE, text=True)
    try:
        assert process.stdout is not None
        yield process.stdout.readline().split()[-1]
        process.send_signal(signal.SIGINT)
        assert process.wait(DEADLINE_S) == 0
    finally:
        process.kill()
        process.communicate()


def _until(url: str, found: Callable[[str], object]) -> str:
    """The first answer that has it; fails with the last one."""
    ends_s = time.monotonic() + DEADLINE_S
    while True:
        answer = requests.get(url, timeout=DEADLINE_S)
        if answer.ok and found(answer.text):
            return answer.text
        assert time.monotonic() < ends_s, answer.text
        time.sleep(0.2)


def test_the_page_shows_the_stack_and_restarts_a_server(platform: LiveStack) -> None:
    with _page(platform) as url:
        for part in _PARTS:
            _until(f"{url}parts/{part}", lambda text: text.strip())
        count = len(platform.plan.servers)
        ready = rf"{count} of {count} ready"
        rows = _until(f"{url}parts/servers", lambda text: re.search(ready, text))
        gateway = platform.engine.endpoint(platform.plan.of_kind("gateway")[0].name, "http")
        assert f'href="http://{gateway}/docs"' in rows
        assert "<time>" in requests.get(f"{url}parts/log?server=redis", timeout=DEADLINE_S).text
        origin = "/".join(url.split("/")[:3])
        sent = requests.post(
            f"{url}actions/restart", {"target": "redis"}, headers={"origin": origin}, timeout=DEADLINE_S
        )
        assert sent.status_code == 204
        _until(f"{url}parts/command", lambda text: "redis  ready after" in text and "done" in text)
