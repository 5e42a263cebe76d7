"""What the names of paths and fields suggest, and the values that a draft gives to fields. Pure."""

from __future__ import annotations

import re
from urllib.parse import quote

ID = "{id}"
ID_LENGTH = 14
EMAIL = f"{ID}@example.com"
ANY_TEXT = "test"
UPLOAD = {"name": f"{ID}.txt", "content": ID}

LOGIN = re.compile(r"log[-_]?in|sign[-_]?in|token|session|authenticate", re.IGNORECASE)
SIGN_UP = re.compile(r"regist|sign[-_]?up|join", re.IGNORECASE)
PASSWORD = re.compile(r"passw|passphrase|^pwd$|secret", re.IGNORECASE)
NO_WRITE = re.compile(
    r"(?:log|sign)[-_]?(?:out|off)|delete|remove|destroy|reset|forgot|search|query|filter|valid|preview|render"
    r"|markdown|markup|refresh|graphql|install|setlang",
    re.IGNORECASE,
)
"""A request that stores nothing, or that should not be sent over and over."""
_CONTENT = ("order|checkout", "post|note|comment|message|task|job|item|issue|ticket|todo|entr|repo|upload", "new|add")
_FREE_TEXT = ("note|comment|message|text|content|body", "title|subject|name|description|summary|label|item")
_ANSWER_FIELD = re.compile(r"[\w-]+", re.ASCII)
_MAX_VALUE_LENGTH = 80
_MAX_NAME_LENGTH = 30


def rank_path(path: str) -> int:
    """Higher for a path that sounds more like what users create."""
    return _rank(path, _CONTENT)


def rank_field(name: str) -> int:
    """Higher for a field that more likely accepts any text, and so an id."""
    return _rank(name, _FREE_TEXT)


def _rank(text: str, patterns: tuple[str, ...]) -> int:
    ranks = (len(patterns) - index for index, pattern in enumerate(patterns) if re.search(pattern, text, re.IGNORECASE))
    return next(ranks, 0)


def is_literal(text: str) -> bool:
    """Whether the application's text can be a value as it is. A journey would expand what is in braces."""
    return len(text) <= _MAX_VALUE_LENGTH and text.isprintable() and not {"{", "}"}.intersection(text)


def from_answer(*names: str) -> str:
    """The placeholder for that field of an earlier answer; empty if it cannot be named."""
    return f"{{answer.{'.'.join(names)}}}" if all(map(_ANSWER_FIELD.fullmatch, names)) else ""


def quote_target(target: str) -> str:
    """A path with its query, without spaces, braces or control characters."""
    return quote(target, safe="/?&=%:@,;+", errors="replace")


def name_after(path: str) -> str:
    """A journey's name: the last word of its write's path."""
    words = re.findall(r"[a-z][a-z0-9-]*", re.sub(r"\.\w+$", "", path.partition("?")[0].lower().replace("_", "-")))
    return words[-1][:_MAX_NAME_LENGTH] if words else "write"
