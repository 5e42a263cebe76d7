"""The words and symbols for a result's outcome, which ``sim audit`` and ``sim verify`` share."""

from __future__ import annotations

from sim.result import Result
from sim.verdict import Fidelity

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
    return f"{line}. Try: {result.fix}" if result.fix else line


FIDELITY_WORDS = {
    Fidelity.DOCUMENTED: "documented",
    Fidelity.SAME_SOFTWARE: "same software",
    Fidelity.STAND_IN: "stand-in",
}
FIDELITY_MARKS = {Fidelity.DOCUMENTED: "●", Fidelity.SAME_SOFTWARE: "◐", Fidelity.STAND_IN: "○"}


def number_text(value: float) -> str:
    """A number for readers: no trailing zeros, thousands separated, four digits if it is small."""
    if value == int(value) and abs(value) < 1e15:
        return f"{int(value):,}".replace(",", "\N{NARROW NO-BREAK SPACE}")
    return f"{value:.4g}" if abs(value) < 1000 else f"{value:,.1f}".replace(",", "\N{NARROW NO-BREAK SPACE}")


def duration_text(seconds: float) -> str:
    """In three digits or so: ``0.42 ms``, ``38 ms``, ``1.20 s``."""
    if seconds >= 1:
        return f"{seconds:.2f} s"
    return f"{seconds * 1000:.0f} ms" if seconds >= 0.01 else f"{seconds * 1000:.2f} ms"
