"""Keeps the parts of a value that a chart makes up at each rendering, and applies an edit of the rest. Pure."""

from __future__ import annotations

import re
from collections.abc import Iterator
from os.path import commonprefix

_PEM = r"-----BEGIN [A-Z0-9 ]+-----(?:(?!-----)[\s\S])*-----END [A-Z0-9 ]+-----"
_BY_CHANCE = 3
"""Two random strings may have so many characters in a row in common."""
_RANDOM, _SAME = "r", "="


def with_earlier_random_parts(earlier: str, text: str, again: str) -> str | None:
    """``text`` and ``again`` are two renderings of the same input. None if ``earlier`` does not show its parts."""
    pieces, others = (re.split(f"({_PEM}|\n)", f"\n{each}\n") for each in (text, again))
    if len(pieces) != len(others):  # nothing in it is fixed
        return earlier
    fixed, random = [""], []
    for piece, other in zip(pieces, others, strict=True):
        position = 0
        for start, end, pattern in _random_spans(piece, other):
            fixed[-1] += piece[position:start]
            fixed.append("")
            random.append((piece[start:end], pattern))
            position = end
        fixed[-1] += piece[position:]

    padded = f"\n{earlier}\n"
    whole = "".join(re.escape(left) + pattern for left, (_, pattern) in zip(fixed, random, strict=False))
    if re.fullmatch(whole + re.escape(fixed[-1]), padded):
        return earlier
    found = [_find(padded, fixed[index], pattern, fixed[index + 1]) for index, (_, pattern) in enumerate(random)]
    values = [match[1] if match else new for match, (new, _) in zip(found, random, strict=True)]
    merged = "".join(left + value for left, value in zip(fixed, [*values, ""], strict=True))[1:-1]
    places = [match.start(1) for match in found if match]
    # A part that was not found is new only if the edit has taken nothing away.
    is_complete = all(found) or set(earlier.splitlines()) <= set(merged.splitlines())
    return merged if is_complete and len(set(places)) == len(places) else None


def _random_spans(line: str, other: str) -> Iterator[tuple[int, int, str]]:
    """Yields where the two differ, with a pattern for any value there."""
    if line == other:
        return
    if re.fullmatch(_PEM, line):
        yield 0, len(line), _PEM
        return
    is_aligned = len(line) == len(other)
    if is_aligned:
        marks = "".join(_SAME if one == two else _RANDOM for one, two in zip(line, other, strict=True))
    else:
        head, tail = (len(commonprefix([line[::step], other[::step]])) for step in (1, -1))  # noqa: RUF071 - no paths
        marks = _SAME * head + _RANDOM * max(1, len(line) - head - tail)
    word = f"[A-Za-z0-9+]{{0,{_BY_CHANCE}}}"
    for span in re.finditer(f"{_RANDOM}+(?:{_SAME}{{1,{_BY_CHANCE}}}{_RANDOM}+)*", marks):
        start = span.start() - len(re.findall(word, line[: span.start()][::-1])[0])
        end = span.end() + len(re.findall(word, line[span.end() :])[0])
        yield start, end, f".{{{end - start}}}" if is_aligned else ".*"


def _find(earlier: str, left: str, pattern: str, right: str) -> re.Match[str] | None:
    """Finds a random part by the lines that lead up to it, or else by the rest of its line."""
    lines = left.split("\n")
    contexts = [("\n".join(lines[skipped:]), right[:1]) for skipped in range(len(lines))]
    for before, after in (*contexts, (left[-1:], right.partition("\n")[0])):
        matches = list(re.finditer(f"{re.escape(before)}({pattern}){re.escape(after)}", earlier))
        if len(matches) == 1 and re.search(r"\w", before + after):
            return matches[0]
    return None
