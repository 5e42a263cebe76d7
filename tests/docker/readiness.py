"""Whether a server is ready now, on a machine that may stall."""

from __future__ import annotations

from sim.documented.containers.stack import DocumentedStack
from sim.servers.listening import NO_GREETING
from sim.support.waiting import poll
from tests.docker.deadlines import DEADLINE_S


def is_ready(stack: DocumentedStack, server: str) -> bool:
    """Its first answer decides. Only silence is waited out: a probe gives up on the greeting after 0.2 s."""
    probe = stack.probe(stack.plan.server(server))
    return poll(probe, stack.clock, deadline_s=DEADLINE_S, satisfied=lambda reason: reason != NO_GREETING) is None
