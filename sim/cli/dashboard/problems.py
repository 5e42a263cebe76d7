"""What is broken in a stack, by name: servers, the sources of alerts, and queues that nobody reads."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass

from sim.stacks.server_rows import ServerRow
from sim.topology.plan.model import Plan

_WAITING = ("starting", "checking")


@dataclass(frozen=True, slots=True)
class BrokenServer:
    """A server that is not ready.

    ``down``: its container does not run. ``waits_for``: the broken servers that it needs.
    """

    name: str
    state: str
    down: bool
    needed_by: tuple[str, ...]
    waits_for: tuple[str, ...]


@dataclass(frozen=True, slots=True)
class Queue:
    name: str
    messages: int
    consumers: int | None
    """None when the broker has not counted them yet."""

    @property
    def stuck(self) -> bool:
        return self.messages > 0 and self.consumers == 0


def worst_first(rows: Iterable[ServerRow]) -> list[ServerRow]:
    """Sorts the servers: those that do not run, then those that are not ready, then the rest; each in their order."""
    return sorted(rows, key=lambda row: (row.state in {"ready", "checking"}, row.state in _WAITING))


def broken_servers(rows: Iterable[ServerRow], plan: Plan) -> list[BrokenServer]:
    """Causes before their consequences."""
    states = {row.name: row.state for row in rows if row.state not in {"ready", "checking"}}
    found = []
    for name, state in states.items():
        needed_by = tuple(dict.fromkeys(server.app for server in plan.servers if name in server.after))
        waits_for = tuple(needed for needed in plan.server(name).after if needed in states)
        found.append(BrokenServer(name, state, down=state not in _WAITING, needed_by=needed_by, waits_for=waits_for))
    return sorted(found, key=lambda broken: (not broken.down, bool(broken.waits_for)))


def queues_of(depths: Mapping[str, int], consumers: Mapping[str, int]) -> list[Queue]:
    """Stuck queues first, then the fullest."""
    queues = (Queue(name, messages, consumers.get(name)) for name, messages in depths.items())
    return sorted(queues, key=lambda queue: (not queue.stuck, -queue.messages, queue.name))
