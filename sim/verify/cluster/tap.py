"""Runs :mod:`sim.faults.tap` in a pod's network, and asks it."""

from __future__ import annotations

import json
from collections.abc import Iterator
from contextlib import closing, contextmanager
from dataclasses import dataclass
from typing import Any

from sim.cluster.resources import Object, name_of
from sim.engine.host_channels import Channel
from sim.errors import RigError
from sim.faults import tap
from sim.verify.cluster.deployed import Deployed

_ANSWER_TIMEOUT_S = 30.0


class NoPacketQueueError(RigError):
    """This kernel cannot hand packets to a program."""


@dataclass(frozen=True, slots=True)
class Tap:
    pod: Object
    _channel: Channel

    def ask(self, **question: object) -> dict[str, Any]:
        """Raises RigError."""
        try:
            self._channel.sendall(json.dumps(question).encode() + b"\n")
            answer: dict[str, Any] = json.loads(self._channel.readline())
        except OSError as error:
            raise RigError(f"sim's tap in {name_of(self.pod)} did not answer.", evidence=str(error)) from error
        if "error" in answer:
            raise NoPacketQueueError("this kernel cannot hold a packet (NFQUEUE):", evidence=answer["error"])
        return answer

    def close(self) -> None:
        """Returns once all packets pass again."""
        self._channel.close()


@contextmanager
def tapping(platform: Deployed, pod: Object, filter_name: str, **settings: object) -> Iterator[Tap]:
    """``settings`` are the arguments of that filter. Raises RigError."""
    channel = platform.cluster.open_in_network(pod, tap.__name__)
    channel.settimeout(_ANSWER_TIMEOUT_S)
    with closing(Tap(pod, channel)) as opened:
        opened.ask(filter=filter_name, **settings)
        yield opened
