"""What the pods on sim's own nodes try to reach: the names that DNS does not know, and the connections they open."""

from __future__ import annotations

import json
import re
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import dataclass
from itertools import chain
from typing import NamedTuple

from sim.cluster.api import KubernetesApi
from sim.cluster.nodes.configuration import UNKNOWN_NAME
from sim.cluster.nodes.containers import Nodes
from sim.cluster.nodes.copies import side_by_side
from sim.cluster.resources import PODS
from sim.errors import Refused, RigError
from sim.topology.plan.cluster import DNS_POD

_SET = "ip attempts opened"
# It only notes each first packet, before kube-proxy changes its address, and decides nothing.
_RULES = """\
add table ip attempts
add set {set} {{ type ipv4_addr . ipv4_addr . inet_service; flags dynamic; size 16384; }}
add chain ip attempts arriving {{ type filter hook prerouting priority raw; }}
flush chain ip attempts arriving
add rule ip attempts arriving tcp flags syn ip saddr {pods} ip daddr != {pods} \
add @opened {{ ip saddr . ip daddr . tcp dport }}
"""
_DNS_LOG_LINES = "20000"
_IN_DNS_LOG = re.compile(rf"{UNKNOWN_NAME} ([\d.]+) (\S+)\.$", re.MULTILINE)


class Opened(NamedTuple):
    """A TCP connection that the pod at ``source`` has begun, to a Service or to an address outside."""

    source: str
    address: str
    port: int


@dataclass(frozen=True, slots=True)
class NodeAttempts:
    """Raises SimError."""

    nodes: Nodes
    api: KubernetesApi
    pod_subnet: str

    def start(self) -> None:
        """Has the nodes note connections from now on. It can be repeated."""
        rules = _RULES.format(set=_SET, pods=self.pod_subnet)
        for code, output in side_by_side(lambda node: self.nodes.run(node, "nft", rules), self._running_nodes()):
            if code:
                raise RigError("nft failed on a node.", evidence=output[-300:], next_step="sim doctor")

    def connections(self) -> set[Opened]:
        return set(chain.from_iterable(side_by_side(lambda node: list(self._opened_on(node)), self._running_nodes())))

    def unknown_names(self) -> set[tuple[str, str]]:
        """Each with the address of the pod that has asked for it."""
        found = set()
        for node in self._running_nodes():
            path = PODS.path(DNS_POD.namespace, f"coredns-{node}", "log")
            with suppress(Refused):  # a node that a drill has just restarted
                log = self.api.request("GET", path, parameters={"tailLines": _DNS_LOG_LINES}).text
                found.update(_IN_DNS_LOG.findall(log.lower()))
        return found

    def _running_nodes(self) -> list[str]:
        return [node for node, state in self.nodes.states().items() if state == "running"]

    def _opened_on(self, node: str) -> Iterator[Opened]:
        """A node has no set after a restart."""
        listed = self.nodes.output_of(node, "nft", "--json", "list", "set", *_SET.split())
        for entry in json.loads(listed)["nftables"] if listed.strip() else ():
            for element in entry.get("set", {}).get("elem", ()):
                yield Opened(*element["concat"])
