"""A node is ready when the application can log in, and the node is not about to join its group."""

from __future__ import annotations

from collections.abc import Mapping
from contextlib import closing

from sim.documented.servers.mysql.readiness import login_probe
from sim.documented.servers.mysql_cluster.configuration import ACCOUNT
from sim.documented.servers.mysql_cluster.node import IS_JOINING
from sim.documented.servers.readiness import reason_of
from sim.errors import Refused, Unreachable
from sim.servers.endpoint import PortLookup, Probe
from sim.servers.mysql.driver import connect, fetch
from sim.topology.plan.model import ServerSpec


def node_probe(server: ServerSpec, endpoint: PortLookup, secrets: Mapping[str, str]) -> Probe:
    """Otherwise ``sim restart`` would stop the next member before this one is back, and could end the group."""
    logs_in, password = login_probe(server, endpoint, secrets), secrets[server.facts["account_secret"]]

    def has_joined() -> str | None:
        try:
            with closing(connect(server.name, endpoint("mysql"), ACCOUNT, password, None)) as connection:
                return "joining its group" if fetch(server.name, connection, IS_JOINING) else None
        except (Refused, Unreachable) as error:
            return reason_of(error)

    return lambda: logs_in() or has_joined()


PROBE = node_probe
