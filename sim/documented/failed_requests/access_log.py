"""Finds failed requests in the gateway's access log, and chooses a sample of them for the report."""

from __future__ import annotations

import json
import re
from collections.abc import Iterable, Iterator, Mapping
from typing import Any, Final, NamedTuple

MOST_KEPT: Final = 3
_FAILED: Final = re.compile(r'"status": ?(?:499|50[02-9]|5[1-9]\d)\b')
"""Errors of the gateway and the services; 499: the client disconnected. Not 501, the answer of a planned service."""


class FailedAnswer(NamedTuple):
    """``at_s`` is when the request began, on the clock of the log's times."""

    at_s: float
    method: str
    path: str
    route: str
    status: int
    duration_s: float
    trace_id: str


def is_failure(status: str) -> bool:
    return _FAILED.fullmatch(f'"status":{status}') is not None


def tells_of_failure(line: str) -> bool:
    return _FAILED.search(line) is not None


def failed_answers(lines: Iterable[tuple[float, str]]) -> Iterator[FailedAnswer]:
    """``lines`` are (time, text). Lines in another format are skipped: a real gateway may log differently."""
    for written_s, text in lines:
        if tells_of_failure(text):
            try:
                yield _answer(written_s, json.loads(text))
            except (ValueError, KeyError, TypeError):
                continue


def _answer(written_s: float, line: dict[str, Any]) -> FailedAnswer:
    duration_s = float(line["duration_ms"]) / 1000
    method, path, trace_id = str(line["method"]), str(line["path"]), str(line["trace_id"])
    route = str(line.get("route") or path)
    return FailedAnswer(written_s - duration_s, method, path, route, int(line["status"]), duration_s, trace_id)


def sample_failures(failures: Iterable[FailedAnswer], spans: Mapping[str, int]) -> tuple[FailedAnswer, ...]:
    """One of each kind, the most frequent kinds first. Within a kind, the request whose trace has the most ``spans``.

    Many are only refused by the gateway's open circuit breaker; the earlier ones show the cause.
    """
    kinds: dict[tuple[str, str, int], list[FailedAnswer]] = {}
    for failure in failures:
        kinds.setdefault((failure.method, failure.route, failure.status), []).append(failure)
    frequent = sorted(kinds.values(), key=len, reverse=True)[:MOST_KEPT]
    chosen = (max(alike, key=lambda one: spans.get(one.trace_id, 0)) for alike in frequent)
    return tuple(sorted(chosen))
