"""Runs simulated shoppers with Locust, in its own processes: importing Locust patches all sockets.

``python -m sim.documented.load.shop_locust`` reads JSON objects, one per line, from standard input: first the
configuration (``host``, ``users``, ``workers``, ``people``, ``mix``, ``seed``…), then any number of ``{"play": {…}}``,
then end of input. It writes one JSON object per line: ``{"event": "ready"}``, ``{"event": "began"}`` when a segment
starts, and after it ``{"event": "parts"}`` with each worker's results. Anything else means that the generator has
failed.

A single worker runs in this process. Several are separate processes under Locust's master; ``python -m
sim.documented.load.shop_locust HOST PORT PARENT`` starts one. Workers of other machines join the same master. It ends
with its parent process.
"""

from __future__ import annotations

import json
import logging
import os
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any

import gevent
from gevent.queue import Queue
from locust.env import Environment

from sim.clock import SystemClock
from sim.documented.load.shop_worker import (
    GRACE_S,
    LISTENING,
    ORDER,
    PART,
    PLAY,
    STOP,
    ShopUser,
    listen,
    play,
    take_order,
)
from sim.load.child_process import die_with_parent, raise_priority
from sim.support.waiting import poll

_LEAD_S = 0.1
_SCHEDULING_S = 10e-6
"""An upper limit for the time to schedule one request. The whole schedule is computed before the first is due."""
_JOIN_DEADLINE_S = 60.0
_SPAWN_DEADLINE_S = 30.0
_POLL_S = 0.02
_LOOPBACK = "127.0.0.1"
_EVERYWHERE = frozenset({"*", "0.0.0.0"})  # noqa: S104 - what a user may ask for
_Parts = list[dict[str, Any]]
_Player = Callable[[dict[str, Any], "Lines"], _Parts]


class Lines:
    """Reads standard input in a thread, so that no greenlet blocks on it. None marks its end."""

    def __init__(self) -> None:
        self.coming: Queue[dict[str, Any] | None] = Queue()
        self.stopped = False
        gevent.spawn(self._read)

    def _read(self) -> None:
        pool = gevent.get_hub().threadpool
        while line := pool.spawn(sys.stdin.readline).get():
            said = json.loads(line)
            if said.get("stop"):
                self.stopped = True
            else:
                self.coming.put(said)
        self.stopped = True
        self.coming.put(None)


def main() -> int:
    order = json.loads(sys.stdin.readline())
    die_with_parent(order["parent_pid"])
    raise_priority()
    logging.disable(logging.CRITICAL)  # every failure is in the results
    lines = Lines()
    with (_single_process if order["workers"] == 1 and not order["bind"] else _master)(order) as player:
        if isinstance(player, str):
            _send_event({"event": "failed", "message": player})
            return 1
        _send_event({"event": "ready"})
        while (said := lines.coming.get()) is not None:
            _send_event({"event": "parts", "parts": player(said["play"], lines)})
    return 0


@contextmanager
def _single_process(order: dict[str, Any]) -> Iterator[_Player]:
    environment = Environment(user_classes=[ShopUser], host=order["host"])
    shared = take_order(order, 0)
    runner = environment.create_local_runner()
    runner.start(order["users"], spawn_rate=order["users"])

    def player(said: dict[str, Any], lines: Lines) -> _Parts:
        watcher = gevent.spawn(_until_stopped, lines, lambda: setattr(shared, "stopping", True))
        try:
            return [play(shared, _begun(said), 1)]
        finally:
            watcher.kill()

    try:
        yield player
    finally:
        with gevent.Timeout(2.0, exception=False):
            runner.quit()


