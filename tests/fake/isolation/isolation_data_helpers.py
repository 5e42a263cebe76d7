"""The state of the servers in memory, to compare before and after a scenario."""

from __future__ import annotations

from dataclasses import asdict
from typing import Any

from tests.memory.platform import FakePlatform


def state_of(platform: FakePlatform) -> dict[str, Any]:
    """All state that a scenario of this group could leave changed."""
    broker = platform.broker
    return {
        "accounts": {n: {a: asdict(v) for a, v in s.accounts.items()} for n, s in platform.databases.items()},
        "schemas": {n: sorted(s.schemas) for n, s in platform.databases.items()},
        "users": {name: asdict(user) for name, user in broker.users.items()},
        "permissions": {vhost: dict(held) for vhost, held in broker.permissions.items()},
        "vhosts": dict(broker.vhosts),
        "queues": sorted(broker.queues),
        "buckets": {n: asdict(b) for store in platform.objects.values() for n, b in store.buckets.items()},
        "caches": {n: (dict(c.users), dict(c.values), c.any_password) for n, c in platform.caches.items()},
    }
