"""When log lines are written: at once, or together by the event loop."""

from __future__ import annotations

import asyncio
import io
import subprocess
import sys
import threading
from typing import Any

from sim.services.framework.telemetry import logs as module
from sim.services.framework.telemetry.logs import Logs


class _Stream(io.BytesIO):
    """Records how many lines each write contains."""

    def __init__(self) -> None:
        super().__init__()
        self.written: list[int] = []

    def write(self, data: Any) -> int:
        self.written.append(bytes(data).count(b"\n"))
        return super().write(data)


def test_without_an_event_loop_each_line_is_written_at_once() -> None:
    """A process that is starting or ending may not live long enough to write it later."""
    stream = _Stream()
    logs = Logs("s", "p", "info", stream)
    logs.log("info", "one")
    logs.log("debug", "below the level")
    logs.log("info", "two")
    assert stream.written == [1, 1]


def test_event_loop_gathers_lines_until_its_timer_or_a_warning() -> None:
    async def run() -> tuple[list[int], list[int], list[int]]:
        stream = _Stream()
        logs = Logs("s", "p", "info", stream)
        logs.gather(asyncio.get_running_loop())
        logs.log("info", "one")
        logs.log("info", "two")
        before = list(stream.written)
        await asyncio.sleep(2 * module._GATHERED_S)
        together = list(stream.written)
        logs.log("info", "three")
        logs.log("warning", "four")
        return before, together, stream.written

    before, together, after = asyncio.run(run())
    assert (before, together) == ([], [2])
    assert after == [2, 2]


def test_line_from_another_thread_is_written_at_once() -> None:
    """Only the event loop's own thread may set its timers."""

    async def run() -> list[int]:
        stream = _Stream()
        logs = Logs("s", "p", "info", stream)
        logs.gather(asyncio.get_running_loop())
        thread = threading.Thread(target=logs.log, args=("info", "from a worker"))
        thread.start()
        thread.join()
        return stream.written

    assert asyncio.run(run()) == [1]


def test_gathered_lines_are_written_when_the_process_exits() -> None:
    """Also after an error, when the last lines matter most."""
    program = (
        "import asyncio\nfrom sim.services.framework.telemetry.logs import Logs\n"
        "async def run():\n"
        "    logs = Logs('s', 'p', 'info')\n    logs.gather(asyncio.get_running_loop())\n"
        "    logs.log('info', 'the last word')\n    raise SystemExit(3)\n"
        "asyncio.run(run())"
    )
    ended = subprocess.run([sys.executable, "-c", program], capture_output=True, check=False, timeout=30)
    assert ended.returncode == 3
    assert b"the last word" in ended.stdout
