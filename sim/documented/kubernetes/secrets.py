"""The documented platform's secrets, in the store that stands in for Vault on a cluster."""

from __future__ import annotations

from collections.abc import Iterable

from sim.cluster.api import KubernetesApi
from sim.cluster.operators.objects import secret_values
from sim.cluster.operators.secret_store import NAMESPACE, entry_name, stored_secrets
from sim.cluster.resources import SECRETS
from sim.documented.servers.vault.entries import vault_places
from sim.topology.model import Topology


def platform_secrets(api: KubernetesApi, topology: Topology, names: Iterable[str]) -> dict[str, str]:
    """The plan's secrets by name, from the entries that the rendered tree reads.

    An earlier release kept all in one entry, called like the platform. Its values carry over: volumes depend on them.
    """
    earlier = secret_values(api.get(SECRETS, NAMESPACE, entry_name(topology.name)))
    by_entry: dict[str, dict[str, str]] = {}
    for name, place in vault_places(topology, names).items():
        by_entry.setdefault(place.path, {})[place.name] = name
    found: dict[str, str] = {}
    for path, wanted in by_entry.items():
        known = {property_: earlier[name] for property_, name in wanted.items() if name in earlier}
        values = stored_secrets(api, path, wanted, known)
        found |= {name: values[property_] for property_, name in wanted.items()}
    return found
