"""Marks and arguments that let test messages and test queues be found and removed from RabbitMQ."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from contextlib import ExitStack, contextmanager
from functools import partial
from typing import Any

from sim.scenario import ScenarioContext

PROBE_HEADER = "sim-probe"
"""Marks test messages, to distinguish them from the platform's own."""

SELF_REMOVAL: Mapping[str, Any] = {"x-expires": 15 * 60 * 1000}
"""Arguments for test queues. If sim itself was killed, a queue expires after 15 minutes without use."""


@contextmanager
def deleting_queues(context: ScenarioContext, names: Iterable[str]) -> Iterator[None]:
    """These test queues are gone after the block, whichever of them it has declared."""
    cluster = context.servers.broker()
    with ExitStack() as undos:
        for name in names:
            undos.enter_context(context.undoing(f"the queue {name} is deleted", partial(cluster.delete_queue, name)))
        yield
