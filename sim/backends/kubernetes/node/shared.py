"""What the workers of all pods share."""

from __future__ import annotations

from dataclasses import dataclass

from sim.backends.kubernetes.agent_context import AgentContext, PodNetworking
from sim.backends.kubernetes.node.engine import Engine
from sim.backends.kubernetes.node.environment import SECRET, Lookup
from sim.backends.kubernetes.node.events import Events
from sim.backends.kubernetes.node.images import Images
from sim.backends.kubernetes.node.reservations import Addresses, Attachments
from sim.backends.kubernetes.resources import CONFIG_MAPS, SECRETS, Object, namespace_of


@dataclass(frozen=True, slots=True)
class Shared:
    context: AgentContext
    networking: PodNetworking
    engine: Engine
    events: Events
    images: Images
    addresses: Addresses
    attachments: Attachments

    def lookup(self, pod: Object) -> Lookup:
        store = self.context.cache.store
        return lambda kind, name: store(SECRETS if kind == SECRET else CONFIG_MAPS).get(namespace_of(pod), name)
