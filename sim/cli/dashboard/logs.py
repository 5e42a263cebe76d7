"""The log viewer: the newest lines of one server, of all, or of one request, made readable and filtered."""

from __future__ import annotations

from collections import deque
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from sim.documented.report.failed_requests import readable, traced_view
from sim.documented.servers.kinds import TRACED_KINDS, trace_stores
from sim.report.printable import printable
from sim.servers.protocols.log_protocol import LEVELS, at_least, level_of, trace_of
from sim.servers.protocols.trace_protocol import TraceServer
from sim.stacks.live_stack import LiveStack
from sim.stacks.log_streams import LogLine, LogSource, merge_logs, now_s
from sim.support.redaction import GATE
from sim.topology.plan.resolver import pods_called

_SHOWN_LINES = 200
_SEARCHED_LINES = 20_000
"""How far back a filter looks, shared among the chosen servers: the viewer asks again every few seconds."""
_COLUMNS = 2000


@dataclass(frozen=True, slots=True)
class LogRow:
    """One line of the log viewer. ``time`` is UTC; ``level`` and ``trace_id`` are empty where the line has none."""

    time: str
    server: str
    level: str
    text: str
    trace_id: str


def trace_store(stack: LiveStack) -> TraceServer | None:
    stores = trace_stores(stack.plan)
    return stack.servers.client(stores[0].name) if stores else None


def log_view(stack: LiveStack, chosen: Mapping[str, str]) -> Mapping[str, Any]:
    """Returns the rows of the log page.

    ``chosen`` may have ``server``, ``trace``, ``level`` and ``text``. A trace is shown above its lines.
    """
    server, trace_id, level, text = (chosen.get(name, "") for name in ("server", "trace", "level", "text"))
    pods = pods_called([server], stack.plan_with_jobs) if server else stack.plan.servers
    servers = [pod.name for pod in pods if not trace_id or pod.kind in TRACED_KINDS or not stack.is_documented]
    store = trace_store(stack) if trace_id else None
    trace = store.trace(trace_id) if store else None
    filtered = bool(trace_id or level or text)
    tail = _SEARCHED_LINES // max(1, len(servers)) if filtered else _SHOWN_LINES
    sources = [LogSource(stack.engine, server) for server in servers]
    lines = merge_logs(sources, since_s=trace.began_s - 1 if trace else None, until_s=now_s(), tail=tail)
    return {
        "rows": log_rows(lines, level=level, texts=(trace_id, text)),
        "request": traced_view(trace) if trace else None,
        "trace_id": trace_id,
        "several": len(servers) > 1,
        "searched": tail if filtered else 0,
    }


def log_rows(lines: Iterable[LogLine], *, level: str = "", texts: Sequence[str] = ()) -> list[LogRow]:
    """The newest lines that are at least that severe, and have all the texts as written or as shown."""
    levels = at_least(level) if level in LEVELS else None
    wanted = [text.lower() for text in texts if text]

    def matches(line: LogLine) -> bool:
        if levels is not None and level_of(line.text) not in levels:
            return False
        return all(text in line.text.lower() or text in readable(line.text).lower() for text in wanted)

    return [_row(line) for line in deque(filter(matches, lines), maxlen=_SHOWN_LINES)]


def _row(line: LogLine) -> LogRow:
    text = printable(GATE.redact(line.text))
    return LogRow(
        time=line.stamp[11:23],
        server=line.server,
        level=level_of(text),
        text=printable(readable(text))[:_COLUMNS],
        trace_id=trace_of(text),
    )
