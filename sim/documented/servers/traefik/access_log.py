"""Passes the log lines of refused requests to Fail2Ban, in a file that both containers of the pod share.

Traefik writes its access log either to standard output, where logs are collected, or to a file. So it writes to a
pipe, and awk copies each line to standard output and some of them to the file, which is truncated at 4 MB.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final

from sim.topology.plan.model import FileSpec

SHARED: Final = "/var/log/traefik"
REFUSED: Final = f"{SHARED}/refused.log"
PIPE: Final = f"{SHARED}/access.pipe"

_PROGRAM = "/etc/traefik/access-log.awk"
_MOST_BYTES = 4_000_000
_AWK = """\
{{ print; fflush() }}
/"DownstreamStatus":({statuses}),/ {{
    if (size == 0 || size > {most}) {{ close("{refused}"); size = 0 }}  # what is opened again is empty
    size += length($0) + 1
    print > "{refused}"
    fflush("{refused}")
}}
"""
# awk is restarted: Traefik would block on a full pipe without a reader.
_COMMAND = """\
test -p {pipe} || mkfifo {pipe}
while :; do busybox awk -f {program} < {pipe}; sleep 1; done &
exec traefik --configFile={configuration}
"""


def copying_program(statuses: Iterable[int]) -> FileSpec:
    """Lines with one of these statuses also go to Fail2Ban."""
    wanted = "|".join(str(status) for status in sorted(set(statuses)))
    return FileSpec(_PROGRAM, _AWK.format(statuses=wanted, most=_MOST_BYTES, refused=REFUSED))


def command(configuration: str) -> tuple[str, ...]:
    return ("sh", "-c", _COMMAND.format(pipe=PIPE, program=_PROGRAM, configuration=configuration))
