"""Reads the kernel's counters, and books the CPU time and the writes of all processes to their owners.

Sources: Linux, Documentation/accounting/psi.rst and filesystems/proc.rst.
"""

from __future__ import annotations

import os
import re
import tempfile
import time
from collections import Counter
from collections.abc import Mapping
from contextlib import suppress
from typing import Any, NamedTuple

RUN, SHARED, OUTSIDE = "run", "shared", "outside"
"""The owners of processes, beside the ids of containers. ``SHARED``: the engine and the kernel, which work for all."""

_ENGINE_PROGRAMS = (b"dockerd", b"containerd", b"docker-proxy", b"runc", b"rootlesskit", b"slirp4netns", b"pasta")
_KERNEL_THREAD_FLAG = 0x00200000
_CONTAINER_GROUP = re.compile(rb"^\d+:[^:]*:([^\n]*?([0-9a-f]{64})[^/\n]*)", re.MULTILINE)
_SERVES_A_STACK = re.compile(rb"\0-m\0sim\.[\w.]+\.(?:watchdog|agent)\0([^\0]+)")
_TUNNEL = b"\0-m\0sim.engine.tunnel.forwarder\0"
_WRITTEN_BY_PROCESS = re.compile(rb"^write_bytes: (\d+)", re.MULTILINE)
_ON_DISK = "/var/tmp"  # noqa: S108 - unlike /tmp it is never in memory; the file has no name
_TICKS_PER_S = os.sysconf("SC_CLK_TCK")


class Process(NamedTuple):
    """``ticks`` of CPU time, with those of the children that it has waited for."""

    parent: int
    name: bytes
    is_kernel_thread: bool
    ticks: int


def read(path: str) -> bytes:
    """Empty if the file is gone or may not be read. Without pathlib, which takes several times as long."""
    try:
        file = os.open(path, os.O_RDONLY)
    except OSError:
        return b""
    try:
        return os.read(file, 16384)
    except OSError:
        return b""
    finally:
        os.close(file)


def read_processes() -> dict[int, Process]:
    found = {}
    for entry in filter(str.isdigit, os.listdir("/proc")):  # noqa: PTH208 - as in read
        head, _, tail = read(f"/proc/{entry}/stat").rpartition(b") ")
        if head:
            fields = tail.split(maxsplit=15)
            is_kernel_thread = bool(int(fields[6]) & _KERNEL_THREAD_FLAG)
            ticks = sum(map(int, fields[11:15]))
            found[int(entry)] = Process(int(fields[1]), head.partition(b"(")[2], is_kernel_thread, ticks)
    return found


def stack_served_by(pid: int) -> str:
    """The stack or cluster of a watchdog or an agent; empty for any other process."""
    served = _SERVES_A_STACK.search(read(f"/proc/{pid}/cmdline"))
    return served[1].decode(errors="replace") if served else ""


