"""Decodes text files: UTF-8, UTF-16, UTF-32, or the code page that a file declares in its first lines.

An undeclared code page is never guessed: the same byte is a different letter in each.
"""

from __future__ import annotations

import codecs
import json
import re

# The forms that Python, Emacs and Vim accept: "coding: latin-1", "-*- coding: cp1252 -*-", "fileencoding=cp1252".
_DECLARED = re.compile(rb"\A(?:[^\r\n]*(?:\r\n|\r|\n))?[ \t]*#[^\r\n]*?coding[:=][ \t]*([-\w.]+)")
_ASCII = bytes(range(0x20, 0x7F))
_TEXT_START = "\t\n\r" + _ASCII.decode()
_SHOWN_WIDTH = 40


class UndecodableError(Exception):
    """``message`` describes the problem at that position, ``next_step`` how to fix it; both are shown to the user."""

    def __init__(self, line: int, column: int, message: str, next_step: str = "save it as UTF-8") -> None:
        super().__init__(message)
        self.line = line
        self.column = column
        self.message = message
        self.next_step = next_step


def decode_text(content: bytes) -> str:
    """Raises UndecodableError for binary data, and for text whose encoding could only be guessed."""
    encoding = _unicode_encoding(content)
    if encoding is None and b"\0" in content:
        raise UndecodableError(1, 1, f"a binary file (a zero byte at offset {content.index(0)})", "name a text file")
    declared = _declared(content) if encoding is None else None
    if declared is not None:
        return _decode_declared(content, declared)
    try:
        return content.decode(encoding or "utf-8")
    except UnicodeDecodeError as error:
        raise _undecodable(content, error, encoding or "utf-8") from error


def _unicode_encoding(content: bytes) -> str | None:
    """The encoding that a byte order mark names, or that the zero bytes of the first character show.

    Without a mark, that character must be ASCII, as in JSON and YAML (1.2, section 5.2), or the file is binary.
    """
    encoding = json.detect_encoding(content)
    if encoding == "utf-8":
        return None
    is_marked = not encoding.endswith(("-be", "-le"))
    first = content[:4].decode(encoding, errors="replace")[:1]
    return encoding if is_marked or first in _TEXT_START else None


def _declared(content: bytes) -> str | None:
    """The code page declared in the first or second line; None for UTF-8, which is the default."""
    found = _DECLARED.match(content)
    if found is None or content.isascii():
        return None
    name = found[1].decode("ascii", errors="replace")
    try:
        codec = codecs.lookup(name)
        if codec.name == "utf-8":
            return None
        # else the declaration itself could not have been read as ASCII
        if _ASCII.decode(name) == _ASCII.decode("ascii"):
            return name
    except (LookupError, ValueError):
        pass
    line = content[: found.start(1)].count(b"\n") + 1
    known = "write for example '# coding: cp1252', or save it as UTF-8"
    raise UndecodableError(line, 1, f"no code page is called '{name[:_SHOWN_WIDTH]}'", known)


def _decode_declared(content: bytes, encoding: str) -> str:
    try:
        text = content.decode(encoding)
    except UnicodeDecodeError as error:
        raise _undecodable(content, error, encoding) from error
    try:
        content.decode("utf-8")
    except UnicodeDecodeError:
        return text
    message = f"its first lines name {encoding}, but it is UTF-8"
    raise UndecodableError(1, 1, message, "remove that declaration, or save the file as it says")


def _undecodable(content: bytes, error: UnicodeDecodeError, encoding: str) -> UndecodableError:
    before = content[: error.start].decode(encoding, errors="replace")
    lines = re.split(r"\r\n|\r|\n", before)
    place = len(lines), len(lines[-1]) + 1
    if encoding.startswith(("utf-16", "utf-32")):
        name = encoding[:6].upper()
        return UndecodableError(*place, f"not whole {name} text ({error.reason})", "save it again, as UTF-8")
    # The line and the column are enough. The byte may be in a password, so nothing of the content is quoted.
    if encoding != "utf-8":
        return UndecodableError(*place, f"not {encoding} text, which its first lines name")
    return UndecodableError(
        *place,
        "not UTF-8 text, and nothing says which code page it is",
        "save it as UTF-8, or name the code page in the first line, such as '# coding: cp1252'",
    )
