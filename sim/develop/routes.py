"""The public hosts of a deployment's Ingresses and HTTPRoutes, each with the rules that its address follows. Pure."""

from __future__ import annotations

import re
from collections.abc import Sequence
from dataclasses import dataclass

from sim.cluster.ports.route_table import RouteTable
from sim.manifests.discover.connections.ingress_routes import route_rules
from sim.manifests.discover.inventory import Inventory


@dataclass(frozen=True, slots=True)
class PublicHost:
    """``host`` is empty for the rules that take any. ``ignored``: what of its rules the address does not follow."""

    host: str
    url: str
    ignored: Sequence[str]

    @property
    def variable(self) -> str:
        """The name under which ``sim env`` prints its URL."""
        name = self.host.replace("*", "any") or "ingress"
        return re.sub(r"\W|^(?=\d)", "_", f"{name}_url").upper()


def route_tables(inventory: Inventory) -> list[RouteTable]:
    """A host also has the rules of a wildcard that covers it, and those for any host."""
    rules = route_rules(inventory)
    hosts = sorted({rule.host for rule in rules})
    return [RouteTable(host, tuple(rule for rule in rules if rule.serves(host))) for host in hosts]


def ignored_in(table: RouteTable) -> list[str]:
    return sorted({name for rule in table.rules for name in rule.ignored})
