"""HTTPS requests from pods, in memory."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass

from sim.clock import Clock
from sim.servers.protocols.http_protocol import HttpReply
from sim.stacks.probing.calls import Called, CallTarget, Series
from tests.memory.servers.traefik.fake import FakeRequest

Call = Callable[[str, CallTarget, Sequence[Series]], tuple[tuple[Called, ...], ...]]
"""(the caller's address, target, requests) → the result of each request."""

_PROGRAM_S = 0.1


def unanswered(_address: str, _target: CallTarget, series: Sequence[Series]) -> tuple[tuple[Called, ...], ...]:
    """The default: no server answers requests."""
    return tuple((Called(0.0, 0, 0.0, "no answer"),) for _ in series)


@dataclass(frozen=True, slots=True)
class FakeCallers:
    """Does what :mod:`sim.stacks.probing.calling` does, on a modelled clock."""

    clock: Clock
    answer: Callable[[FakeRequest], HttpReply]

    def call(self, address: str, target: CallTarget, series: Sequence[Series]) -> tuple[tuple[Called, ...], ...]:
        self.clock.sleep_s(_PROGRAM_S)
        began_s = self.clock.now_s()
        return tuple(tuple(self._series(address, target, one, began_s)) for one in series)

    def _series(self, address: str, target: CallTarget, series: Series, began_s: float) -> Iterator[Called]:
        first_s = self.clock.now_s()
        for _ in range(series.times):
            sent_s = self.clock.now_s()
            headers = {"Host": target.host, **series.headers}
            reply = self.answer(
                FakeRequest(
                    address=address,
                    tls=True,
                    method=series.method,
                    path=series.path,
                    headers=headers,
                    timeout_s=series.timeout_s,
                    body=series.body.encode(),
                )
            )
            text = reply.body[:64].decode("latin-1") if reply.answered else reply.message
            yield Called(sent_s - began_s, reply.status, self.clock.now_s() - sent_s, text)
            if reply.status in series.until or self.clock.now_s() - first_s > series.lasts_s:
                return
            self.clock.sleep_s(series.every_s)
