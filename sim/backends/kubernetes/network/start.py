"""Starts the network of a cluster: DNS, Service addresses, NetworkPolicies and the local ports of load balancers."""

from __future__ import annotations

import asyncio
import threading

from sim.backends.kubernetes.agent_context import AgentContext, PodNetworking
from sim.backends.kubernetes.controller import Controller
from sim.backends.kubernetes.network import nft_program
from sim.backends.kubernetes.network.dns_server import DNS_SERVICE, DnsServer
from sim.backends.kubernetes.network.load_balancers import LoadBalancers
from sim.backends.kubernetes.network.nft_writer import ContainerWriter, can_enter_namespaces
from sim.backends.kubernetes.network.pod_network import WATCHED, PodNetwork
from sim.backends.kubernetes.node.events import Events
from sim.backends.kubernetes.resources import ENDPOINT_SLICES, SERVICES
from sim.clock import SystemClock
from sim.errors import Refused
from sim.support.waiting import poll, wait_until
from sim.topology.plan.cluster import DNS_POD

_DEADLINE_S = 60.0


def start_network(context: AgentContext) -> PodNetworking:
    """Returns once pods can be attached. Raises SimError where their rules cannot be loaded."""
    dns = DnsServer(context)
    stores = [context.cache.store(resource) for resource in WATCHED]
    # A new API server refuses Services until it has created kube-system and the range of their addresses.
    poll(dns.publish_service, SystemClock(), deadline_s=_DEADLINE_S, satisfied=lambda _: True, retry=Refused)
    wait_until(
        lambda: _not_watched(context),
        "The network has read the cluster's objects",
        SystemClock(),
        deadline_s=_DEADLINE_S,
        poll_s=0.02,
        next_step="sim cluster status",
    )
    dns.start()
    events = Events(context.api, "network-stand-in")
    events.start()
    container = ContainerWriter(context.engine, context.cluster)
    network = PodNetwork(context, nft_program.write_all if can_enter_namespaces() else container.write_all, events)
    network.add_dns_server(dns.container, dns.address)
    network.adopt_running_pods()
    network.reconcile()

    loop = asyncio.new_event_loop()
    threading.Thread(target=loop.run_forever, name="forwarders", daemon=True).start()
    of_services = [context.cache.store(SERVICES), context.cache.store(ENDPOINT_SLICES)]
    Controller("dns", dns.write_zone, of_services).start(context.stopping)
    Controller("load balancers", LoadBalancers(context, loop, events).reconcile, of_services).start(context.stopping)
    Controller("pod network", network.reconcile, stores).start(context.stopping)
    return network


def _not_watched(context: AgentContext) -> str | None:
    store = context.cache.store
    missing = [resource.plural for resource in WATCHED if not store(resource).synced.is_set()]
    missing += [
        f"the {resource.kind} {DNS_SERVICE}"
        for resource in (SERVICES, ENDPOINT_SLICES)
        if store(resource).get(DNS_POD.namespace, DNS_SERVICE) is None
    ]
    return f"missing: {', '.join(missing)}" if missing else None
