"""The words by which a workload's name is matched with a name in the topology."""

from __future__ import annotations

import re

from sim.servers.discovered.store import TopologySection
from sim.servers.stores import STORES

_GENERIC = frozenset({"service", "svc", "app", "server", "deployment", "db", "database", "cluster"}) | {
    store.name for store in STORES.values() if store.section is TopologySection.DATABASE
}


def words_of(name: str) -> frozenset[str]:
    """The stems of the words in a name, without generic ones such as ``service``."""
    words = (word for word in re.split(r"[^a-z0-9]+", name.lower()) if word and word not in _GENERIC)
    return frozenset(re.sub(r"(?:ies|es|[esy])$", "", word) or word for word in words)  # order, orders; delivery, -ies
