"""The rules of one public host, as ``sim up`` hands them to the agent: in an annotation of a NodePort Service."""

from __future__ import annotations

from dataclasses import dataclass

import msgspec

from sim.manifests.discover.connections.route_rules import RouteRule


@dataclass(frozen=True, slots=True)
class RouteTable:
    """``host`` may have a wildcard, and is empty for the rules that take any host."""

    host: str
    rules: tuple[RouteRule, ...]

    @property
    def usual_host(self) -> str:
        return self.host.replace("*", "www")

    def to_text(self) -> str:
        return msgspec.json.encode(self).decode()

    @classmethod
    def from_text(cls, text: str) -> RouteTable:
        """Raises msgspec.DecodeError."""
        return msgspec.json.decode(text, type=cls)
