"""Takes the id of a process in the pod. Reads its settings and then questions, and answers each, as lines of JSON.

When its input ends, as it does when sim is killed, it removes its rules.
"""

from __future__ import annotations

import ctypes
import heapq
import json
import os
import select
import socket
import subprocess
import sys
import time
from collections.abc import Callable, Collection, Mapping
from contextlib import suppress
from typing import Any

from sim.faults import packet_delay
from sim.faults.packet_delay import iptables
from sim.faults.tap.aiming import Aiming
from sim.faults.tap.segments import Filter, Segment
from sim.faults.tap.slowing import Slowing

_FILTERS: Mapping[str, Callable[..., Filter]] = {"aiming": Aiming, "slowing": Slowing}
_CLONE_NEWNET = 0x40000000
_QUEUE = 65_000
_CHAIN = "SIM_TAP"
_HOOKS = {"INPUT": "-s", "OUTPUT": "-d"}
_QUIET_S = 0.05
_MAX_DRAIN_S = 0.3


class _Queue:
    def __init__(self, link: socket.socket, decider: Filter) -> None:
        self._link = link
        self._decider = decider
        self._delayed: list[tuple[float, int]] = []

    def serve(self, control: socket.socket) -> None:
        """Returns when there is something to read from ``control``."""
        while True:
            wait_s = max(0.0, self._delayed[0][0] - time.monotonic()) if self._delayed else None
            readable = select.select([self._link, control], [], [], wait_s)[0]
            if self._link in readable:
                self._receive()
            self._release(time.monotonic())
            if control in readable:
                return

    def drain(self) -> None:
        """Decides on what is queued, and on what that causes. The kernel drops what is left when the socket closes."""
        ends_s = time.monotonic() + _MAX_DRAIN_S
        self._release(float("inf"))
        while time.monotonic() < ends_s and select.select([self._link], [], [], _QUIET_S)[0]:
            self._receive()
            self._release(float("inf"))

    def _receive(self) -> None:
        with suppress(OSError):  # ENOBUFS: the kernel had to drop some packets
            for packet_id, packet in packet_delay.packets_in(self._link.recv(1 << 20)):
                delay_s = self._decider.delay_s(Segment.parse(packet))
                if delay_s is None:
                    packet_delay.decide(self._link, _QUEUE, packet_id, passes=False)
                else:
                    heapq.heappush(self._delayed, (time.monotonic() + delay_s, packet_id))

    def _release(self, until_s: float) -> None:
        while self._delayed and self._delayed[0][0] <= until_s:
            packet_delay.decide(self._link, _QUEUE, heapq.heappop(self._delayed)[1], passes=True)


def _enter_network_of(pid: str) -> None:
    libc = ctypes.CDLL(None, use_errno=True)
    if libc.setns(os.open(f"/proc/{pid}/ns/net", os.O_RDONLY), _CLONE_NEWNET):
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))


def _add_rules(peers: Collection[str]) -> None:
    iptables("-N", _CHAIN)
    for hook, peer_option in _HOOKS.items():
        to_queue = ("-j", "NFQUEUE", "--queue-num", str(_QUEUE), "--queue-bypass")
        iptables("-A", _CHAIN, "-p", "tcp", peer_option, ",".join(peers), *to_queue)
        iptables("-I", hook, "-j", _CHAIN)


def _remove_rules() -> None:
    for hook in _HOOKS:
        iptables("-D", hook, "-j", _CHAIN, must=False)
    iptables("-F", _CHAIN, must=False)
    iptables("-X", _CHAIN, must=False)


def _tap(control: socket.socket, pid: str) -> None:
    lines = control.makefile("rb")  # a question follows only after the last answer, so none waits in its buffer
    settings = json.loads(lines.readline())
    decider = _FILTERS[settings.pop("filter")](**settings)
    _enter_network_of(pid)
    queue = _Queue(packet_delay.bound(_QUEUE, with_contents=True), decider)
    try:
        _add_rules(settings["peers"])
        _send(control, {})
        queue.serve(control)
        for line in lines:
            _send(control, decider.answer(json.loads(line)))
            queue.serve(control)
    finally:
        decider.end()
        queue.drain()
        _remove_rules()
        queue.drain()


def _send(control: socket.socket, answer: Mapping[str, Any]) -> None:
    with suppress(OSError):  # sim has gone, and the input ends next
        control.sendall(json.dumps(answer).encode() + b"\n")


def main(pid: str) -> None:
    control = socket.socket(fileno=os.dup(sys.stdin.fileno()))
    try:
        _tap(control, pid)
    except subprocess.CalledProcessError as error:
        _send(control, {"error": f"iptables: {error.stderr.decode(errors='replace').strip()}"})
    except OSError as error:
        _send(control, {"error": f"no packet queue: {error.strerror or error}"})


if __name__ == "__main__":
    main(sys.argv[1])
