"""A container's log as its node keeps it: files by run and rotation, with records of ``TIME STREAM P|F TEXT``."""

from __future__ import annotations

import re
from datetime import datetime

from sim.cluster.resources import Object, name_of, namespace_of, uid_of

# The kubelet compresses all rotated files but the last. A node's times are UTC, so they compare as text.
SCRIPT = r"""
cd "$1" || exit
ls -tr | grep -v -e '\.gz$' -e '\.tmp$' | xargs -r cat 2> /dev/null | awk -v since="$2" '$1 >= since' | tail -n "$3"
"""
_RECORD = re.compile(r"^(\S+) (stdout|stderr) ([PF]) (.*)$", re.MULTILINE)


def arguments(pod: Object, container: str, since: datetime | None, tail: int | None) -> tuple[str, str, str]:
    """Returns the arguments for :data:`SCRIPT`. ``since`` is in UTC."""
    folder = f"/var/log/pods/{namespace_of(pod)}_{name_of(pod)}_{uid_of(pod)}/{container}"
    return folder, f"{since:%FT%T}" if since else "", "+1" if tail is None else str(tail)


def stamped_lines(records: str) -> list[str]:
    """Returns the lines as the API gives them with ``timestamps``.

    A long line is several records, of which only the last has an F.
    """
    lines: list[str] = []
    begun: dict[str, str] = {}
    for stamp, stream, part, text in _RECORD.findall(records):
        begun[stream] = begun.get(stream, f"{stamp} ") + text
        if part == "F":
            lines.append(begun.pop(stream))
    return [*lines, *begun.values()]
