"""Reads the limits and settings of the engine's host that a stack or a cluster can run into. It changes none."""

from __future__ import annotations

from collections.abc import Callable

import docker

from sim.engine.doctor import apparmor
from sim.engine.doctor.limit_checks import HostLimits, judge_limits
from sim.engine.host_helper import ask_host
from sim.engine.on_host import machine
from sim.support.open_files import own_hard_limit


def read_limits(client: docker.DockerClient) -> HostLimits:
    """Raises the engine's errors."""
    return HostLimits(
        cgroup_v2=client.info().get("CgroupVersion") == "2",
        inotify_instances=ask_host(client, machine.inotify_limit, "max_user_instances"),
        inotify_watches=ask_host(client, machine.inotify_limit, "max_user_watches"),
        engine_open_files=ask_host(client, machine.max_open_files),
        own_open_files=own_hard_limit(),
        apparmor=apparmor.conflicts(),
    )


def warn_of_limits(client: docker.DockerClient, say: Callable[[str], None]) -> None:
    """No refusal, because a few pods do run within them."""
    for check in judge_limits(read_limits(client)):
        if check.advice:
            say(f"warning: {check.name}: {check.found}. Fix: {check.advice}")
