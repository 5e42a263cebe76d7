"""The names by which a platform is recognised in manifests."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from sim.topology.model import Topology


@dataclass(frozen=True, slots=True)
class Outline:
    gateway: str
    services: Mapping[str, str]
    """The name of each service's Deployment, by its key in the topology."""
    namespaces: tuple[str, ...]
    """The main namespace of each environment."""

    @classmethod
    def of(cls, topology: Topology) -> Outline:
        services = {key: service.name for key, service in topology.services.items()}
        namespaces = tuple(environment.namespace for environment in topology.environments.values())
        return cls(topology.gateway.name, services, namespaces)


PACKAGED_OUTLINE = Outline(
    gateway="api-gateway",
    services={
        "auth": "auth-service",
        "products": "products-service",
        "baskets": "baskets-service",
        "orders": "orders-service",
        "deliveries": "deliveries-service",
        "addresses": "addresses-service",
        "websites": "websites-service",
        "payments": "payments-service",
        "sav": "sav-service",
        "contacts": "contacts-service",
        "newsletters": "newsletters-service",
        "questions": "questions-service",
        "messages-broker": "messages-broker-service",
    },
    namespaces=("e-commerce-dev", "e-commerce-staging", "e-commerce-prod"),
)
"""That of ``ecommerce.yaml``, as a test checks. Every ``sim verify`` needs it, and loading that file is slow."""
