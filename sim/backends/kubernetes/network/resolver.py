"""Generates a pod's ``/etc/resolv.conf`` from its ``dnsPolicy`` and ``dnsConfig``, as a kubelet does."""

from __future__ import annotations

import ipaddress

from sim.backends.kubernetes.cluster import CLUSTER_DOMAIN, SERVICE_SUBNET
from sim.backends.kubernetes.resources import Object, namespace_of
from sim.topology.plan.model import LOOPBACK

DNS_SERVICE_ADDRESS = str(ipaddress.ip_network(SERVICE_SUBNET)[10])
_MOST_SERVERS = 3


def resolv_conf(pod: Object) -> str:
    spec = pod["spec"]
    policy, config = spec.get("dnsPolicy", "ClusterFirst"), spec.get("dnsConfig") or {}
    servers: list[str] = []
    searches: list[str] = []
    options: dict[str, str | None] = {}
    if policy == "ClusterFirstWithHostNet" or (policy == "ClusterFirst" and not spec.get("hostNetwork")):
        servers = [DNS_SERVICE_ADDRESS]
        searches = [f"{namespace_of(pod)}.svc.{CLUSTER_DOMAIN}", f"svc.{CLUSTER_DOMAIN}", CLUSTER_DOMAIN]
        options = {"ndots": "5"}
    # The node's resolver, which the other policies mean, does not exist here; on loopback a query fails at once.
    servers = list(dict.fromkeys([*servers, *config.get("nameservers", ())]))[:_MOST_SERVERS] or [LOOPBACK]
    searches = list(dict.fromkeys([*searches, *config.get("searches", ())]))
    options |= {option["name"]: option.get("value") for option in config.get("options", ())}
    lines = [f"search {' '.join(searches)}"] if searches else []
    lines += [f"nameserver {server}" for server in servers]
    if options:
        lines.append("options " + " ".join(f"{name}:{value}" if value else name for name, value in options.items()))
    return "".join(f"{line}\n" for line in lines)
