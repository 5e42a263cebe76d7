"""Runs the sampler beside a run, and keeps what the run lost in each of its periods."""

from __future__ import annotations

import math
import secrets
import threading
import time
from bisect import bisect_left
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import closing, contextmanager, suppress
from dataclasses import replace
from functools import cache, partial
from typing import TYPE_CHECKING, Any

import psutil

from sim.engine import labels
from sim.engine.connection import connect
from sim.engine.contention.attribution import Attribution, HostSample
from sim.engine.on_host import sampler
from sim.errors import RigError
from sim.support.contention import Contention, Meter, NoMeter, Period

if TYPE_CHECKING:
    import docker

_STACK_LABELS = (labels.STACK, "com.docker.compose.project")
_PERIOD_S = 1.0
_CATCH_UP_DEADLINE_S = 15.0


@contextmanager
def metering(stack: str, run_pid: int, origin_s: float, *, by_itself: bool = False) -> Iterator[Meter]:
    """Measure during the block, in seconds since ``origin_s`` on the monotonic clock.

    The run's own load is that of the process ``run_pid`` with all its children, of this stack or cluster, and of all
    others that the run starts. ``by_itself`` makes those others contention, as the copies of a verification are.
    """
    from sim.engine.host_helper import ask_host  # noqa: PLC0415 - the docker library is slow to load

    try:
        client = connect()
    except RigError:  # a backend without an engine
        yield NoMeter()
        return
    with closing(client):
        run = psutil.Process(run_pid)
        on_host = ask_host(client, sampler.find_process, run_pid, run.cmdline()[0])
        if on_host is None:
            yield NoMeter()
            return
        stack_of = partial(_stack_of, client, stack, None if on_host or by_itself else run)
        meter = _SampledMeter(Attribution(cache(stack_of), origin_s, stack if by_itself else ""))
        name, stop = secrets.token_hex(), threading.Event()
        samples = _samples(lambda: ask_host(client, sampler.sample, name, on_host, stack), stop)
        if not on_host and sampler.boot_id() and sampler.boot_id() == ask_host(client, sampler.boot_id):
            samples = _with_own_processes(samples, sampler.Accounts(run_pid, stack))
        threading.Thread(target=meter.follow, args=(samples,), name="contention", daemon=True).start()
        try:
            yield meter
        finally:
            stop.set()


def _samples(read: Callable[[], Mapping[str, Any] | None], stop: threading.Event) -> Iterator[HostSample]:
    """Yields one each period, with its time on this machine's clock: a VM has its own."""
    offset_s = math.inf
    while True:
        due_s = time.monotonic() + _PERIOD_S
        if (fields := read()) is None:
            return
        sample = HostSample(**fields)
        offset_s = min(offset_s, time.monotonic() - sample.at_s)  # by the answer that came the fastest
        yield replace(sample, offset_s=offset_s)
        if stop.wait(max(_PERIOD_S / 2, due_s - time.monotonic())):
            return


def _with_own_processes(samples: Iterable[HostSample], accounts: sampler.Accounts) -> Iterator[HostSample]:
    """An engine in a container shares the cores with this run, and cannot see it."""
    for sample in samples:
        cpu_s, _ = accounts.since_last_reading()
        yield replace(sample, cpu_s_of={**sample.cpu_s_of, sampler.RUN: cpu_s.get(sampler.RUN, 0.0)})


class _SampledMeter:
    def __init__(self, attribution: Attribution) -> None:
        self._attribution = attribution
        self._periods: list[Period] = []
        self._has_ended = False
        self._changed = threading.Condition()

    def follow(self, samples: Iterable[HostSample]) -> None:
        before = None
        try:
            for after in samples:
                if before is not None:
                    self._add(self._attribution.between(before, after))
                before = after
        finally:
            with self._changed:
                self._has_ended = True
                self._changed.notify_all()

    def _add(self, period: Period) -> None:
        with self._changed:
            self._periods.append(period)
            self._changed.notify_all()

    def since(self, from_s: float) -> Contention:
        with self._changed:
            first = bisect_left(self._periods, from_s, key=lambda period: period.to_s)
            return Contention(tuple(self._periods[first:]))

    def catch_up(self) -> None:
        now_s = time.monotonic() - self._attribution.origin_s
        with self._changed:
            self._changed.wait_for(lambda: self._has_ended or self.since(now_s).periods, _CATCH_UP_DEADLINE_S)


def _stack_of(client: docker.DockerClient, own: str, unseen_run: psutil.Process | None, container_id: str) -> str:
    """Returns a container's stack; empty for one that is not sim's, or is gone.

    The sampler cannot tell which stacks a run outside its VM has started, so those count as its ``own`` here.
    """
    from docker.errors import DockerException  # noqa: PLC0415 - as above

    from sim.engine.host_helper import is_helper  # noqa: PLC0415

    try:
        found = client.api.inspect_container(container_id)["Config"]["Labels"] or {}
    except (DockerException, OSError):
        return ""
    stack = str(next(filter(None, map(found.get, _STACK_LABELS)), ""))
    is_beside = stack not in {"", own} and unseen_run and _has_watchdog_for(unseen_run, stack)
    return own if is_beside or is_helper(found) else stack


def _has_watchdog_for(run: psutil.Process, stack: str) -> bool:
    for child in run.children(recursive=True):
        with suppress(psutil.Error):
            if {"sim.cli.watchdog", stack} <= set(child.cmdline()):
                return True
    return False
