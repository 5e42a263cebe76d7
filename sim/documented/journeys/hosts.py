"""Finds the gateway or the service of a topology that a journey's URL or command names. No name is looked up. Pure."""

from __future__ import annotations

from dataclasses import dataclass
from urllib.parse import urlsplit

from sim.errors import BadInput
from sim.support.settings.toml_lines import suggested
from sim.topology import programs
from sim.topology.model import Topology
from sim.topology.names import main_namespace
from sim.topology.programs import GATEWAY_KEY


@dataclass(frozen=True, slots=True)
class Destination:
    """``entrance`` gets the request at its ``port``, and ``service`` serves it. Both are keys of the topology."""

    entrance: str
    port: str
    service: str


class UnknownNameError(BadInput):
    """``written`` is the text in the settings that names nothing."""

    def __init__(self, what: str, written: str, next_step: str) -> None:
        super().__init__(what, next_step=next_step)
        self.written = written


class Hosts:
    """The names of a topology's gateway and services."""

    def __init__(self, topology: Topology) -> None:
        self._topology = topology
        self._programs = programs.programs(topology)
        self._short_names: dict[str, str] = {}
        for key, program in self._programs.items():
            self._short_names |= dict.fromkeys((program.name, key, *program.host_names), key)
        for environment in topology.environments.values():
            self._short_names[environment.ingress_host] = GATEWAY_KEY
        self._keys = dict(self._short_names)
        for environment_name in topology.environments:
            namespace = main_namespace(topology, environment_name)
            for suffix in (namespace, f"{namespace}.svc", f"{namespace}.svc.{topology.cluster_domain}"):
                self._keys |= {f"{program.name}.{suffix}": key for key, program in self._programs.items()}

    def program_named(self, name: str) -> str:
        """Returns its key. The name may follow a namespace and a slash. Raises UnknownNameError."""
        namespace, _, short_name = name.rpartition("/")
        key = self._keys.get(f"{short_name}.{namespace}" if namespace else name)
        if key is None:
            what = f"{name} is neither the gateway nor a service of the topology"
            raise UnknownNameError(what, name, suggested(short_name, self._short_names))
        return key

    def destination_of(self, url: str) -> Destination:
        """A service that keeps the contract is reached through the gateway. Raises UnknownNameError."""
        parts = urlsplit(url)
        key = self.program_named(parts.hostname or "")
        if key == GATEWAY_KEY or self._programs[key].keeps_contract:
            return Destination(GATEWAY_KEY, "http", self._behind_gateway(parts.path))
        program = self._programs[key]
        ports = programs.ports(self._topology, program)
        names = [name for name, number in ports.items() if number == parts.port or (name == "http" and not parts.port)]
        if not names:
            offered = " or ".join(f"{program.name}:{number}" for number in ports.values())
            what = f"{program.name} has no {f'port {parts.port}' if parts.port else 'HTTP port'}"
            raise UnknownNameError(what, parts.netloc, offered or "the host of a service that gives it work")
        return Destination(key, names[0], key)

    def _behind_gateway(self, path: str) -> str:
        """The stand-in serves ``/api/<key>``. The routes of the user's own are unknown, so it may serve any."""
        prefix, key, *_ = [*path.strip("/").split("/"), ""]
        if prefix == "api" and key in self._topology.services:
            return key
        if not self._topology.gateway.keeps_contract:
            return GATEWAY_KEY
        routes = [f"/api/{known}" for known in self._topology.services]
        route = f"/{prefix}/{key}".rstrip("/")
        raise UnknownNameError(f"the gateway has no route {route or '/'}", route.lstrip("/"), suggested(route, routes))
