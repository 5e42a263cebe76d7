"""Reads the limits and settings of the engine's host that a stack or a cluster can run into. It changes none."""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path

from sim.backends.containers import apparmor
from sim.backends.containers.limit_checks import HostLimits, judge_limits
from sim.backends.containers.ulimits import engine_hard_limit
from sim.support.open_files import own_hard_limit

_INOTIFY = Path("/proc/sys/fs/inotify")


def read_limits() -> HostLimits:
    """Of this machine."""
    return HostLimits(
        cgroup_v2=Path("/sys/fs/cgroup/cgroup.controllers").exists(),
        inotify_instances=_number(_INOTIFY / "max_user_instances"),
        inotify_watches=_number(_INOTIFY / "max_user_watches"),
        engine_open_files=engine_hard_limit(),
        own_open_files=own_hard_limit(),
        apparmor=apparmor.conflicts(),
    )


def warn_of_limits(say: Callable[[str], None]) -> None:
    """No refusal, because a few pods do run within them."""
    for check in judge_limits(read_limits()):
        if check.advice:
            say(f"warning: {check.name}: {check.found}. Fix: {check.advice}")


def _number(file: Path) -> int | None:
    try:
        return int(file.read_text())
    except (OSError, ValueError):
        return None