@contextmanager
def _master(order: dict[str, Any]) -> Iterator[_Player | str]:
    """Runs Locust's master.

    ``bind`` is ``host:port`` for workers of other machines; empty if all workers run on this machine.
    """
    host, _, port = (order["bind"] or f"{_LOOPBACK}:0").rpartition(":")
    environment = Environment(user_classes=[ShopUser], host=order["host"])
    number = int(port) or _free_port()
    runner = environment.create_master_runner(host, number)
    listening: set[str] = set()
    runner.register_message(LISTENING, lambda msg, **_: listening.add(msg.node_id))
    local = [_worker(_LOOPBACK if host in _EVERYWHERE else host, number) for _ in range(order["own"])]
    parts: Queue[dict[str, Any]] = Queue()
    runner.register_message(PART, lambda msg, **_: parts.put(dict(msg.data)))

    def player(said: dict[str, Any], lines: Lines) -> _Parts:
        watcher = gevent.spawn(_until_stopped, lines, lambda: runner.send_message(STOP))
        runner.send_message(PLAY, _begun(said))
        ends_s = time.monotonic() + said["duration_s"] + 2 * GRACE_S
        came: _Parts = []
        try:
            while len(came) < order["workers"] and time.monotonic() < ends_s:
                with gevent.Timeout(max(0.1, ends_s - time.monotonic()), exception=False):
                    came.append(parts.get())
        finally:
            watcher.kill()
        # If a worker is lost, its share of the load was not sent, so the whole segment is invalid.
        return came if len(came) == order["workers"] else []

    try:
        started = _start_workers(runner, listening, order)
        yield player if started else f"{len(listening)} of {order['workers']} workers joined"
    finally:
        with gevent.Timeout(2.0, exception=False):
            runner.quit()
        for process in local:
            process.kill()
            process.wait()


def _start_workers(runner: Any, listening: set[str], order: dict[str, Any]) -> bool:
    """Waits for every worker, sends each its configuration, and waits until all users have started."""
    clock = SystemClock()

    def joined() -> list[str]:
        return sorted(worker.id for worker in runner.clients.ready if worker.id in listening)

    if not poll(lambda: len(joined()) >= order["workers"], clock, deadline_s=_JOIN_DEADLINE_S, poll_s=_POLL_S):
        return False
    for number, worker_id in enumerate(joined()):
        runner.send_message(ORDER, {**order, "number": number}, worker_id)
    runner.start(order["users"], spawn_rate=order["users"])
    return poll(lambda: bool(runner.user_count >= order["users"]), clock, deadline_s=_SPAWN_DEADLINE_S, poll_s=_POLL_S)


def _begun(said: dict[str, Any]) -> dict[str, Any]:
    lead_s = _LEAD_S + _SCHEDULING_S * said["rate_per_s"] * said["duration_s"]
    begins_at_s = time.time() + lead_s
    _send_event({"event": "began", "began_s": time.monotonic() + lead_s})
    return {**said, "begins_at_s": begins_at_s}


def _until_stopped(lines: Lines, stop: Callable[[], None]) -> None:
    while not lines.stopped:
        gevent.sleep(_POLL_S)
    stop()


def _free_port() -> int:
    import socket  # noqa: PLC0415 - after gevent has patched it, as required

    with socket.socket() as taken:
        taken.bind((_LOOPBACK, 0))
        return int(taken.getsockname()[1])


def _worker(host: str, port: int) -> subprocess.Popen[bytes]:
    words = [sys.executable, "-m", "sim.documented.load.shop_locust", host, str(port), str(os.getpid())]
    return subprocess.Popen(words, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL)


def work(host: str, port: int, parent_pid: int) -> None:
    """Runs a worker process on this machine until its master ends."""
    die_with_parent(parent_pid)
    raise_priority()
    logging.disable(logging.CRITICAL)
    environment = Environment(user_classes=[ShopUser])
    runner = environment.create_worker_runner(host, port)
    listen(environment, [])
    runner.greenlet.join()


def _send_event(event: dict[str, Any]) -> None:
    sys.stdout.write(json.dumps(event) + "\n")
    sys.stdout.flush()


if __name__ == "__main__":
    if len(sys.argv) > 1:
        work(sys.argv[1], int(sys.argv[2]), int(sys.argv[3]))
    code = main() if len(sys.argv) == 1 else 0
    sys.stdout.flush()
    # Exit at once, even if a socket still blocks.
    os._exit(code)
