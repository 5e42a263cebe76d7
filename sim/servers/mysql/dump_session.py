"""One connection as root that stays open between statements: the ``mysql`` client inside the server's container.

Locks and transactions need it. Statements and answers may be of any length.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Generator, Iterable, Iterator, Sequence
from contextlib import contextmanager
from itertools import chain
from queue import Empty, SimpleQueue
from secrets import token_hex

from sim.errors import RigError
from sim.servers.mysql.admin import client_error, unescaped

Run = Callable[[Sequence[str], Iterable[bytes]], Iterator[bytes]]
"""(command, its input) → its output; in the server's container, with root's password in the environment."""

AS_ROOT = ("--protocol=socket", "--user=root", "--default-character-set=utf8mb4", "--max-allowed-packet=1G")
# --binary-mode: values may contain NUL and carriage returns. --comments: they belong to the text of routines.
MYSQL = ("mysql", *AS_ROOT, "--binary-mode", "--comments", "--batch", "--skip-column-names", "--quick", "--unbuffered")
_A_WEEK_S = 7 * 86_400
# Whatever the server's defaults are. A lock that somebody else holds for a minute fails the statement.
_SETTINGS = (
    "SET SESSION sql_mode = '', autocommit = ON, sql_safe_updates = OFF, max_execution_time = 0,"
    f" sql_select_limit = {2**64 - 1}, lock_wait_timeout = 60, time_zone = '+00:00',"
    f" wait_timeout = {_A_WEEK_S}, net_read_timeout = {_A_WEEK_S}, net_write_timeout = {_A_WEEK_S}"
)
_IDLE_S = 0.2
_SHOWN_CHARACTERS = 300


class DumpSession:
    """Each method raises Refused, Unreachable or RigError when the client ends; the session is then over."""

    def __init__(self, server: str, run: Run) -> None:
        self.run = run
        self._server = server
        self._waiting: SimpleQueue[Iterable[bytes] | None] = SimpleQueue()
        self._output = run(MYSQL, self._input())
        self._end = token_hex(16).encode()

    def rows(self, sql: str) -> list[tuple[str, ...]]:
        """The rows of all statements of ``sql``."""
        lines = chain.from_iterable(self.lines(sql))
        return [tuple(map(unescaped, line.decode().split("\t"))) for line in lines]

    def lines(self, sql: str) -> Iterator[list[bytes]]:
        """The rows as they arrive, some at a time: values between tabs, with the escapes of ``--batch``."""
        return self._answer((f"{sql};\n".encode(),))

    def feed(self, script: Iterable[bytes]) -> None:
        """Run a script, such as a dump, up to its first error."""
        for _ in self._answer(chain(script, (b"\nDELIMITER ;\n",))):
            """Its output is discarded."""

    def close(self, *, wait: bool) -> None:
        self._waiting.put(None)
        if wait:
            for _ in self._output:
                """The client ends with its input, and so releases its locks."""
        elif isinstance(self._output, Generator):
            self._output.close()

    def _answer(self, script: Iterable[bytes]) -> Iterator[list[bytes]]:
        """An answer is complete only with its last line, which the server sends after all others."""
        self._waiting.put(chain(script, (b"SELECT '" + self._end + b"';\n",)))
        unfinished: list[bytes] = []
        try:
            for chunk in self._output:
                unfinished.append(chunk)
                if b"\n" in chunk:
                    *lines, rest = b"".join(unfinished).split(b"\n")
                    unfinished = [rest]
                    if lines[-1] == self._end:
                        yield lines[:-1]
                        return
                    yield lines
        except RigError as error:
            # The client prints a failed statement before its error, and that may be megabytes of rows.
            raise client_error(self._server, error.evidence) or _shortened(error) from error
        raise RigError(f"The mysql client inside {self._server} ended before its answer was complete.")

    def _input(self) -> Iterator[bytes]:
        while True:
            try:
                script = self._waiting.get(timeout=_IDLE_S)
            except Empty:
                yield b"\n"  # only by writing does the thread that feeds the client notice that it has ended
                continue
            if script is None:
                return
            yield from script


@contextmanager
def root_session(server: str, run: Run) -> Iterator[DumpSession]:
    """Connected when the block begins, so a statement never runs long after the process that sent it has died."""
    session = DumpSession(server, run)
    try:
        session.rows(_SETTINGS)
        yield session
    except BaseException:
        session.close(wait=False)
        raise
    session.close(wait=True)


def backticked(*names: str) -> str:
    """A name with any characters, such as ``schema.table`` from its two parts."""
    return ".".join("`" + name.replace("`", "``") + "`" for name in names)


def literal(text: str | bytes) -> str:
    """Any text as an SQL literal."""
    return f"X'{text.hex()}'" if isinstance(text, bytes) else f"_utf8mb4 X'{text.encode().hex()}'"


def _shortened(error: RigError) -> RigError:
    evidence = re.sub(r"\s+", " ", error.evidence[-_SHOWN_CHARACTERS:])
    return RigError(error.what, evidence=evidence, next_step=error.next_step)
