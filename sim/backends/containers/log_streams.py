"""Merges several servers' logs into one, ordered by time, and follows new lines."""

from __future__ import annotations

import heapq
import queue
import threading
import time
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from datetime import UTC, datetime
from functools import partial

from sim.backends.containers.local_output import follow_output, is_written, kept_output, output_file
from sim.backends.containers.pods import PodEngine

_END = object()


@dataclass(frozen=True, slots=True, order=True)
class LogLine:
    """``stamp`` is the engine's timestamp in UTC; it sorts as text."""

    stamp: str
    server: str
    text: str


def merge_logs(
    engine: PodEngine, servers: Sequence[str], *, since_s: float | None, until_s: float, tail: int | None
) -> Iterator[LogLine]:
    """Every line between two Unix times, oldest first; with ``tail``, only the last lines of each server."""
    since, until = _stamp(since_s or 0), _stamp(until_s)

    def of_container(server: str) -> Iterator[LogLine]:
        return _lines(server, engine.log_stream(server, since_s=since_s, until_s=until_s, tail=tail, follow=False))

    def of_program(server: str) -> Iterator[LogLine]:
        """What a program wrote that ``sim dev`` ran in the server's place."""
        lines = _lines(server, [kept_output(output_file(engine.stack_id, server), tail)])
        return (line for line in lines if since <= line.stamp < until)

    return heapq.merge(*map(of_container, servers), *map(of_program, servers))


def follow_logs(engine: PodEngine, servers: Sequence[str], *, since_s: float) -> Iterator[LogLine]:
    """New lines as they are written, until every server's log has ended. Uses one thread per server.

    While ``sim dev`` runs a program in a server's place, that program's output is its log.
    """
    arrived: queue.SimpleQueue[LogLine | object] = queue.SimpleQueue()

    def follow(server: str) -> None:
        try:
            for line in _followed(engine, server, since_s):
                arrived.put(line)
        finally:
            arrived.put(_END)

    for server in servers:
        threading.Thread(target=partial(follow, server), name=f"log of {server}", daemon=True).start()
    ended = 0
    while ended < len(servers):
        item = arrived.get()
        if isinstance(item, LogLine):
            yield item
        else:
            ended += 1


def _followed(engine: PodEngine, server: str, since_s: float) -> Iterator[LogLine]:
    file = output_file(engine.stack_id, server)
    while True:
        yield from _lines(server, engine.log_stream(server, since_s=since_s, follow=True))
        if not is_written(file):
            return
        since, since_s = _stamp(since_s), now_s()
        yield from (line for line in _lines(server, follow_output(file)) if line.stamp >= since)


def _stamp(at_s: float) -> str:
    return f"{datetime.fromtimestamp(at_s, UTC):%Y-%m-%dT%H:%M:%S.%f}"


def now_s() -> float:
    """The current Unix time, used as the boundary between existing and new lines."""
    return time.time()


def _lines(server: str, chunks: Iterable[bytes]) -> Iterator[LogLine]:
    """Split the engine's chunks, which have any length, into lines; each line begins with its timestamp."""
    rest = b""
    for chunk in chunks:
        *whole, rest = (rest + chunk).split(b"\n")
        yield from (_line(server, line) for line in whole)
    if rest:
        yield _line(server, rest)


def _line(server: str, raw: bytes) -> LogLine:
    stamp, _, text = raw.decode(errors="replace").partition(" ")
    return LogLine(stamp, server, text.rstrip("\r"))
