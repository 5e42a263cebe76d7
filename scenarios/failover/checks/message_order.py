"""Checks that a consumer received a publisher's messages in order, and detects the known reordering of RabbitMQ.

Order is guaranteed for one publishing and one consuming channel (RabbitMQ, "Consumers and ordering" in "Queues"). It
does not cover redeliveries, nor messages over another consumer or connection (``link``).
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from itertools import accumulate, pairwise

from sim.history import Observation, Outcome

UNORDERED = "C29"
"""The id of the document's contradiction that its RabbitMQ version resends lost deliveries in another order."""

_SORTED_ENTRIES = 32
_FIXED_IN = (4, 2)
"""Fixed in a later release of 4.2 and in 4.3, so the order is required from 4.2 on."""


@dataclass(frozen=True, slots=True)
class Shuffle:
    """The shortest run of consecutive deliveries that contains a reordering; everything before and after is in order.

    ``late`` are the messages that a later one overtook; ``since_s`` is when the first of the run was processed.
    ``backwards``: the run arrived in reverse order.
    """

    late: tuple[str, ...]
    since_s: float
    backwards: bool


def shuffles(publishes: Iterable[Observation], consumes: Iterable[Observation]) -> tuple[Shuffle, ...]:
    """Where a consumer received acknowledged messages of one publisher, for the first time, after a later one.

    Deliveries without a connection, such as the final drain, are left out.
    """
    due_s = {str(o.detail["id"]): float(o.detail["intended_s"]) for o in publishes if o.outcome is Outcome.OK}
    lines: dict[tuple[str, int], list[Observation]] = {}
    met: set[str] = set()
    for o in consumes:
        message, link = str(o.detail["id"]), o.detail.get("link")
        if link is None or o.detail.get("redelivered") or message in met:
            continue
        met.add(message)
        lines.setdefault((o.actor, int(link)), []).append(o)
    return tuple(shuffle for line in lines.values() for shuffle in _reorderings_in(line, due_s))


def is_known(found: Sequence[Shuffle], version: tuple[int, ...], fault_s: float) -> bool:
    """Whether the reordering is exactly what this RabbitMQ version does after a fault.

    A quorum queue's client requests missed deliveries again. The server collects them from an Erlang map and puts each
    before the one found earlier (``get_checked_out``: rabbitmq/rabbitmq-server, pull requests 15883 and 16008). Up to
    32 entries such a map is sorted by key, so the deliveries arrive in reverse. Above that it is ordered by hash, which
    cannot be told from any other reordering and therefore counts as a failure.
    """
    fetched = all(s.since_s >= fault_s and s.backwards and len(s.late) < _SORTED_ENTRIES for s in found)
    return bool(found) and bool(version) and version < _FIXED_IN and fetched


def _reorderings_in(line: Sequence[Observation], due_s: Mapping[str, float]) -> Iterator[Shuffle]:
    """Splits where all earlier messages were due before all later ones; parts that cannot be split are reordered."""
    placed = [(o, due_s[str(o.detail["id"])]) for o in line if str(o.detail["id"]) in due_s]
    latest_s = list(accumulate((due for _, due in placed), max))
    earliest_s = list(accumulate((due for _, due in reversed(placed)), min))[::-1]
    begin = 0
    for end in range(1, len(placed) + 1):
        if end < len(placed) and latest_s[end - 1] > earliest_s[end]:
            continue
        if end - begin > 1:
            late = tuple(str(placed[n][0].detail["id"]) for n in range(begin, end) if placed[n][1] < latest_s[n])
            backwards = all(former > latter for (_, former), (_, latter) in pairwise(placed[begin:end]))
            yield Shuffle(late, placed[begin][0].t_s, backwards)
        begin = end
