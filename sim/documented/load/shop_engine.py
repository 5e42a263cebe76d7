"""Runs simulated shoppers against a gateway, segment by segment, for scenarios and ``sim load``."""

from __future__ import annotations

import json
import os
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import asdict, dataclass, field
from importlib.util import find_spec
from random import Random
from typing import IO, Any, Protocol, runtime_checkable

from sim.clock import Clock
from sim.documented.load.journeys import JOURNEYS, Journey, journeys_document
from sim.documented.load.people import People
from sim.errors import RigError
from sim.load import child_process
from sim.load.open_loop import Segment
from sim.load.samples import LoadReport, merge_reports
from sim.load.timed_actions import TimedAction, run_actions
from sim.support.pipes import close_pipes

_MODULE = "sim.documented.load.shop_locust"
_USERS_A_REQUEST_PER_S = 2.0
_FEWEST_USERS, _MOST_USERS = 20, 1500


@dataclass(frozen=True, slots=True)
class LoadSpec:
    """The options of a load test. ``peak_per_s`` is the highest rate it will run at; ``seed`` fixes all random choices.

    ``workers`` processes are started here; ``remote`` more are expected at ``bind`` (``host:port``), where Locust
    workers of other machines join.
    """

    mix: Mapping[str, float]
    people: People
    seed: str
    peak_per_s: float
    workers: int = 1
    remote: int = 0
    bind: str = ""
    users: int = 0
    journeys: Mapping[str, Journey] = field(default_factory=lambda: JOURNEYS)

    @property
    def connections(self) -> int:
        """Enough for two seconds of requests in flight: twice the response time that raises an alert."""
        return self.users or round(min(_MOST_USERS, max(_FEWEST_USERS, _USERS_A_REQUEST_PER_S * self.peak_per_s)))


class ShopEngine(Protocol):
    """Runs segments, and timed actions during each."""

    @property
    def name(self) -> str: ...

    def play(self, segment: Segment, actions: Sequence[TimedAction] = ()) -> LoadReport:
        """Raises RigError when the generator failed; there are no results then."""
        ...


@runtime_checkable
class HasShopEngine(Protocol):
    """Servers that Locust cannot reach, as they are modelled in this process, bring an engine of their own."""

    def shop_engine(self, people: People, mix: Mapping[str, float], clock: Clock, rng: Random) -> ShopEngine: ...


class LocustShop:
    """Controls Locust in a child process through pipes; this module imports neither Locust nor gevent."""

    name = "locust"

    def __init__(self, child: subprocess.Popen[str], clock: Clock, stderr: IO[bytes]) -> None:
        self._child = child
        self._clock = clock
        self._stderr = stderr
        self._offset_s = clock.now_s() - time.monotonic()

    def play(self, segment: Segment, actions: Sequence[TimedAction] = ()) -> LoadReport:
        self._tell({"play": asdict(segment)})
        began_s = float(self.event("began")["began_s"]) + self._offset_s
        run_actions(actions, self._clock, began_s)
        parts = self.event("parts")["parts"]
        try:
            return merge_reports(parts, began_s)
        except (IndexError, KeyError, TypeError, ValueError) as error:
            raise self._failed("it lost a worker" if not parts else f"{type(error).__name__}: {error}") from error

    def cut_short(self, segment: Segment) -> LoadReport:
        """After an interrupt: stops the current segment and returns its results so far."""
        self._tell({"stop": True})
        parts = self.event("parts")["parts"]
        return merge_reports(parts, self._clock.now_s() - segment.duration_s)

    def event(self, name: str) -> dict[str, Any]:
        """The next event, which must have this name."""
        assert self._child.stdout is not None  # noqa: S101 - piped by locust_shop
        for line in self._child.stdout:
            try:
                said: dict[str, Any] = json.loads(line)
            except ValueError:
                continue  # output of a library, not an event
            if said.get("event") == name:
                return said
            if said.get("event") == "failed":
                raise self._failed(str(said.get("message")))
        raise self._failed(f"it ended early (exit code {self._child.wait()})")

    def _tell(self, words: dict[str, Any]) -> None:
        assert self._child.stdin is not None  # noqa: S101 - piped by locust_shop
        try:
            self._child.stdin.write(json.dumps(words) + "\n")
            self._child.stdin.flush()
        except OSError as error:
            raise self._failed(f"it is gone ({error})") from error

    def _failed(self, why: str) -> RigError:
        return RigError(f"The load generator failed: {why}.", evidence=child_process.last_output(self._stderr))

    def tell_order(self, order: dict[str, Any]) -> None:
        self._tell(order)
        self.event("ready")


@contextmanager
def locust_shop(host: str, spec: LoadSpec, clock: Clock) -> Iterator[LocustShop]:
    """Starts load generators for ``host`` (a gateway's URL) and always stops them when the block ends."""
    if find_spec("locust") is None:
        raise RigError(
            "Load needs Locust, which is not installed.", next_step=f"{sys.executable} -m pip install locust"
        )
    workers = spec.workers + spec.remote
    order = {
        "parent_pid": os.getpid(),
        "host": host,
        "users": max(workers, spec.connections),
        "workers": workers,
        "own": spec.workers,
        "bind": spec.bind,
        "mix": dict(spec.mix),
        "journeys": journeys_document(spec.journeys),
        "seed": spec.seed,
        "people": spec.people.document(),
    }
    with tempfile.TemporaryFile() as stderr:
        child = child_process.start(_MODULE, stderr)
        try:
            shop = LocustShop(child, clock, stderr)
            shop.tell_order(order)
            yield shop
        finally:
            close_pipes(child)
            child.kill()
            child.wait()


def spare_cores() -> int:
    """The number of worker processes for this machine: one less than its cores, and at least one."""
    return max(1, len(os.sched_getaffinity(0)) - 1) if hasattr(os, "sched_getaffinity") else 1
