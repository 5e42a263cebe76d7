"""Chooses the lines of a log that say what went wrong."""

from __future__ import annotations

import re

_FRAME = re.compile(r'\s+(at |from |File "|\.\.\. \d+ |/\S+:\d+)|#\d+ |\s*[\^~]+$')
_ERROR = re.compile(
    r"(?<![\w/.-])(?i:error|fatal|panic|emerg|critical|exception|failed|denied|refused|cannot|could not|unable to)"
    r"(?![\w/-]|\.\w)|\w(Error|Exception)\b"
)


def telling_lines(log: str, most: int = 4) -> list[str]:
    """Returns the end of the log without stack frames, led by its last error if that is further up.

    A program that goes on running buries its exception under the frames, and then under its access log.
    """
    written = [line for line in log.splitlines() if line.strip()]
    lines = [line for line in written if not _FRAME.match(line)] or written
    errors = [line for line in lines if _ERROR.search(line)]
    end = lines[-most:]
    if errors and errors[-1] not in end:
        return [errors[-1], *end[1:]]
    return end
