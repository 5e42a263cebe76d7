"""What the log agent collected, read from its streams in Redis."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from datetime import UTC, datetime

from sim.servers.endpoint import ExecStream
from sim.servers.protocols.log_protocol import LogEntry, StreamSize, in_order
from sim.servers.redis.streams import RedisStreams


class CollectedLogs:
    """Implements ``LogStore``. ``apps`` are those whose servers the agent reads."""

    def __init__(
        self, name: str, streams: RedisStreams, apps: Sequence[str], most_bytes: int, stream: ExecStream
    ) -> None:
        self.name = name
        self._streams = streams
        self._apps = tuple(apps)
        self._most_bytes = most_bytes
        self._stream = stream

    def entries(self, apps: Sequence[str] = (), *, since_s: float | None = None) -> tuple[LogEntry, ...]:
        """Streams are read from ``since_s`` on, because a line never arrives before it was written."""
        found = self._streams.entries(apps or self._apps, since_ms=int((since_s or 0.0) * 1000))
        first = _stamp(datetime.fromtimestamp(since_s or 0.0, UTC).isoformat().replace("+00:00", "Z"))
        entries = (_entry(app, fields) for app, entries in found.items() for fields in entries)
        return in_order(entry for entry in entries if entry.time >= first)

    def follow(self, apps: Sequence[str] = (), *, retry: Callable[[], bool] | None = None) -> Iterator[LogEntry]:
        return (_entry(app, fields) for app, fields in self._streams.follow(apps or self._apps, retry))

    def sizes(self) -> Mapping[str, StreamSize]:
        return {app: StreamSize(*found, self._most_bytes) for app, found in self._streams.sizes(self._apps).items()}

    def write(self, server: str, text: str) -> None:
        for _ in self._stream(server, ("sh", "-c", "cat > /proc/1/fd/1"), {}, [text.encode()]):
            pass


def _entry(app: str, fields: Mapping[str, str]) -> LogEntry:
    return LogEntry(_stamp(fields["time"]), fields["server"], fields["line"], app, fields["level"], fields["trace"])


def _stamp(time: str) -> str:
    """With all nine decimals, which the engine shortens, so that it sorts as text."""
    seconds, _, decimals = time.removesuffix("Z").partition(".")
    return f"{seconds}.{decimals:0<9}Z"
