"""Finds the host's AppArmor profiles that would confine a program in a pod.

A node is unconfined, because it has to mount. So in its pods a profile attaches to whatever program has the profile's
path, as ``usr.sbin.mysqld`` does to the official MySQL. A stack's containers have Docker's profile, and keep it.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

_LOADED = Path("/sys/kernel/security/apparmor/policy/profiles")  # unlike the list beside it, everybody may read this
_SOURCES = Path("/etc/apparmor.d")
_OF_SERVERS = (
    "mysqld mysqld_safe mysql mysqldump mysqlrouter mariadbd mariadb redis-server redis-check-rdb redis-cli "
    "valkey-server rabbitmq-server minio postgres mongod memcached prometheus prometheus-alertmanager traefik nginx "
    "haproxy apache2 php-fpm syslog-ng rsyslogd"
)
_OF_NODES = "containerd crun kubelet kube-proxy coredns busybox socat ip nft"
_PROGRAMS = tuple(
    f"{prefix}/{folder}/{name}"
    for name in f"{_OF_SERVERS} {_OF_NODES}".split()
    for prefix in ("/usr", "/usr/local")
    for folder in ("sbin", "bin")
)
# "profile NAME PATH {", "profile PATH {" or "PATH {". An indented one is a child: it attaches only below its parent.
_HEAD = re.compile(
    r'^(?:profile\s+"?(?P<name>[^\s"/@]+)"?\s+|profile\s+)?"?(?P<path>[/@][^\s"]*)"?\s.*\{\s*$', re.MULTILINE
)
_VARIABLE = re.compile(r"^(@\{\w+\})\s*=\s*(.+?)\s*$", re.MULTILINE)
_USUAL_VARIABLES = {"@{bin}": "/{,usr/}{,s}bin", "@{sbin}": "/{,usr/}sbin"}
_GLOB = {"**": ".*", "*": "[^/]*", "?": "[^/]", "{": "(?:", ",": "|", "}": ")"}
_GLOB_PART = re.compile(r"\*\*|\[[^\]]*\]|.")


@dataclass(frozen=True, slots=True)
class Conflict:
    profile: str
    program: str
    file: Path


def conflicts(loaded: Path = _LOADED, sources: Path = _SOURCES) -> tuple[Conflict, ...]:
    """Of the profiles that are enforced now. The kernel does not tell their paths, so their files are read."""
    enforced = set(_enforced(loaded))
    found = []
    for file in sorted(sources.glob("*")) if enforced else ():
        with suppress(OSError):  # a folder, or root's alone
            found += [one for one in _attached(file) if one.profile in enforced]
    return tuple(found)


def _enforced(loaded: Path) -> Iterator[str]:
    with suppress(OSError):  # no AppArmor
        for profile in loaded.iterdir():
            if (profile / "mode").read_text().strip() in {"enforce", "kill"}:
                yield (profile / "name").read_text().strip()


def _attached(file: Path) -> Iterator[Conflict]:
    text = file.read_text(errors="replace")
    own = {name: f"{{{','.join(value.split())}}}" for name, value in _VARIABLE.findall(text)}
    for head in _HEAD.finditer(text):
        glob = head["path"]
        for name, value in (*own.items(), *_USUAL_VARIABLES.items()):
            glob = glob.replace(name, value)
        parts = (
            part if part.startswith("[") else _GLOB.get(part, re.escape(part)) for part in _GLOB_PART.findall(glob)
        )
        with suppress(re.error):
            if program := next(filter(re.compile("".join(parts)).fullmatch, _PROGRAMS), ""):
                yield Conflict(head["name"] or head["path"], program, file)
