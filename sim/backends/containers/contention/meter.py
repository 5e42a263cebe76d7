"""Runs the sampler beside a run, and keeps what the run lost in each of its periods."""

from __future__ import annotations

import json
import subprocess
import sys
import threading
import time
from bisect import bisect_left
from collections.abc import Iterable, Iterator, Mapping
from contextlib import closing, contextmanager, suppress
from functools import cache, partial
from pathlib import Path
from typing import TYPE_CHECKING

from sim.backends.containers import labels
from sim.backends.containers.contention import sampler
from sim.backends.containers.contention.attribution import Attribution, Sample
from sim.backends.containers.engine import connect
from sim.errors import RigError
from sim.support.contention import Contention, Meter, NoMeter, Period

if TYPE_CHECKING:
    import docker

_STACK_LABELS = (labels.STACK, "com.docker.compose.project")
_CATCH_UP_DEADLINE_S = 15.0


@contextmanager
def metering(stack: str, run_pid: int, origin_s: float, *, by_itself: bool = False) -> Iterator[Meter]:
    """Measure during the block, in seconds since ``origin_s`` on the monotonic clock.

    The run's own load is that of the process ``run_pid`` with all its children, of this stack or cluster, and of all
    others that the run starts. ``by_itself`` makes those others contention, as the copies of a verification are.

    Nothing is measured where sim cannot see the run's containers among this machine's processes, as with Docker
    Desktop: their load would count as that of others.
    """
    try:
        client = connect()
    except RigError:  # a backend without an engine
        yield NoMeter()
        return
    with closing(client):
        if _sees_containers(client, stack):
            attribution = Attribution(cache(partial(_stack_of, client)), origin_s, stack if by_itself else "")
            with _sampling(stack, run_pid, attribution) as meter:
                yield meter
        else:
            yield NoMeter()


@contextmanager
def _sampling(stack: str, run_pid: int, attribution: Attribution) -> Iterator[Meter]:
    """The sampler has a process group of its own, so that Ctrl-C does not reach it. It ends when sim does."""
    meter = _SampledMeter(attribution)
    command = [sys.executable, "-I", "-S", sampler.__file__, str(run_pid), stack]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, process_group=0) as process:
        reader = threading.Thread(target=meter.follow, args=(process.stdout,), name="contention", daemon=True)
        reader.start()
        try:
            yield meter
        finally:
            process.terminate()
            reader.join()


class _SampledMeter:
    def __init__(self, attribution: Attribution) -> None:
        self._attribution = attribution
        self._periods: list[Period] = []
        self._has_ended = False
        self._changed = threading.Condition()

    def follow(self, lines: Iterable[bytes]) -> None:
        """Read the sampler's lines until it ends."""
        before = None
        try:
            for line in lines:
                if not line.endswith(b"\n"):  # it was ended while it wrote
                    return
                after = Sample(**json.loads(line))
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


def _sees_containers(client: docker.DockerClient, stack: str) -> bool:
    """Whether the process of one of the stack's containers is in this machine's ``/proc``."""
    from docker.errors import DockerException  # noqa: PLC0415 - the fake needs no docker library

    with suppress(DockerException, OSError):
        for container in client.api.containers():
            if _stack_by_labels(container["Labels"]) == stack:
                pid = client.api.inspect_container(container["Id"])["State"]["Pid"]
                if pid:
                    return container["Id"] in Path(f"/proc/{pid}/cgroup").read_text()
    return False


def _stack_of(client: docker.DockerClient, container_id: str) -> str:
    """Empty for a container that is not sim's, is another engine's, or is gone."""
    from docker.errors import DockerException  # noqa: PLC0415 - as above

    try:
        return _stack_by_labels(client.api.inspect_container(container_id)["Config"]["Labels"])
    except (DockerException, OSError):
        return ""


def _stack_by_labels(found: Mapping[str, str] | None) -> str:
    return next(filter(None, map((found or {}).get, _STACK_LABELS)), "")
