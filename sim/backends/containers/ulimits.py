"""The open-files limit of a container. One above the engine's own hard limit can keep it from starting."""

from __future__ import annotations

import re
from contextlib import suppress
from functools import cache
from pathlib import Path

from docker.types import Ulimit

from sim.support.open_files import OPEN_FILES

# dockerd may start containerd, which starts the containers.
_DAEMONS = frozenset({"dockerd", "containerd"})
_HARD_LIMIT = re.compile(r"^Max open files +\S+ +(\d+)", re.MULTILINE)
# A process with two ids runs in a container, as the containerd of a node does.
_NESTED = re.compile(r"^NSpid:\s+\d+\s+\d+", re.MULTILINE)


def ulimits(wanted: int = OPEN_FILES) -> list[Ulimit]:
    """For ``containers.create``. Empty where the engine's own limit cannot be seen: its default applies then."""
    most = engine_hard_limit()
    return [Ulimit(name="nofile", soft=min(wanted, most), hard=min(wanted, most))] if most else []


@cache
def engine_hard_limit(processes: Path = Path("/proc")) -> int | None:
    """The lowest among this machine's engine daemons, which the API does not tell. None if there is none to see."""
    limits = []
    for process in processes.glob("[0-9]*"):
        with suppress(OSError):  # it has ended
            name = (process / "comm").read_text(errors="replace").strip()
            if name in _DAEMONS and not _NESTED.search((process / "status").read_text()):
                limits += _HARD_LIMIT.findall((process / "limits").read_text())
    return min(map(int, limits), default=None)
