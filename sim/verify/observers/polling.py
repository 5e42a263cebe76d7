"""Tells the programs that poll a server by themselves from those that only have an idle connection to it."""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Sequence

from sim.manifests.discover.model import Server
from sim.support.object_id import ObjectId
from sim.verify.cluster.deployed import Deployed
from sim.verify.observers.sessions import Links, Pair, links_at

MAX_POLL_INTERVAL_S = 6.0
_REQUIRED_POLLS = 2
"""A single command may be a pool's keepalive."""
_IDLE_RESOLUTION_S = 1.5
"""Servers tell in whole seconds for how long a session has been idle."""
_POLL_S = 1.0


def find_pollers(platform: Deployed, servers: Sequence[Server], programs: Collection[ObjectId]) -> set[Pair]:
    """Those of the programs that keep sending commands on a lasting connection, while sim gives them no work.

    A connection for each command does not count: it is too short to be seen again after a drill.
    """
    clock = platform.recorder.clock
    links = links_at(platform, servers) if programs else {}
    lasting = {link.peer for found in links.values() for link in found if link.client.program.id in programs}
    active_s = _last_activity_s(links, lasting, clock.now_s())
    polls: Counter[Pair] = Counter()
    while active_s:
        platform.cluster.raise_if_stopped()
        clock.sleep_s(_POLL_S)
        asked = {server_id for _, server_id in active_s}
        links = links_at(platform, [server for server in servers if server.workload.id in asked])
        now_active_s = _last_activity_s(links, lasting, clock.now_s())
        polled = [pair for pair in active_s if now_active_s.get(pair, 0.0) > active_s[pair] + _IDLE_RESOLUTION_S]
        polls.update(polled)
        active_s |= {pair: now_active_s[pair] for pair in polled}
        active_s = {
            pair: at_s for pair, at_s in active_s.items() if pair in now_active_s and polls[pair] < _REQUIRED_POLLS
        }
    return {pair for pair, count in polls.items() if count >= _REQUIRED_POLLS}


def _last_activity_s(links: Links, peers: Collection[tuple[str, int]], now_s: float) -> dict[Pair, float]:
    """When each program last used one of these connections, if that was recently."""
    activity_s: dict[Pair, float] = {}
    for server_id, found in links.items():
        for link in found:
            idle_s = link.session.idle_s
            if link.peer in peers and idle_s is not None and idle_s <= MAX_POLL_INTERVAL_S:
                pair = link.client.program.id, server_id
                activity_s[pair] = max(now_s - idle_s, activity_s.get(pair, now_s - idle_s))
    return activity_s
