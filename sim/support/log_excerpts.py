"""Chooses the lines of a log that say what went wrong."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Sequence

_FRAME = re.compile(r'\s+(at |from |File "|\.\.\. \d+ |/\S+:\d+)|#\d+ |\s*[\^~]+$')
_PYTHON_FRAME = re.compile(r'\s+File "')
_ERROR = re.compile(
    r"(?<![\w/.-])(?i:error|fatal|panic|emerg|critical|exception|failed|invalid|denied|refused"
    r"|cannot|could not|unable to)"
    r"(?![\w/-]|\.\w)|\w(Error|Exception)\b|^\w+\.(exceptions|errors)\.\w"
)
_WITH_A_DIGIT = re.compile(r"\b[^\W\d]*\d\w*")
_HTTP_STATUS = re.compile(r"""(?:" |(?i:status)(?:_?(?i:code))?"?[=:] ?)([1-5]\d\d)\b""")
_HARMLESS = "AH00558"
"""Apache in a pod always says that it could not determine its name."""
_LOST_CONNECTION = re.compile(
    r"connect(?!ed)|disconnect|timed? ?out|refused|unreachable|unavailable|reset by|broken ?pipe|gone away"
    r"|shut(ting)? ?down|read.?only(?! file)|closed(?! file)|\beof\b|\bE(CONN|PIPE)|\bdial\b"
    r"|no route|no such host|not known|resol[vu]|communications link|stream ?lost|missed heartbeat",
    re.IGNORECASE,
)
_MISSING_DATA = re.compile(
    r"(?:relation|table|database|schema|role|bucket)\b.* does ?n.t exist|no such table|unknown (?:database|table)"
    r"|UndefinedTable|NoSuchBucket|NOGROUP|NOT_FOUND - no (?:queue|exchange)",
    re.IGNORECASE,
)
"""How a server says that it lacks what a client has once created. To say so, it must have been reached."""


def error_lines(log: str) -> list[str]:
    """Lists the lines that tell of an error. An indented one is usually source code, or a field of the one above."""
    errors = [line for line in log.splitlines() if _ERROR.search(line) and not _FRAME.match(line)]
    errors = [line for line in errors if _HARMLESS not in line]
    return [line for line in errors if not line[0].isspace()] or errors


def has_lost_a_connection(log: str) -> bool:
    """Whether its last error, or else its last line, says that a server had gone or could not be reached."""
    lines = error_lines(log) or log.splitlines()
    return bool(lines and _LOST_CONNECTION.search(lines[-1]))


def misses_data(log: str) -> bool:
    return bool(_MISSING_DATA.search(log))


def significant_lines(log: str, most: int = 4) -> list[str]:
    """Returns the end of the log without stack frames, led by its last error if that is further up.

    A program that goes on running buries its exception under the frames, and then under its access log.
    """
    written = [line for line in log.splitlines() if line.strip()]
    lines = _without_frames(written) or written
    errors = error_lines(log)
    end = lines[-most:]
    if errors and errors[-1] not in end:
        return [errors[-1], *end[1:]]
    return end


def telling_lines(lines: Sequence[str], most: int) -> dict[int, int]:
    """The position of each → how many lines differ from it only in their numbers and ids.

    The first errors are chosen, and then the last of the others. An access log thus takes one place, not all.
    """
    written = [line for line in lines if line.strip()]
    readable = set(_without_frames(written))
    first_of_shape: dict[str, int] = {}
    times: Counter[int] = Counter()
    for position, line in enumerate(lines):
        if line in readable:
            shape = " ".join([_WITH_A_DIGIT.sub("0", line), *_HTTP_STATUS.findall(line)])
            times[first_of_shape.setdefault(shape, position)] += 1
    errors = [position for position in times if error_lines(lines[position])]
    chosen = list(dict.fromkeys([*errors[: most - 1], *reversed(times)]))[:most]
    return {position: times[position] for position in sorted(chosen)}


def _without_frames(lines: list[str]) -> list[str]:
    """Python quotes the source below each frame, and indents it further."""
    kept = []
    frame_indent = None
    for line in lines:
        indent = len(line) - len(line.lstrip())
        if _PYTHON_FRAME.match(line):
            frame_indent = indent
        elif frame_indent is None or indent <= frame_indent:
            frame_indent = None
            if not _FRAME.match(line):
                kept.append(line)
    return kept


def shortened(text: str, length: int) -> str:
    """Returns the text's end, led by the beginning of its last error if the cut would take that."""
    errors = error_lines(text) if len(text) > length and "\n" in text else []
    if not errors or errors[-1] in text[-length:]:
        return _end_of(text, length)
    return f"{errors[-1][: length // 2 - 1]}\n{_end_of(text, length // 2)}"


def _end_of(text: str, length: int) -> str:
    """Without the rest of a line that is cut, unless that is the last line or an error."""
    end = text[-length:]
    first, _, others = end.partition("\n")
    is_cut = len(text) > length and text[-length - 1] != "\n"
    return others if is_cut and others.strip() and not _ERROR.search(first) else end


NETWORK_ERROR = re.compile(
    r"timed? ?out|refused|unreachable|no route|no such host|unknown ?host|resol(?:ve|ution)|getaddrinfo|not known"
    r"|\bE(?:CONN[A-Z]+|NOTFOUND|AI_AGAIN|PIPE)\b|connect|\bdial\b|\bdns\b|socket|handshake|\beof\b|deadline exceeded"
    r"|network|communications link",
    re.IGNORECASE,
)
"""How programs say that they could not reach something."""
