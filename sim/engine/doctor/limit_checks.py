"""Decides which limits of the host will bite, and names the command that raises each. Pure."""

from __future__ import annotations

import shlex
from dataclasses import dataclass

from sim.engine.doctor.apparmor import Conflict
from sim.engine.doctor.doctor_checks import Check, Level
from sim.support.open_files import OPEN_FILES

# All nodes and containers draw on root's inotify instances. On cgroup v2 containerd takes one for each container, to
# learn of OOM kills; the default of 128 was used up by 39 pods. On v1 only the nodes' daemons take some.
_INSTANCES_A_POD, _MOST_PODS = 3, 220
_LEAST_INSTANCES_V1 = 128
_INSTANCES_A_CLUSTER = 30
_RAISED_INSTANCES = 1024
# A kubelet watches every cgroup. The default grows with the memory since Linux 5.11, and was 8192 before.
_LEAST_WATCHES, _RAISED_WATCHES = 16_384, 524_288
_RAISED_OPEN_FILES = 524_288  # systemd's default


@dataclass(frozen=True, slots=True)
class HostLimits:
    """None: it cannot be read here. Those on open files are hard limits."""

    cgroup_v2: bool
    inotify_instances: int | None
    inotify_watches: int | None
    engine_open_files: int | None
    own_open_files: int
    apparmor: tuple[Conflict, ...] = ()


def judge_limits(limits: HostLimits) -> tuple[Check, ...]:
    return _instances(limits), _watches(limits), _engine_files(limits), _own_files(limits), _apparmor(limits)


def max_clusters(limits: HostLimits, *, pods: int) -> int | None:
    """Returns how many clusters of that size the inotify instances allow, with half of them to spare."""
    if limits.inotify_instances is None:
        return None
    needed = _INSTANCES_A_CLUSTER + (pods * _INSTANCES_A_POD if limits.cgroup_v2 else 0)
    return limits.inotify_instances // (2 * needed)


def _instances(limits: HostLimits) -> Check:
    name, most = "inotify instances", limits.inotify_instances
    if most is None or most >= (_INSTANCES_A_POD * _MOST_PODS if limits.cgroup_v2 else _LEAST_INSTANCES_V1):
        return Check(name, Level.OK, _shown(most))
    enough = f"about {most // _INSTANCES_A_POD} pods in all" if limits.cgroup_v2 else "few nodes"
    found = f"{most}, enough for {enough}: beyond that OOM kills are missed, and nodes fail with 'too many open files'"
    return Check(name, Level.WARNING, found, _sysctl("max_user_instances", _RAISED_INSTANCES))


def _watches(limits: HostLimits) -> Check:
    name, most = "inotify watches", limits.inotify_watches
    if most is None or most >= _LEAST_WATCHES:
        return Check(name, Level.OK, _shown(most))
    found = f"{most}: a kubelet can fail with 'no space left on device'"
    return Check(name, Level.WARNING, found, _sysctl("max_user_watches", _RAISED_WATCHES))


def _sysctl(name: str, value: int) -> str:
    return f"sudo sysctl -w fs.inotify.{name}={value} (until the next boot; /etc/sysctl.d keeps it)"


def _engine_files(limits: HostLimits) -> Check:
    name, most = "open files (engine)", limits.engine_open_files
    if most is None:
        return Check(name, Level.OK, "not read before the images are built")
    if most >= OPEN_FILES:
        return Check(name, Level.OK, f"at most {most}; a server gets {OPEN_FILES}")
    return Check(
        name,
        Level.WARNING,
        f"at most {most}, and a server needs {OPEN_FILES}: it serves fewer clients; Compose needs OPEN_FILES={most}",
        f"sudo systemctl edit docker containerd, add LimitNOFILE={_RAISED_OPEN_FILES} under [Service], restart both",
    )


def _own_files(limits: HostLimits) -> Check:
    name, most = "open files (sim)", limits.own_open_files
    if most >= OPEN_FILES:
        return Check(name, Level.OK, f"at most {most}")
    return Check(
        name,
        Level.WARNING,
        f"at most {most}, {OPEN_FILES} are recommended: load tests can run out of sockets",
        f"sudo prlimit --pid $$ --nofile=:{_RAISED_OPEN_FILES} (for this shell; /etc/security/limits.d keeps it)",
    )


def _apparmor(limits: HostLimits) -> Check:
    if not limits.apparmor:
        return Check("AppArmor", Level.OK, "no enforced profile has the path of a known server")
    programs = ", ".join(dict.fromkeys(one.program for one in limits.apparmor))
    files = shlex.join(dict.fromkeys(str(one.file) for one in limits.apparmor))
    return Check(
        "AppArmor",
        Level.WARNING,
        f"this machine's profiles also confine {programs} in a cluster's pods, which fail with 'permission denied'",
        f"sudo apparmor_parser -R {files} (until the next boot, also for this machine's own programs)",
    )


def _shown(most: int | None) -> str:
    return "cannot be read here" if most is None else str(most)
