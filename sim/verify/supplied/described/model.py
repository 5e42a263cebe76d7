"""A server that the settings describe."""

from __future__ import annotations

from dataclasses import dataclass, field

from sim.manifests.compose.part import PlatformPart
from sim.manifests.discover.connections.addresses import Address
from sim.manifests.discover.supplied import SUPPLIED_NAMESPACE
from sim.support.object_id import ObjectId
from sim.support.settings.supply_settings import ServerSettings
from sim.verify.supplied.described.named_addresses import begins_with_tls

_USUAL_ADDRESSES = (Address("", 80, "http"), Address("", 443, "https"))


@dataclass(slots=True)
class DescribedServer:
    """``part`` is the container that runs; without one, it gives canned answers.

    ``keys``: its entries in ``supply.servers``. A server that only another one needs has none.
    """

    settings: ServerSettings
    part: PlatformPart | None
    keys: list[str] = field(default_factory=list)
    hosts: list[str] = field(default_factory=list)
    """The names under which the user's pods reach it."""
    addresses: list[Address] = field(default_factory=list)
    """Those that its clients are configured with."""
    clients: set[ObjectId] = field(default_factory=set)
    name: str = ""
    address: str = ""
    """Its Service's."""

    @property
    def id(self) -> ObjectId:
        return ObjectId(SUPPLIED_NAMESPACE, "StatefulSet", self.name, "apps")

    @property
    def compose_names(self) -> list[str]:
        """Those by which the other Compose services know it."""
        return (
            [name.lower() for name in (self.part.name, *self.part.hosts)] if self.part and self.settings.compose else []
        )

    @property
    def entrances(self) -> list[Address]:
        """The ports and schemes at which it is reached. A host that only an image knows is taken for a web service."""
        named = [address for address in self.addresses if address.port]
        if self.settings.port:
            named.append(Address("", self.settings.port))
        is_public = any("." in host for host in self.hosts)
        if self.part is None or (is_public and not any(address.host not in self.compose_names for address in named)):
            named += _USUAL_ADDRESSES
        return named

    def may_serve(self, workload: ObjectId) -> bool:
        """If no workload names it, an image does."""
        return bool(self.hosts) and (workload in self.clients or not self.clients)

    def expects_tls(self, entrance: Address) -> bool:
        if entrance.host in self.compose_names and "." not in entrance.host:  # as it is in Compose
            return False
        if self.settings.tls is None or entrance in _USUAL_ADDRESSES:
            return begins_with_tls(entrance) and self.settings.tls is not False
        return self.settings.tls

    @property
    def has_tls(self) -> bool:
        return self.part is None or any(map(self.expects_tls, self.entrances))
