"""The test process's side of its agent (:mod:`.agent`), the process that does all of sim's work for it.

Tests patch ``os``, ``subprocess``, ``socket``, ``time`` and ``open``, by hand or through pyfakefs, freezegun and
gevent, perhaps before this module is imported. So it calls only ``posix``, the C module behind ``os``, which those
leave alone, and it reads no clock: the deadlines are the agent's. Where gevent has made threads into greenlets, as
importing Locust does, it lets those run while it waits.
"""

from __future__ import annotations

import _thread
import posix
import sys
from collections.abc import Callable, Mapping
from contextlib import suppress
from typing import Any

from sim.errors import RigError
from sim.testing import before_tests, messages

__tracebackhide__ = True  # pytest then ends a traceback at the test's own line
_PACKAGE_PARENT = __file__.rsplit("/", 3)[0]
_READ_BYTES = 1 << 16
_EVIDENCE_BYTES = 600
_GREENLET_POLL_S = 0.01


class AgentLink:
    """Calls the agent, which the first call starts. A forked child gets an agent of its own, and never its parent's."""

    def __init__(self, python: str, environment: Mapping[str, str]) -> None:
        paths = ":".join(filter(None, (_PACKAGE_PARENT, environment.get("PYTHONPATH"))))
        self._python = python
        self._environment = {**environment, "PYTHONPATH": paths}
        self._agents: dict[int, _Agent] = {}  # by the id of the process that they work for
        self._closed = False

    @property
    def running(self) -> bool:
        """Whether this process has an agent."""
        agent = self._agents.get(posix.getpid())
        return agent is not None and not agent.ended

    @property
    def busy(self) -> bool:
        """Whether a call of another thread is under way, which a new one would have to wait for."""
        agent = self._agents.get(posix.getpid())
        return agent is not None and agent.lock.locked()

    def call(self, operation: str, *arguments: object, say: Callable[[str], None] | None = None) -> Any:
        """The result of a method of :class:`.operations.Operations`. Raises what that raises, or RigError."""
        if self._closed:
            raise RigError("The servers have been stopped.", next_step="use them inside the with block or the test")
        agent = self._agents.get(posix.getpid())
        if agent is None:
            agent = self._agents.setdefault(posix.getpid(), _Agent(self._python, self._environment))
        return agent.call(operation, arguments, say)

    def clean_up(self, operation: str, *arguments: object) -> None:
        """A call that undoes something: a process without an agent has nothing to undo."""
        if self.running:
            self.call(operation, *arguments)

    def replace_ended(self) -> None:
        """Lets the next call start a new agent, if this process's has ended."""
        if not self.running:
            self._agents.pop(posix.getpid(), None)

    def close(self) -> None:
        """Returns when the agent has healed its faults, and has removed or left its stack."""
        try:
            self.clean_up("close")
        finally:
            self._closed = True
            if agent := self._agents.pop(posix.getpid(), None):
                agent.hang_up()


class _Agent:
    def __init__(self, python: str, environment: Mapping[str, str]) -> None:
        self.ended = False
        self._python, self._environment = python, environment
        self.lock = _thread.allocate_lock()
        self._pid = self._number = 0
        self._descriptors: tuple[int, ...] = ()
        self._unread = self._output = b""

    def call(self, operation: str, arguments: tuple[object, ...], say: Callable[[str], None] | None) -> Any:
        while _has_greenlets() and self.lock.locked():  # to block would also stop the greenlet that has the lock
            sys.modules["gevent"].sleep(_GREENLET_POLL_S)
        with self.lock:
            if self.ended:
                raise self._gone()
            if not self._pid:
                self._start()
            self._number += 1
            try:
                self._send(operation, arguments)
                kind, value = self._answer(say)
            except BaseException:  # Ctrl-C, or a test's time limit
                if not self.ended:
                    self._send(messages.CANCEL, None)
                raise
            if kind == messages.ERROR:
                raise messages.rebuild(*value)
            if operation == "close":
                self._reap()
            return value

    def hang_up(self) -> None:
        """An agent that still works cleans up by itself."""
        self.ended = True
        descriptors, self._descriptors = self._descriptors, ()
        for descriptor in descriptors:
            posix.close(descriptor)

    def _start(self) -> None:
        # The read end of the requests stays open here too, so that writing to a dead agent raises no SIGPIPE.
        its_input, self._requests = posix.pipe()
        self._answers, its_output = posix.pipe()
        self._descriptors = (its_input, self._requests, self._answers)
        streams = [(posix.POSIX_SPAWN_DUP2, *pair) for pair in ((its_input, 0), (its_output, 1), (its_output, 2))]
        # -P: a redis.py in the current folder is not the driver.
        command = [self._python, "-P", "-m", "sim.testing.agent", str(posix.getpid())]
        try:
            self._pid = posix.posix_spawn(self._python, command, self._environment, file_actions=streams, setsigmask=())
        except OSError as error:
            self._output = str(error).encode()
            self.hang_up()
            raise self._gone() from error
        finally:
            posix.close(its_output)

    def _send(self, word: str, value: object) -> None:
        data = messages.encode((self._number, word, value))
        while data:
            data = data[posix.write(self._requests, data) :]

    def _answer(self, say: Callable[[str], None] | None) -> tuple[str, Any]:
        """Skips the answers to calls that were interrupted."""
        while True:
            line = self._line()
            if (message := messages.decode(line)) is None:
                self._output = (self._output + line + b"\n").lstrip()[-_EVIDENCE_BYTES:] if line else self._output
                continue
            number, kind, value = message
            if number != self._number:
                continue
            if kind != messages.SAY:
                return kind, value
            if say is not None:
                say(value)

    def _line(self) -> bytes:
        while b"\n" not in self._unread:
            if _has_greenlets():
                sys.modules["gevent.socket"].wait_read(self._answers)
            data = posix.read(self._answers, _READ_BYTES)
            if not data:
                self._reap()
                raise self._gone()
            self._unread += data
        line, _, self._unread = self._unread.partition(b"\n")
        return line

    def _reap(self) -> None:
        self.hang_up()
        with suppress(ChildProcessError):  # a test has waited for all children
            posix.waitpid(self._pid, 0)

    def _gone(self) -> RigError:
        return RigError(
            "sim's helper process has exited.",
            evidence=self._output.decode(errors="replace"),
            next_step="run it again; a test that kills all its child processes also kills the helper",
        )


def _has_greenlets() -> bool:
    monkey = sys.modules.get("gevent.monkey")
    return monkey is not None and monkey.is_module_patched("threading") and "gevent.socket" in sys.modules


def outside_of_tests(environment: Mapping[str, str]) -> AgentLink:
    """A link with ``environment``. Under pytest, only sim's own variables are taken from it.

    A test's ``DOCKER_HOST``, ``HOME`` or ``PATH`` is meant for the code that it tests.
    """
    if not before_tests:
        return AgentLink(sys.executable, environment)
    python, earlier = before_tests[-1]
    own = {name: value for name, value in environment.items() if name.startswith("SIM_") or name == "XDG_STATE_HOME"}
    return AgentLink(python, earlier | own)
