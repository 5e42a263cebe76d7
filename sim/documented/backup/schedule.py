"""Backups by schedule: a full one when it is due, and the binary logs in between."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass

from sim.clock import Clock
from sim.documented.backup.backing_up import LogGapError, back_up
from sim.documented.backup.catalogue import read_catalogue
from sim.documented.backup.keys import BackupKey
from sim.documented.backup.manifest import Manifest
from sim.documented.backup.places import BackupLocation
from sim.errors import BadInput, SimError
from sim.servers.protocols.dump_protocol import DumpClient

Find = Callable[[], tuple[Sequence[DumpClient], BackupLocation]]
"""Finds the servers and the place again for each backup: either may have been restarted or emptied meanwhile."""


@dataclass(frozen=True, slots=True)
class Schedule:
    """The longest time between two full backups, and between two savings of the binary logs."""

    full_every_s: float
    logs_every_s: float

    @property
    def tick_s(self) -> float:
        return min(self.full_every_s, self.logs_every_s)


def scheduled_backups(
    find: Find, key: BackupKey, clock: Clock, schedule: Schedule, *, stack: str
) -> Iterator[Manifest | SimError]:
    """Without end: each backup, or why it failed. A failed one is tried again at the next tick.

    Raises the BadInput of ``find``: waiting would not help, as when the stack is gone.
    """
    while True:
        next_s, found = clock.now_s() + schedule.tick_s, None
        try:
            found = find()
            if made := _back_up_what_is_due(*found, key, clock, schedule=schedule, stack=stack):
                yield made
        except SimError as error:
            if found is None and isinstance(error, BadInput):
                raise
            yield error
        clock.sleep_s(max(0.0, next_s - clock.now_s()))


def _back_up_what_is_due(
    servers: Sequence[DumpClient],
    place: BackupLocation,
    key: BackupKey,
    clock: Clock,
    *,
    schedule: Schedule,
    stack: str,
) -> Manifest | None:
    """What is due follows from the backups that exist, so a schedule that is started again just continues."""
    catalogue = read_catalogue(place, key).of_stack(stack)
    oldest_s = min(catalogue.last_dump_s(server.identity()) for server in servers)
    if servers[0].now_s() + schedule.tick_s > oldest_s + schedule.full_every_s:
        return back_up(servers, place, key, clock, stack=stack)
    with_logs = [server for server in servers if server.binary_logs()]
    try:
        return back_up(with_logs, place, key, clock, stack=stack, logs_only=True) if with_logs else None
    except LogGapError:
        return back_up(servers, place, key, clock, stack=stack)
