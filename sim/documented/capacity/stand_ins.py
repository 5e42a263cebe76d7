"""Decides for which deployments a calibration predicts anything. A stand-in's costs say nothing about production."""

from __future__ import annotations

from collections.abc import Mapping
from enum import StrEnum

from sim.documented.capacity.calibration import Calibration
from sim.topology.model import Topology
from sim.topology.programs import programs
from sim.verdict import Fidelity


class Unpredicted(StrEnum):
    """Why nothing is predicted for a deployment."""

    STAND_IN = "stand-in"
    LOADED_BY_STAND_INS = "loaded by stand-ins"
    UNMEASURED = "not measured"


def is_users_image(deployment: str, fidelity: Mapping[str, str]) -> bool:
    """``fidelity`` is by component, and each image of the user's is a component of its own."""
    return f"service:{deployment}" in fidelity


def unpredicted(topology: Topology, calibration: Calibration) -> dict[str, Unpredicted]:
    """Deployment → why the calibration says nothing about it."""
    measured = calibration.cpu_s()
    found: dict[str, Unpredicted] = {}
    for program in programs(topology).values():
        if program.name not in measured:
            found[program.name] = Unpredicted.UNMEASURED
        elif not is_users_image(program.name, calibration.fidelity):
            found[program.name] = Unpredicted.STAND_IN
    stand_ins = {name for name, why in found.items() if why is Unpredicted.STAND_IN}
    for name, component, clients in _servers(topology, calibration):
        if name not in measured:
            found[name] = Unpredicted.UNMEASURED
        elif calibration.fidelity.get(component) == Fidelity.STAND_IN.value:
            found[name] = Unpredicted.STAND_IN
        elif clients & stand_ins:
            found[name] = Unpredicted.LOADED_BY_STAND_INS
    return found


def _servers(topology: Topology, calibration: Calibration) -> list[tuple[str, str, set[str]]]:
    """Each server's deployment, the component of its image, and the programs whose work its costs include."""
    services = topology.services.values()
    servers = []
    for key, database in topology.databases.items():
        servers.append(
            (database.deployment, "mysql", {service.name for service in services if service.database == key})
        )

    # A request of the contract passes the broker, and its events reach other services. Any other leaves those idle.
    uses_contract = calibration.uses_contract
    working = [service for service in services if uses_contract and service.keeps_contract]
    of_the_broker = {topology.gateway.name, *(service.name for service in working)} if uses_contract else set()
    servers.append((topology.broker.name, "rabbitmq", of_the_broker))
    servers.append((topology.object_store.name, "object-store", {one.name for one in working if one.bucket}))
    if topology.cache:
        servers.append((topology.cache.name, "redis", {one.name for one in working if one.cache_use}))
    return servers
