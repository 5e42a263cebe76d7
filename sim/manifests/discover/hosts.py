"""Finds the host names in a container's environment, and the Services that they resolve to."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping

from sim.manifests.discover.model import HostReference, Service, Workload
from sim.manifests.read.values import entries, mapping, texts
from sim.servers.kinds import STORES

_NAME = r"[a-z0-9](?:[a-z0-9.-]{0,251}[a-z0-9])?"
_URL = re.compile(rf"\b([a-z][a-z0-9+]{{1,15}})://(?:[^/@\s]*@)?({_NAME})(?::(\d{{1,5}}))?(?=[/?,;\s]|$)")
_ADDRESS = re.compile(rf"({_NAME})(?::(\d{{1,5}}))?")
_HOST_VARIABLE = re.compile(r"(?:^|_)(HOSTS?|HOSTNAME|ADDR|ADDRESS|ENDPOINT|SERVERS?|URL|URI)$", re.IGNORECASE)
# What a program listens on or admits is not what it connects to.
_OWN_ADDRESS = re.compile(r"ROOT_HOST|ALLOWED|TRUSTED|BIND|LISTEN|ORIGIN|PUBLIC|^HOST(NAME)?$|^APP_URL$", re.IGNORECASE)
# Named like hosts, and none: a broker's or a proxy's virtual host, and the choice of a program.
_OTHER_MEANING = re.compile(r"VIRTUAL_?HOSTS?$|(?:^|_)(?:OCTANE|[AW]SGI|RACK|PHP)_SERVER$", re.IGNORECASE)
_NO_HOST = re.compile(r"localhost|true|false|yes|no|on|off|null|none|[\d.]+")
_SCHEME_PORTS = {"http": 80, "https": 443} | {
    name: port for each in STORES.values() for name, port in each.schemes.items()
}
_MOST_ALIASES = 8

Services = Mapping[tuple[str, str], Service]
"""By namespace and name."""


def hosts_in(variable: str, text: str) -> list[tuple[str, int | None]]:
    """Host and port of each URL in ``text``; of plain addresses too, if the variable's name says that it holds some."""
    if _OWN_ADDRESS.search(variable):
        return []
    found = [
        (host, int(port) if port else _SCHEME_PORTS.get(scheme))
        for scheme, host, port in _URL.findall(text)
        if scheme not in {"file", "unix", "sqlite", "s3", "gs"}
    ]
    if not found and _HOST_VARIABLE.search(variable) and not _OTHER_MEANING.search(variable):
        addresses = (_ADDRESS.fullmatch(part.strip()) for part in text.split(","))
        found = [(each[1], int(each[2]) if each[2] else None) for each in addresses if each]
    return [(host, port) for host, port in found if not _NO_HOST.fullmatch(host)]


def host_references(workload: Workload, services: Services, namespaces: frozenset[str]) -> Iterator[HostReference]:
    aliases = host_aliases(workload)
    for container in workload.containers:
        for name, value in container.variables.items():
            beside = container.variables.get(_HOST_VARIABLE.sub("_PORT", name))
            usual = int(beside.text) if beside and beside.text and re.fullmatch(r"[0-9]{1,5}", beside.text) else None
            for host, port in hosts_in(name, value.text or ""):
                service = None if host in aliases else resolve(host, workload.namespace, services)
                inside = service is not None or (host not in aliases and _in_cluster(host, namespaces))
                if service is not None and service.external_name:
                    inside = _in_cluster(service.external_name, namespaces)
                    service = None
                yield HostReference(workload, container.name, name, host, port or usual, inside, service, value.source)


def host_aliases(workload: Workload) -> set[str]:
    """The names in its pods' ``/etc/hosts``, for which DNS is never asked."""
    aliases = map(mapping, entries(workload.spec.get("hostAliases")))
    return {name for each in aliases for name in texts(each.get("hostnames"))}


def resolve(host: str, namespace: str, services: Services) -> Service | None:
    """The Service that a pod of ``namespace`` reaches; an ExternalName only if it leads to no other Service."""
    service = _named(host, namespace, services)
    for _ in range(_MOST_ALIASES):
        target = _named(service.external_name, "", services) if service and service.external_name else None
        if target is None:
            break
        service = target
    return service


def _named(host: str, namespace: str, services: Services) -> Service | None:
    parts = host.removesuffix(".").removesuffix(".cluster.local").removesuffix(".svc").split(".")
    match parts:
        case [name]:
            return services.get((namespace, name))
        case [name, space] if (space, name) in services:
            return services[space, name]
        case [_pod, name] | [_pod, name, _]:
            service = services.get(([*parts, namespace][2], name))
            return service if service and service.headless else None
    return None


def _in_cluster(host: str, namespaces: frozenset[str]) -> bool:
    """For a name that leads to no Service. ``api.acme.shop`` is a public one, even beside a namespace ``shop``."""
    return "." not in host or host.endswith((".svc", ".cluster.local")) or host.partition(".")[2] in namespaces
