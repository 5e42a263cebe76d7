"""Which port of a described container is behind each port that its clients use, and the proxy that ends their TLS."""

from __future__ import annotations

from dataclasses import dataclass

from sim.cluster.resources import Object
from sim.errors import BadInput
from sim.manifests.discover.connections.addresses import Address
from sim.verify.supplied.described.model import DescribedServer
from sim.verify.supplied.teams_compose import store_of

_FIRST_PROXY_PORT = 14430
_HTTP_SCHEMES = frozenset({"http", "https", "ws", "wss"})
_HTTPS_PORTS = frozenset({443, 8443})
_ONLY_FOR_TLS = _HTTPS_PORTS | {636}


@dataclass(frozen=True, slots=True)
class Forward:
    """The Service's ``port`` leads to the container's ``own_port``. With a ``proxy_port``, through the proxy."""

    port: int
    own_port: int
    proxy_port: int = 0
    is_http: bool = False


def known_ports(server: DescribedServer) -> list[int]:
    """The ports of its container that the settings, Compose or its kind name, the likeliest first."""
    part = server.part
    if part is None:
        return []
    store = store_of(part)
    ports = (server.settings.container_port, store.port if store else 0, *part.runs.published.values(), *part.ports)
    return [port for port in dict.fromkeys(ports) if port]


def main_port(server: DescribedServer) -> int:
    """Where a port leads that the container is not known to have; 0 if that is not known."""
    ports = known_ports(server)
    if server.settings.container_port:
        return server.settings.container_port
    return next((port for port in ports if port not in _ONLY_FOR_TLS), ports[0] if ports else 0)


def forwards_of(server: DescribedServer) -> list[Forward]:
    """Raises BadInput if nothing says on which port the container listens."""
    forwards = {port: Forward(port, port) for port in known_ports(server)}
    with_tls = [entrance for entrance in server.entrances if server.expects_tls(entrance)]
    for entrance in server.entrances:
        if entrance not in with_tls:
            forwards[entrance.port] = Forward(entrance.port, _own_port(server, entrance, is_tls=False))
    for number, entrance in enumerate({entrance.port: entrance for entrance in with_tls}.values()):
        is_http = entrance.scheme in _HTTP_SCHEMES or (not entrance.scheme and entrance.port in _HTTPS_PORTS)
        own_port = _own_port(server, entrance, is_tls=True)
        forwards[entrance.port] = Forward(entrance.port, own_port, _FIRST_PROXY_PORT + number, is_http)
    return list(forwards.values())


def _own_port(server: DescribedServer, entrance: Address, *, is_tls: bool) -> int:
    is_its_own_tls = is_tls and entrance.port in _ONLY_FOR_TLS  # whose certificate nobody would trust
    if not is_its_own_tls and (entrance.port in known_ports(server) or entrance.host in server.compose_names):
        return entrance.port
    if port := main_port(server):
        return port
    if entrance.host and not is_its_own_tls:
        return entrance.port
    raise BadInput(
        f"{server.settings.place}: it is not known on which port {server.keys[0]} listens.",
        next_step="add container_port, such as 8080",
    )


def proxy_arguments(forwards: list[Forward], routes_file: str) -> list[str]:
    """Traefik's. It would end a connection that has been silent for a minute."""
    arguments = [f"--providers.file.filename={routes_file}", "--global.checknewversion=false"]
    for forward in forwards:
        entry_point = f"--entrypoints.port{forward.port}"
        arguments.append(f"{entry_point}.address=:{forward.proxy_port}")
        arguments.append(f"{entry_point}.transport.respondingtimeouts.readtimeout=0")
    return arguments


def proxy_routes(forwards: list[Forward], certificate_file: str, key_file: str) -> Object:
    """Traefik's. Over HTTP it adds X-Forwarded-Proto, from which a server such as Keycloak builds its own URLs."""
    certificate = {"certFile": certificate_file, "keyFile": key_file}
    routes: Object = {"tls": {"stores": {"default": {"defaultCertificate": certificate}}}}
    for forward in forwards:
        name, address = f"port{forward.port}", f"127.0.0.1:{forward.own_port}"
        table = routes.setdefault("http" if forward.is_http else "tcp", {"routers": {}, "services": {}})
        router = {
            "entryPoints": [name],
            "service": name,
            "rule": "PathPrefix(`/`)" if forward.is_http else "HostSNI(`*`)",
        }
        table["routers"][name] = router | {"tls": {"options": "default"}}
        if forward.is_http:  # its Compose peers may use the same port without TLS
            table["routers"][f"{name}-plain"] = router
        backend = {"url": f"http://{address}"} if forward.is_http else {"address": address}
        table["services"][name] = {"loadBalancer": {"servers": [backend]}}
    return routes
