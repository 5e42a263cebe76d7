"""Merges several servers' logs into one, ordered by time, and follows new lines."""

from __future__ import annotations

import heapq
import queue
import re
import threading
import time
from collections import Counter, deque
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass
from datetime import UTC, datetime
from functools import partial

from sim.engine.container.state import ServerState
from sim.errors import RigError, Unreachable
from sim.stacks.development.local_output import follow_output, is_written, kept_output, output_file
from sim.stacks.saved import active_faults, cluster_state, state
from sim.stacks.stack_containers import StackContainers

_POLL_S = 0.25
_OTHERS_POLL_S = 2.0
"""A pod may have several init containers, which have ended long ago."""
_OVERLAP_S = 1.0
"""A log is read again from so long before its last line: the engine stamps stdout and stderr slightly out of order."""
_STAMP = re.compile(rb"\d{4}-\d\d-\d\dT[\d:.]+Z ")


@dataclass(frozen=True, slots=True, order=True)
class LogLine:
    """``stamp`` is the engine's timestamp in UTC; it sorts as text."""

    stamp: str
    server: str
    text: str
    mark: str = ""


@dataclass(frozen=True, slots=True)
class LogSource:
    """One container's log. ``mark`` tells its lines from others of that server. ``sim dev`` replaces the main one."""

    engine: StackContainers
    server: str
    mark: str = ""
    is_main: bool = True


def merge_logs(
    sources: Sequence[LogSource], *, since_s: float | None, until_s: float, tail: int | None
) -> Iterator[LogLine]:
    """Every line between two Unix times, oldest first; with ``tail``, only the last lines of each server."""
    since, until = _stamp(since_s or 0), _stamp(until_s)

    def of_container(source: LogSource) -> Iterator[LogLine]:
        chunks = source.engine.log_stream(source.server, since_s=since_s, until_s=until_s, tail=tail, follow=False)
        return _lines(source, chunks)

    def of_program(source: LogSource) -> Iterator[LogLine]:
        """What a program wrote that ``sim dev`` ran in the server's place."""
        lines = _lines(source, [kept_output(output_file(source.engine.stack_id, source.server), tail)])
        return (line for line in lines if since <= line.stamp < until)

    def of_server(server: str) -> Iterable[LogLine]:
        own = [source for source in sources if source.server == server]
        lines = heapq.merge(*map(of_container, own), *(of_program(source) for source in own if source.is_main))
        return lines if tail is None else deque(lines, tail)

    return heapq.merge(*map(of_server, dict.fromkeys(source.server for source in sources)))


def follow_logs(sources: Sequence[LogSource], *, since_s: float) -> Iterator[LogLine]:
    """New lines as they are written, through restarts and replacements, until the stack is removed.

    Uses one thread per source. While ``sim dev`` runs a program in a server's place, that program's output is its log.
    """
    arrived: queue.SimpleQueue[LogLine | Exception | None] = queue.SimpleQueue()

    def follow(source: LogSource) -> None:
        try:
            for line in _followed(source, since_s):
                arrived.put(line)
        except Exception as error:  # noqa: BLE001 - raised in the caller's thread
            arrived.put(error)
        arrived.put(None)

    for source in sources:
        threading.Thread(target=partial(follow, source), name=f"log of {source.server}", daemon=True).start()
    for _ in sources:
        while (item := arrived.get()) is not None:
            if isinstance(item, Exception):
                raise item
            yield item


def stack_remains(stack_id: str) -> bool:
    """Waits for a follower's next attempt; False when the stack has been removed."""
    time.sleep(_POLL_S)
    return stack_id in (*state.remembered(), *cluster_state.remembered())


class _Position:
    """How far a log has been read, so that it can be read again without a repeated or lost line."""

    def __init__(self, since_s: float) -> None:
        self.since_s = since_s
        self._recent: deque[tuple[float, LogLine]] = deque()

    def unread(self, lines: Iterable[LogLine]) -> Iterator[LogLine]:
        """The new ones of ``lines``, which begin at ``since_s`` or earlier."""
        from_s = self.since_s
        read = Counter(line for _, line in self._recent)
        for line in lines:
            try:
                at_s = datetime.fromisoformat(line.stamp).timestamp()
            except ValueError:
                continue  # the engine's own message about a stream that broke
            if read[line]:
                read[line] -= 1
            elif at_s >= from_s:
                self._advance(at_s, line)
                yield line

    def _advance(self, at_s: float, line: LogLine) -> None:
        self.since_s = max(self.since_s, at_s - _OVERLAP_S)
        self._recent.append((at_s, line))
        while self._recent and self._recent[0][0] < self.since_s:
            self._recent.popleft()


def _followed(source: LogSource, since_s: float) -> Iterator[LogLine]:
    engine, server = source.engine, source.server
    file = output_file(engine.stack_id, server)
    of_container = _Position(since_s)
    of_program = _Position(since_s)
    last_read: ServerState | None = None
    while True:
        # The container is missing while it is replaced, and the engine may restart, too.
        with suppress(Unreachable, RigError):
            container = engine.state(server)
            # What runs during sim dev is its relay, whose silent stream would hide the program's output.
            runs = container.state == "running"
            is_relay = runs and source.is_main and active_faults.is_replaced(engine.stack_id, server)
            # A stopped container is read once more: the engine may end a stream before its last lines.
            if not is_relay and (runs or container != last_read):
                chunks = engine.log_stream(server, since_s=of_container.since_s, follow=True)
                yield from of_container.unread(_lines(source, chunks))
                last_read = container
        if not source.is_main:
            time.sleep(_OTHERS_POLL_S)
        elif is_written(file):
            yield from of_program.unread(_lines(source, follow_output(file)))
        if not stack_remains(engine.stack_id):
            return


def _stamp(at_s: float) -> str:
    return f"{datetime.fromtimestamp(at_s, UTC):%Y-%m-%dT%H:%M:%S.%f}"


def now_s() -> float:
    """The current Unix time, used as the boundary between existing and new lines."""
    return time.time()


def _lines(source: LogSource, chunks: Iterable[bytes]) -> Iterator[LogLine]:
    """Split the engine's chunks, which have any length, into lines; each line begins with its timestamp."""
    rest = b""
    for chunk in chunks:
        stamp = _STAMP.match(chunk) if rest else None
        if stamp and not rest.startswith(stamp[0]):
            yield _line(source, rest)  # its process ended in the middle of a line
            rest = b""
        # Each part of a long line repeats the line's timestamp.
        added = chunk[stamp.end() :] if stamp and rest else chunk
        *whole, rest = (rest + added).split(b"\n")
        yield from (_line(source, line) for line in whole)
    if rest:
        yield _line(source, rest)


def _line(source: LogSource, raw: bytes) -> LogLine:
    stamp, _, text = raw.decode(errors="replace").partition(" ")
    return LogLine(stamp, source.server, text.rstrip("\r"), source.mark)
