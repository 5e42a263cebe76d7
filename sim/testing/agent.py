"""The process that does sim's work for one test process: ``python -m sim.testing.agent PARENT_PID``.

Nothing that a test patches reaches it. Calls (:mod:`.link`) arrive on its standard input, and are answered one at a
time. When its parent ends, however that happens, it heals its faults and removes or leaves its stack. Should the agent
itself be killed, the stack's watchdog or keeper does the removing.
"""

from __future__ import annotations

import os
import select
import signal
import sys
import threading
import traceback
from contextlib import suppress
from queue import SimpleQueue
from typing import Any

from sim.support.redaction import GATE
from sim.testing import messages

_POLL_S = 0.1
_READ_BYTES = 1 << 16
_OF_A_TEST = {"connect", "run", "logs", "begin_writes", "count_writes"}
_INTERRUPTIBLE = frozenset({"start", "join", "begin_turn", "inject", "reset", "adopt_contents"} | _OF_A_TEST)
"""Cleaning up always runs to its end."""
_PRINTED = frozenset({"caveats", "last_reset", "beyond_checkpoints", "hint_at_manifests", "logs_of_turn"})
"""The calls whose results are text for pytest's output. The others give names and credentials to the tests."""


class Server:
    """Runs calls on the main thread, where an interrupt reaches them. A second thread listens meanwhile."""

    def __init__(self, requests: int, answers: int, parent_pid: int) -> None:
        self._requests, self._answers, self._parent_pid = requests, answers, parent_pid
        self._calls: SimpleQueue[messages.Message | None] = SimpleQueue()
        self._writing = threading.Lock()
        self._number = self._cancelled = 0
        self._interruptible = self._abandoned = False

    def say(self, text: str) -> None:
        self._send(messages.SAY, GATE.redact(text))

    def serve(self, operations: Any) -> None:
        """Returns after ``close``, which is called here if the parent does not."""
        signal.signal(signal.SIGINT, self._interrupt)
        signal.signal(signal.SIGTERM, self._terminate)
        threading.Thread(target=self._listen, args=(operations,), daemon=True).start()
        while (call := self._calls.get()) is not None:
            self._number, name, arguments = call
            with suppress(KeyboardInterrupt):  # nobody waits for the answer
                self._send(*self._run(operations, name, arguments))
            if name == "close":
                return
        operations.close()

    def _run(self, operations: Any, name: str, arguments: tuple[Any, ...]) -> tuple[str, Any]:
        try:
            self._interruptible = name in _INTERRUPTIBLE
            self._interrupt()
            result = getattr(operations, name)(*arguments)
            return messages.RESULT, GATE.redact_all(result) if name in _PRINTED else result
        except Exception as error:  # noqa: BLE001 - raised again in the caller
            return messages.ERROR, _redacted_error(error)
        finally:
            self._interruptible = False

    def _interrupt(self, *_: object) -> None:
        """Once for each call, so that it can undo what it has done."""
        if self._interruptible and (self._abandoned or self._cancelled >= self._number):
            self._interruptible = False
            raise KeyboardInterrupt

    def _terminate(self, *_: object) -> None:
        self._abandoned = True
        self._calls.put(None)
        self._interrupt()

    def _listen(self, operations: Any) -> None:
        """The end of the input does not show that the parent has ended: its forked children have the pipe, too."""
        unread = b""
        while os.getppid() == self._parent_pid:
            if not select.select([self._requests], [], [], _POLL_S)[0]:
                continue
            if not (data := os.read(self._requests, _READ_BYTES)):
                break
            *lines, unread = (unread + data).split(b"\n")
            for message in filter(None, map(messages.decode, lines)):
                if message[1] == messages.CANCEL:
                    self._cancelled = message[0]
                    _signal_main_thread(signal.SIGINT)
                else:
                    self._calls.put(message)
        operations.abandon()
        self._calls.put(None)
        self._abandoned = True
        _signal_main_thread(signal.SIGINT)

    def _send(self, kind: str, value: object) -> None:
        data = messages.encode((self._number, kind, value))
        with self._writing, suppress(BrokenPipeError):
            while data and not self._abandoned:
                data = data[os.write(self._answers, data) :]


def _redacted_error(error: Exception) -> tuple[Any, ...]:
    """The tests' process does not know the secrets."""
    name, arguments, attributes = messages.describe(error, traceback.format_exc())
    return name, GATE.redact_all(arguments), {key: GATE.redact_all(value) for key, value in attributes.items()}


def _signal_main_thread(number: int) -> None:
    signal.pthread_kill(threading.main_thread().ident or 0, number)


def _detach() -> None:
    """Drops what came from the test's process: its terminal, whose Ctrl-C is for the tests, and its open files."""
    os.setsid()
    signal.signal(signal.SIGCHLD, signal.SIG_DFL)
    os.closerange(3, max(map(int, os.listdir("/dev/fd"))) + 1)  # noqa: PTH208 - the names are the numbers
    try:
        os.getcwd()  # noqa: PTH109 - only whether it still exists
    except OSError:
        os.chdir("/")


def main() -> None:
    _detach()
    from sim.testing.operations import Operations  # noqa: PLC0415 - the parent still reads what goes wrong here

    server = Server(os.dup(0), os.dup(1), int(sys.argv[1]))
    nowhere = os.open(os.devnull, os.O_RDWR)
    for stream in (0, 1, 2):
        os.dup2(nowhere, stream)
    server.serve(Operations(server.say))


if __name__ == "__main__":
    main()
