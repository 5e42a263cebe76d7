"""The words and symbols for a result's outcome, which ``sim audit`` and ``sim verify`` share."""

from __future__ import annotations

from sim.result import Result

SYMBOLS = {
    **dict.fromkeys(("fail", "critical", "error"), "✗"),
    "pass": "✓",
    "warning": "!",
    "note": "i",
    "unknown": "?",
    "beyond": "≈",
    "accepted": "=",
    "skipped": "·",
    "better": "✓",
}
LABELS = {
    **{
        word: word.upper() for word in ("pass", "fail", "critical", "error", "warning", "unknown", "accepted", "better")
    },
    "note": "NOTE",
    "beyond": "NOT CHECKED",
    "untested": "NOT TESTED",
    "skipped": "NOT RUN",
    "withdrawn": "WITHDRAWN",
}


def with_place(result: Result) -> str:
    """The result's place, message and fix in one line, for a result that has no subject."""
    line = f"{result.place}: {result.message}"
    return f"{line}. Try: {result.mend}" if result.mend else line
