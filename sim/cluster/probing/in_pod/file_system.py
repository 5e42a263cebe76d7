"""Describes the file system of the container whose processes it shares. It reads no file's content."""

from __future__ import annotations

import json
import os
import re
import sys
from pathlib import Path

_MAX_LINKS = 40
_SETTINGS = (".conf", ".cnf", ".config", ".sh")


def main() -> None:
    request = json.loads(sys.stdin.readline())
    answer = describe(Path("/proc/1"), request["paths"], request["volumes"])
    sys.stdout.write(json.dumps({**answer, "shares": os.getpid() != 1}) + "\n")
    sys.stdout.flush()


def describe(process: Path, paths: list[str], volumes: dict[str, str]) -> dict[str, object]:
    """Anybody may read a process's mount table, but only its own user may look below its root."""
    status = dict(line.split(":", 1) for line in (process / "status").read_text().splitlines())
    root = f"{process}/root"
    real_paths = {}
    if os.access(f"{root}/", os.X_OK):
        real_paths = {path: _real_path(root, path) for path in paths}
    return {
        "owner": [int(status[field].split()[0]) for field in ("Uid", "Gid")],
        "mount_points": [_unescaped(line.split()[4]) for line in (process / "mountinfo").read_text().splitlines()],
        "real_paths": real_paths,
        "read_only": [path for path, real in real_paths.items() if not os.access(root + real, os.W_OK)],
        "updated_s": {name: _updated_s(Path(path)) for name, path in volumes.items()},
    }


def _unescaped(mount_point: str) -> str:
    return re.sub(r"\\([0-7]{3})", lambda octal: chr(int(octal[1], 8)), mount_point)


def _real_path(root: str, path: str) -> str:
    """Follows symbolic links as that process would: an absolute one begins at its root, not at this one's."""
    real = Path("/")
    remaining = list(Path(path).parts)
    links = 0
    while remaining:
        part = remaining.pop(0)
        candidate = real.parent if part == ".." else real / part
        if links < _MAX_LINKS and os.path.islink(f"{root}{candidate}"):  # noqa: PTH114 - it raises nothing
            links += 1
            remaining = [*Path(f"{root}{candidate}").readlink().parts, *remaining]
        else:
            real = candidate
    return str(real)


def _updated_s(volume: Path) -> float:
    """Returns when the kubelet last wrote a ConfigMap's or Secret's volume; 0 if it has no settings or scripts."""
    if not any(file.name.endswith(_SETTINGS) for file in volume.rglob("*")):
        return 0.0
    return (volume / "..data").lstat().st_mtime
