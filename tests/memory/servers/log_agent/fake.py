"""The log agent in memory: it collects whenever it is asked, provided that it and Redis answer."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from datetime import UTC, datetime
from typing import Final

from sim.servers.protocols.log_protocol import LogEntry, StreamSize, in_order, level_of, trace_of
from sim.topology.plan.model import ServerSpec
from tests.memory.servers.model import Model
from tests.memory.servers.processes import FakeProcess, FakeProcesses

_CONTINUED: Final = re.compile(r"\s|\w+(Error|Exception):")


class FakeLogAgent:
    """``kept`` are the entries by app, the newest last."""

    def __init__(self, spec: ServerSpec, processes: FakeProcesses) -> None:
        self.name = spec.name
        self.kept: dict[str, list[LogEntry]] = {}
        self._most_bytes = int(spec.facts["most_bytes"])
        self._processes = processes
        self._read: dict[str, tuple[list[tuple[float, str]], int]] = {}

    def entries(self, apps: Sequence[str] = (), *, since_s: float | None = None) -> tuple[LogEntry, ...]:
        self._collect()
        first = _stamp(since_s or 0.0)
        chosen = (entry for app in apps or self.kept for entry in self.kept.get(app, ()))
        return in_order(entry for entry in chosen if entry.time >= first)

    def follow(self, apps: Sequence[str] = (), *, retry: Callable[[], bool] | None = None) -> Iterator[LogEntry]:  # noqa: ARG002 - it never fails
        """Empty: the model writes nothing in the background."""
        return iter(self.entries(apps)[:0])

    def sizes(self) -> Mapping[str, StreamSize]:
        self._collect()
        return {app: StreamSize(len(kept), _size_bytes(kept), self._most_bytes) for app, kept in self.kept.items()}

    def write(self, server: str, text: str) -> None:
        self._processes.require(server)
        self._processes.write(server, text.rstrip("\n"))

    def _collect(self) -> None:
        """Raises Unreachable when Redis, which keeps the entries, does not answer."""
        for store in self._processes.of_kinds("redis"):
            self._processes.require(store.spec.name)
        if self._processes.answers(self.name):
            with self._processes.lock:
                for process in self._processes:
                    if process.spec.name != self.name:
                        self._read_log(process)

    def _read_log(self, process: FakeProcess) -> None:
        server, log = process.spec, process.log
        earlier, seen = self._read.get(server.name, (log, 0))
        if earlier is not log:  # a new container
            seen = 0
        kept = self.kept.setdefault(server.app, [])
        for at_s, text in log[seen:]:
            for part in _entries_in(text):
                kept.append(LogEntry(_stamp(at_s), server.name, part, server.app, level_of(part), trace_of(part)))
        self._read[server.name] = log, len(log)
        while _size_bytes(kept) > self._most_bytes:
            del kept[: len(kept) // 10 + 1]


def _entries_in(text: str) -> list[str]:
    """What was written at once: its lines, with those of a stack trace together."""
    parts: list[str] = []
    for line in text.splitlines():
        if parts and _CONTINUED.match(line):
            parts[-1] += f"\n{line}"
        else:
            parts.append(line)
    return parts


def _size_bytes(kept: Sequence[LogEntry]) -> int:
    return sum(len(entry.text) for entry in kept)


def _stamp(at_s: float) -> str:
    return f"{datetime.fromtimestamp(at_s, UTC):%Y-%m-%dT%H:%M:%S.%f}000Z"


MODEL = Model(client=FakeLogAgent)
