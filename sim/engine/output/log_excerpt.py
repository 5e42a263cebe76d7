"""Extracts from a failed server's log why it did not start: the last lines, preceded by earlier error lines."""

from __future__ import annotations

import re
from collections.abc import Sequence

from sim.support.redaction import GATE

TAIL_LINES = 12
_MOST_ERRORS = 4
_WIDEST = 600
_ERROR = re.compile(
    r"\b(?:level|lvl)=(?:error|fatal|crit)|\"level\": ?\"(?:error|fatal)|\[(?:error|ERROR|fatal)\]|"
    r"\b(?:FATAL|ERROR|CRITICAL|panic:)|^\s*(?:error|fatal)\b",
    re.MULTILINE,
)
# As it appears in Prometheus' log, with escaped quotes.
_REFUSED_RULE = re.compile(
    r"""rule \d+, \\"(?P<name>[^"\\]+)\\": could not parse expression: [\d:]* *parse error: (?P<words>.+?)(?<!\\)"$""",
    re.MULTILINE,
)


def log_excerpt(log: str) -> str:
    """The last lines of a log, preceded by earlier error lines: the cause often stands above the shutdown messages."""
    log = GATE.redact(log)
    lines = [line if len(line) <= _WIDEST else f"{line[:_WIDEST]}…" for line in log.splitlines()]
    above, tail = lines[:-TAIL_LINES], lines[-TAIL_LINES:]
    return "\n".join((*_errors(above), *tail))


def rejected_alert_rule(log: str) -> tuple[str, str] | None:
    """(alert name, parse error) of the rule that Prometheus rejected; None when it exited for another reason."""
    found = _REFUSED_RULE.search(log)
    return (found["name"], found["words"].replace('\\"', '"')) if found else None


def _errors(lines: Sequence[str]) -> tuple[str, ...]:
    """Only the last few: a restarted server's log also contains the errors of earlier starts."""
    return tuple(line for line in lines if _ERROR.search(line))[-_MOST_ERRORS:]
