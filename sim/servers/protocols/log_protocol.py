"""The protocol for collected logs, and the patterns that extract a line's level and trace id.

The patterns are read by Python and by PCRE, which the log agent uses.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Final, Protocol

LEVELS: Final[Mapping[str, str]] = {
    "debug": r"debug|trace|verbose|\.",
    "info": r"info|information|notice|note|system|i|-|\*",
    "warning": r"warning|warn|w|#",
    "error": r"error|err|critical|crit|alert|emergency|fatal|panic|traceback|php fatal error|e|f",
}
"""Level → what servers write for it, in lower case; the least severe first."""

LEVEL_PATTERNS: Final = (
    r'"level(?:_name)?": ?"(?P<level>\w+)"',  # services, Traefik, MinIO
    r"^(?P<level>Traceback|panic|PHP Fatal error)\b",
    r"\blevel=(?P<level>\w+)",  # Prometheus, Alertmanager and the exporters
    r"^\S+ \S+ \[(?P<level>[A-Za-z]+)\] ",  # RabbitMQ, MySQL
    r"^\d+:[A-Z] \d+ \w+ \d+ [\d:.]+ (?P<level>[-.*#]) ",  # Redis
    r"^(?P<level>[IWEF])\d{4} ",  # SeaweedFS
    r"^\[[^]]+\] \w+\.(?P<level>[A-Z]+): ",  # Laravel
    # Python's logging, gunicorn, Logback, PostgreSQL: a word in capitals near the beginning.
    r"^(?:.{0,80}?[ \[])??(?P<level>DEBUG|INFO|WARN|WARNING|ERROR|CRITICAL|FATAL)[ :\]]",
)
START_NOTICES: Final = (
    # MySQL: a new identity, its own certificate authority, the documented flag for old clients.
    r"\[MY-0100(?:75|68)\]|\[MY-010918\] \[Server\] .default_authentication_plugin"
    # RabbitMQ: the cookie's source, an empty store, and the first node of a new cluster, which has none to join.
    r"|Overriding Erlang cookie|: rebuilding indices from scratch"
    r"|Could not auto-cluster with node \S+ \{(?:error|badrpc),\s*$|\btables_not_present\}"
    r"| {20}(?:mnesia_not_running|nodedown)\}\s*$"  # the same notice's second line, for a peer that starts later
    # Redis before 7.2 marks its banner as a warning; the memory setting is the machine's.
    r"| # (?:oO0OoO0OoO0Oo|Redis version=|Configuration loaded|Server initialized|WARNING Memory overcommit)"
    r"|Traefik can reject some encoded characters"
    r"|disabling udev device properties"  # node-exporter
)
"""What healthy servers write as a warning or an error when they start. It counts as ``info``."""
TRACE_PATTERNS: Final = (
    r'"trace_id": ?"(?P<trace>[0-9a-f]{32})"',
    r"\b00-(?P<trace>[0-9a-f]{32})-[0-9a-f]{16}-",  # a traceparent, as in Traefik's access log
)

_LEVEL: Final = tuple(map(re.compile, LEVEL_PATTERNS))
_START_NOTICE: Final = re.compile(START_NOTICES)
_TRACE: Final = tuple(map(re.compile, TRACE_PATTERNS))


@dataclass(frozen=True, slots=True)
class LogEntry:
    """One log line, or a stack trace with all its lines.

    ``time`` is the engine's timestamp in UTC, which sorts as text. ``app`` is the Deployment (or the like) of the
    server. ``level`` is a key of :data:`LEVELS`; it and ``trace_id`` are empty where the line has none.
    """

    time: str
    server: str
    text: str
    app: str = ""
    level: str = ""
    trace_id: str = ""


@dataclass(frozen=True, slots=True)
class StreamSize:
    """The size of one app's log; above ``most_bytes`` its oldest entries are dropped."""

    entries: int
    size_bytes: int
    most_bytes: int


class LogStore(Protocol):
    """The logs that the agent collected. Methods raise Unreachable when their store does not answer."""

    name: str

    def entries(self, apps: Sequence[str] = (), *, since_s: float | None = None) -> tuple[LogEntry, ...]:
        """The entries of these apps, or of all, sorted by time. ``since_s`` is a Unix time."""
        ...

    def follow(self, apps: Sequence[str] = (), *, retry: Callable[[], bool] | None = None) -> Iterator[LogEntry]:
        """New entries as they arrive from this call on.

        ``retry`` is asked whether to go on each time that the store does not answer. Without it the error is raised.
        """
        ...

    def sizes(self) -> Mapping[str, StreamSize]:
        """By app."""
        ...

    def write(self, server: str, text: str) -> None:
        """For tests: write into a server's log, as its own process would."""
        ...


def in_order(entries: Iterable[LogEntry]) -> tuple[LogEntry, ...]:
    """Sorted by time; entries with the same time keep their order."""
    return tuple(sorted(entries, key=lambda entry: entry.time))


def level_of(text: str) -> str:
    """The level that a line names, as a key of :data:`LEVELS`; empty for a line that names none."""
    if _START_NOTICE.search(text):
        return "info"
    found = next((match["level"].lower() for one in _LEVEL if (match := one.search(text))), "")
    return next((level for level, words in LEVELS.items() if re.fullmatch(words, found)), "")


def trace_of(text: str) -> str:
    """The id of the trace that a line belongs to, or an empty text."""
    return next((match["trace"] for one in _TRACE if (match := one.search(text))), "")


def at_least(level: str) -> frozenset[str]:
    """This level and those more severe."""
    known = tuple(LEVELS)
    return frozenset(known[known.index(level) :])
