"""Where in a write to kill its sender, from what that sent to its servers for another write. Pure."""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Sequence
from dataclasses import replace

from sim.faults.tap.aiming import SIZE_TOLERANCE_BYTES, Aim, Sent

_MAX_REQUESTS = 5
_HEARTBEAT_BYTES = 8
"""That of AMQP."""


def unmarked_servers(sent: Sequence[Sent], on_its_way: Collection[str]) -> set[str]:
    """Those of the write's stores and queues that got data without its id: only a row's key, or all encrypted."""
    servers = {each.server for each in sent if each.size_bytes > _HEARTBEAT_BYTES}
    return servers.intersection(on_its_way) - {each.server for each in sent if each.is_marked}


def crash_points(sent: Sequence[Sent], by_size: Collection[str], idle: Sequence[Sent], *, is_entry: bool) -> list[Aim]:
    """Before each request that has an effect, and after the last.

    Of a server ``by_size``, that is the largest segment which the sender does not also send while it is ``idle``.
    An entry that has done all has only failed to answer, which shows nothing.
    """
    effects = _marked_effects(sent)
    for server in by_size:
        own = [index for index, each in enumerate(sent) if each.server == server and not _is_usual(each, idle)]
        if own:
            largest = max(own, key=lambda index: sent[index].size_bytes)
            effects[largest] = Aim(server=server, size_bytes=sent[largest].size_bytes)
    requests = _first_and_last_of_each_server([effects[index] for index in sorted(effects)])
    marked = [aim for aim in requests if aim.number]
    if not marked or (is_entry and len(marked) == len(requests)):
        return requests
    return [*requests, replace(marked[-1], holds_answer=True)]


def _marked_effects(sent: Sequence[Sent]) -> dict[int, Aim]:
    """By their index. What a transaction does takes effect with its commit."""
    last_commit = {each.local_port: index for index, each in enumerate(sent) if each.commits}
    numbers: Counter[str] = Counter()
    effects = {}
    for index, each in enumerate(sent):
        numbers[each.server] += each.is_marked
        if each.commits or (each.has_id and index > last_commit.get(each.local_port, -1)):
            effects[index] = Aim(server=each.server, number=numbers[each.server])
    return effects


def _is_usual(segment: Sent, idle: Sequence[Sent]) -> bool:
    alike = (each for each in idle if each.server == segment.server)
    is_polling = any(abs(each.size_bytes - segment.size_bytes) <= SIZE_TOLERANCE_BYTES for each in alike)
    return is_polling or segment.size_bytes <= _HEARTBEAT_BYTES + SIZE_TOLERANCE_BYTES


def _first_and_last_of_each_server(aims: Sequence[Aim]) -> list[Aim]:
    """Returns all of them, unless they are too many: each costs a restart."""
    if len(aims) <= _MAX_REQUESTS:
        return list(aims)
    first = {aim.server: aim for aim in reversed(aims)}
    last = {aim.server: aim for aim in aims}
    return [aim for aim in aims if aim in {first[aim.server], last[aim.server]}]
