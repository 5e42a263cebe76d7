"""The address of one node and the operator's key, for a program on this machine."""

from __future__ import annotations

from collections.abc import Mapping

from sim.plan.model import ServerSpec
from sim.servers.object_store.variables import variables as store_variables


def variables(server: ServerSpec, ports: Mapping[str, int], secrets: Mapping[str, str]) -> Mapping[str, str]:
    """The key is the single store's, too. The address has a name of its own, so that it does not replace that one's."""
    found = dict(store_variables(server, ports, secrets))
    found["OBJECT_STORE_CLUSTER_URL"] = found.pop("AWS_ENDPOINT_URL")
    return found
