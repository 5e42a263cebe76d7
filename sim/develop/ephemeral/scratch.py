"""Tells by its path whether a program can do without a file, or writes it again by itself. Pure."""

from __future__ import annotations

import re
from pathlib import PurePosixPath

_SCRATCH_TREE = re.compile(
    r"^/(?:run|var/run|var/lock|dev|var/lib/(?:nginx|php|apt|dpkg|logrotate)|var/spool/(?:cron|nginx|rsyslog))/"
    r"|/storage/framework/|/work/Catalina/"
)
_SCRATCH_DIRECTORY = re.compile(
    r"(?:.*[-_.])?(?:te?mp|caches?|logs?|pids)|__pycache__|node_modules"
    r"|\.(?:npm|yarn|m2|gradle|nuget|dotnet|mongodb|next|nuxt|vite|angular|turbo)",
    re.IGNORECASE,
)
_SCRATCH_FILE = re.compile(
    r".*[._-](?:log(?:[.-][\d.-]+)?(?:\.gz|\.current)?|pid|lock|te?mp|cache)|.*\.(?:py[co]|sw[op])|nohup\.out"
    r"|\..*(?:history|hst)|\.(?:dbshell|viminfo|wget-hsts|sim-copy)|celerybeat-schedule.*"
    r"|(?:.*[._-])?(?:heartbeat|healthy?|alive|ready|liveness|readiness)"
    r"|(?:counter|gauge_\w+|histogram|summary)_\d+\.db",  # Prometheus' client, with several processes
    re.IGNORECASE,
)
_MOUNT_POINTS = frozenset({"/etc/hostname", "/etc/hosts", "/etc/resolv.conf"})
"""The runtime makes them at each start of a container."""
_OF_USERS = re.compile(r"uploads?|media|attachments?", re.IGNORECASE)
_BUILD_OUTPUT = frozenset({"dist", "build", "target", "out", "bin", "obj", "vendor", "site-packages"})
_DATABASE = re.compile(r"\.(?:db|sqlite3?|rdb|mdb|duckdb|bolt)(?:-wal|-journal)?$", re.IGNORECASE)


def is_scratch(path: str) -> bool:
    """Below a directory of uploads nothing is: users choose those names."""
    *directories, name = PurePosixPath(path).parts
    if path in _MOUNT_POINTS or _SCRATCH_TREE.search(path):
        return True
    for directory in directories:
        if _OF_USERS.fullmatch(directory):
            return False
        if _SCRATCH_DIRECTORY.fullmatch(directory):
            return True
    return bool(_SCRATCH_FILE.fullmatch(name))


def is_build_output(path: str) -> bool:
    """Whether a compiler or a package manager would write it, in a container that gets changed sources."""
    directories = PurePosixPath(path).parent.parts
    is_data = is_database(path) or any(map(_OF_USERS.fullmatch, directories))
    return not is_data and not _BUILD_OUTPUT.isdisjoint(directories)


def is_database(path: str) -> bool:
    return bool(_DATABASE.search(path))
