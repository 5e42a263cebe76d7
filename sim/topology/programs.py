"""What follows from the fields of the gateway or a service, with the defaults of its framework and the contract."""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import TypeVar

from sim.topology.model import Gateway, Service, Topology
from sim.topology.program import Readiness

REFERENCE = re.compile(r"\$\{([^{}]*)\}")
"""In a value of ``env``. Any other dollar sign is text."""
SECRET = "secret."  # noqa: S105 - how a reference to one begins
GATEWAY_KEY = "gateway"
_Program = TypeVar("_Program", bound=Gateway | Service)


def programs(topology: Topology) -> Mapping[str, Gateway | Service]:
    """The gateway and the services, by key."""
    return {GATEWAY_KEY: topology.gateway, **topology.services}


def own_programs(topology: Topology) -> Mapping[str, Gateway | Service]:
    """Those that run an image of the user's, by key."""
    return {key: program for key, program in programs(topology).items() if program.image or program.build}


def with_images(topology: Topology, images: Mapping[str, str]) -> Topology:
    """The topology in which these Deployments have these images, as ``--image`` gives them."""

    def with_image(program: _Program) -> _Program:
        return program.model_copy(update={"image": images[program.name]}) if program.name in images else program

    if not images:
        return topology
    services = {key: with_image(service) for key, service in topology.services.items()}
    return topology.model_copy(update={"gateway": with_image(topology.gateway), "services": services})


def contract_services(topology: Topology) -> Mapping[str, Service]:
    return {key: service for key, service in topology.services.items() if service.keeps_contract}


def http_port(topology: Topology, program: Gateway | Service) -> int | None:
    """None for a worker that listens on none."""
    if program.http_port is not None:
        return program.http_port
    if program.keeps_contract:
        return topology.gateway.http_port
    return program.preset.http_port if program.preset and program.reached_by == "http" else None


def ports(topology: Topology, program: Gateway | Service) -> Mapping[str, int]:
    """All its ports by name, the HTTP port first. Metrics may be served on one of the others."""
    http = http_port(topology, program)
    found = {**({"http": http} if http else {}), **program.ports}
    if program.serves_metrics and program.metrics_port not in found.values():
        found["metrics"] = program.metrics_port
    return found


def readiness(topology: Topology, program: Gateway | Service) -> Readiness | None:
    """None for the contract's. A worker without a port has no check: it is ready as soon as it runs."""
    given = program.readiness
    if given.http_path or given.tcp_port or given.command:
        return given
    if program.keeps_contract:
        return None
    if program.preset and program.reached_by == "http":
        return given.model_copy(update={"http_path": program.preset.readiness_path})
    return given.model_copy(update={"tcp_port": next(iter(ports(topology, program).values()), None)})


def migration(program: Gateway | Service) -> tuple[str, ...]:
    if program.migration is not None:
        return program.migration
    return program.preset.migration if program.preset and isinstance(program, Service) and program.database else ()


def called(topology: Topology, program: Gateway | Service) -> Mapping[str, Service]:
    """The services that it connects to directly. Between two that keep the contract, calls go through the broker."""
    if isinstance(program, Gateway):
        ways = {"http"} if program.keeps_contract else {"http", "amqp"}
        return {key: service for key, service in topology.services.items() if service.reached_by in ways}
    callees = {key: topology.services[key] for key in program.depends_on if key in topology.services}
    return {key: one for key, one in callees.items() if not (program.keeps_contract and one.keeps_contract)}


def url_variable(service: Service) -> str:
    """``PRODUCTS_SERVICE_URL``."""
    return f"{service.name.replace('-', '_').upper()}_URL"


def templates(topology: Topology, program: Gateway | Service) -> Mapping[str, str]:
    """The variables of its framework and of its ``env``, with their references."""
    preset = program.preset
    if preset is None:
        return program.env
    service = program if isinstance(program, Service) else None
    found = {
        preset.key_variable: f"${{{SECRET}{program.name}-app-key}}",
        **preset.variables,
        **(preset.with_database if service and service.database else {}),
        **(preset.with_cache if service and service.cache_use else preset.without_cache),
        **(preset.with_bucket if service and service.bucket else {}),
    }
    if http_port(topology, program) is None:
        found = {name: value for name, value in found.items() if "${HTTP_PORT}" not in value}
    return {**found, **program.env}


def host_names(topology: Topology) -> Mapping[str, tuple[str, ...]]:
    """Application → the further DNS names that the topology gives it."""
    parts = (*programs(topology).values(), topology.broker, topology.object_store, topology.cache)
    named = {part.name: part.host_names for part in parts if part is not None}
    named |= {database.deployment: database.host_names for database in topology.databases.values()}
    return {app: names for app, names in named.items() if names}