class Accounts:
    """Books the CPU time and the writes of all processes to their owners.

    ``stacks`` are the run's: the one that it names, and each for which it has started a watchdog or an agent.
    """

    def __init__(self, run_pid: int, stack: str) -> None:
        self.stacks = {stack}
        self._run_pid = run_pid
        self._processes: Mapping[int, Process] = {}
        self._owners: dict[int, str] = {}
        self._written: dict[str, int] = {}

    def since_last_reading(self) -> tuple[dict[str, float], dict[str, int]]:
        """By owner: the CPU seconds used, and the bytes written."""
        before, now = self._processes, read_processes()
        ticks, written = Counter[str](), Counter[str]()
        for pid in before.keys() - now.keys():
            ticks[self._heir_of(pid, before, now)] -= before[pid].ticks
            self._owners.pop(pid, None)
            self._written.pop(f"/proc/{pid}/io", None)
        for pid, process in now.items():
            earlier = before.get(pid)
            if earlier and earlier.name != process.name:  # it has become a container's program
                self._owners.pop(pid, None)
            owner = self._owner_of(pid, now)
            used = process.ticks - earlier.ticks if earlier else process.ticks
            ticks[owner] += used
            if used and owner != OUTSIDE:
                written[owner] += self._newly_written(pid)
        self._processes = now
        cpu_s = {owner: used / _TICKS_PER_S for owner, used in ticks.items() if used}
        return cpu_s, {owner: count for owner, count in written.items() if count}

    def _heir_of(self, ended: int, before: Mapping[int, Process], now: Mapping[int, Process]) -> str:
        """The owner of the nearest ancestor that still runs, to whose counters the kernel has added its time."""
        pid = ended
        while pid in before and pid not in now:
            pid = before[pid].parent
        return self._owners.get(pid, OUTSIDE)

    def _owner_of(self, pid: int, processes: Mapping[int, Process]) -> str:
        if pid not in processes:
            return OUTSIDE
        if pid not in self._owners:
            self._owners[pid] = self._find_owner(pid, processes)
        return self._owners[pid]

    def _find_owner(self, pid: int, processes: Mapping[int, Process]) -> str:
        process = processes[pid]
        if pid == self._run_pid:
            return RUN
        if process.is_kernel_thread:
            return SHARED
        of_parent = self._owner_of(process.parent, processes)
        if of_parent == RUN and not process.name.startswith(_ENGINE_PROGRAMS):
            self.stacks.update(filter(None, [stack_served_by(pid)]))
            return RUN
        group = _CONTAINER_GROUP.search(read(f"/proc/{pid}/cgroup"))
        if group and group[2] not in read(f"/proc/{self._run_pid}/cgroup"):
            return group[2].decode()
        if of_parent == SHARED or process.name.startswith(_ENGINE_PROGRAMS):
            return SHARED
        # The agent of a cluster that was kept is no child of this run, and the tunnel need not be.
        is_own = stack_served_by(pid) in self.stacks or _TUNNEL in read(f"/proc/{pid}/cmdline")
        return RUN if is_own else OUTSIDE

    def _newly_written(self, pid: int) -> int:
        path = f"/proc/{pid}/io"
        counts = _WRITTEN_BY_PROCESS.findall(read(path))
        total, earlier = sum(map(int, counts)), self._written.get(path)
        self._written[path] = total
        if earlier is None and pid in self._processes:  # its earlier writes are of an unknown time
            return 0
        return max(0, total - (earlier or 0))


def stalled_s(resource: str) -> float | None:
    """For how long some process has waited for ``cpu`` or ``io``; None if the kernel does not count that."""
    total = re.search(rb"total=(\d+)", read(f"/proc/pressure/{resource}"))
    return int(total[1]) / 1e6 if total else None


def machine_counters() -> dict[str, Any]:
    """Since the machine started."""
    stat = read("/proc/stat")
    idle, waiting_for_disk, _, _, stolen = map(int, stat.split(maxsplit=9)[4:9])
    written_kib = re.search(rb"pgpgout (\d+)", read("/proc/vmstat"))
    return {
        "at_s": time.monotonic(),
        "cpus": os.cpu_count() or 1,
        "idle_s": (idle + waiting_for_disk) / _TICKS_PER_S,
        "stolen_s": stolen / _TICKS_PER_S,
        "cpu_stalled_s": stalled_s("cpu"),
        "io_stalled_s": stalled_s("io"),
        "written_bytes": int(written_kib[1]) * 1024 if written_kib else 0,
    }


def timed_sync_s() -> float | None:
    """The control operation: how long it takes to write and sync a block, without the wait for a core."""

    def queued_s() -> float:
        fields = read("/proc/thread-self/schedstat").split()
        return int(fields[1]) / 1e9 if fields else 0.0

    with suppress(OSError), tempfile.TemporaryFile(dir=_ON_DISK, buffering=0) as file:
        began_s = time.monotonic() - queued_s()
        file.write(bytes(4096))
        os.fsync(file.fileno())
        return max(0.0, time.monotonic() - queued_s() - began_s)
    return None


def find_process(own_pid: int, program: str) -> int:
    """Returns the host's number for a process, which may be in a container; 0 if it is outside the engine's VM."""
    for pid in read_processes():
        has_number = re.search(rb"^NSpid:.*\s%d$" % own_pid, read(f"/proc/{pid}/status"), re.MULTILINE)
        if has_number and read(f"/proc/{pid}/cmdline").startswith(os.fsencode(program)):
            return pid
    return 0


def boot_id() -> str:
    """Equal for all containers of one kernel; empty except on Linux."""
    return read("/proc/sys/kernel/random/boot_id").decode()


_accounts: dict[str, Accounts] = {}


def sample(meter: str, run_pid: int, stack: str) -> dict[str, Any]:
    """Returns the fields of a ``Sample``, since that meter's last."""
    accounts = _accounts.setdefault(meter, Accounts(run_pid, stack))
    sync_s = timed_sync_s()
    cpu_s, written_bytes = accounts.since_last_reading()
    by_owner = {"cpu_s_of": cpu_s, "written_bytes_of": written_bytes, "stacks": sorted(accounts.stacks)}
    return {**machine_counters(), "sync_s": sync_s, **by_owner}
