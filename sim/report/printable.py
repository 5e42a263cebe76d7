"""Makes text from servers and logs safe to print: no terminal escapes, no control characters, valid XML and UTF-8."""

from __future__ import annotations

import re

from sim.support.redaction import GATE

_ESCAPE_SEQUENCE = re.compile(r"\x1b(?:\[[0-?]*[ -/]*[@-~]|\][^\x07\x1b]*(?:\x07|\x1b\\)|[@-Z\\-_])")
_UNPRINTABLE = re.compile(
    "[\x00-\x08\x0b-\x1f\x7f-\x9f"  # control characters except tab and newline
    "\u202a-\u202e\u2066-\u2069"  # direction overrides: they reorder the text shown
    "\ud800-\udfff\ufffe\uffff]"  # invalid in UTF-8 or XML
)
_MARKDOWN = re.compile(r"([\\`*_\[\]<>|~&$#!])")
_MARK = "\N{REPLACEMENT CHARACTER}"


def printable(text: str) -> str:
    """``text`` without colour codes, with each remaining unprintable character replaced by a visible mark.

    It also passes the gate, which would not recognise a secret once a format has cut, wrapped or escaped it.
    """
    plain = GATE.safeguard(_ESCAPE_SEQUENCE.sub("", text))
    return _UNPRINTABLE.sub(_MARK, plain.replace("\r\n", "\n"))


def one_line(text: str) -> str:
    """``text`` made printable, on one line."""
    return " ".join(printable(text).split())


def markdown_text(text: str) -> str:
    """``text`` on one line, escaped so that it has no markup, no link, and no mention that would notify somebody."""
    escaped = _MARKDOWN.sub(r"\\\1", one_line(text))
    return escaped.replace("@", "@&#8203;").replace("://", ":&#8203;//").replace("www.", "www&#8203;.")


def tail(text: str, lines: int, columns: int) -> str:
    """The last ``lines`` of a log, each cut to ``columns`` characters, with a note about what was left out."""
    kept = printable(text).rstrip("\n").split("\n")
    left_out = len(kept) - lines
    shown = [
        line if len(line) <= columns else f"{line[:columns]} … {len(line) - columns} more" for line in kept[-lines:]
    ]
    if left_out > 0:
        shown.insert(0, f"… {left_out} earlier lines are in the log file")
    return "\n".join(shown)


def shortened(text: str, columns: int, ellipsis: str = "…") -> str:
    """``text`` within ``columns`` characters, cut between two words. Empty if not even its first word fits."""
    if len(text) <= columns:
        return text
    kept = text[: max(0, columns - len(ellipsis))].rpartition(" ")[0].rstrip()
    return f"{kept} {ellipsis}" if kept else ""
