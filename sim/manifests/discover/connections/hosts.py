"""Finds the host names in a container's environment, and the Services that they resolve to."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import replace

from sim.manifests.discover.connections.addresses import Address, addresses_in, plain_addresses
from sim.manifests.discover.connections.spelling import misspelling_of
from sim.manifests.discover.model import HostReference, Service, Workload
from sim.manifests.read.values import entries, mapping, texts
from sim.servers.stores import STORES
from sim.support.object_id import ObjectId

_NETWORK_SCHEME = re.compile(
    r"|(?:http|ws|grpc|amqp|redis|mqtt|smtp|imap|ldap|s?ftp|stomp)s?|h2c?|tcp|udp|tls|ssl|plaintext|sasl_\w+|ecto|valkey"
    r"|postg\w+|pgsql|psql|\w*mysql\w*|mariadb|trilogy|mssql|sqlserver|sqlsrv|cockroachdb|mongodb|clickhouse|cassandra"
    r"|bolt|neo4j|nats|kafka|pulsar|rabbitmq|\w*memcached?|elasticsearch|(?:redis\+)?sentinel|redis\+cluster"
)
"""After any other, such as ``s3`` or ``github``, only a port or the cluster's domain makes the next word a host."""
_HOST_VARIABLE = re.compile(r"(?:^|_)(HOSTS?|HOSTNAME|ADDRS?|ADDRESS(?:ES)?|ENDPOINT|SERVERS?|URL|URI)$", re.IGNORECASE)
# Only with a port: MESSAGE_BROKER=kafka chooses a driver.
_BROKERS_VARIABLE = re.compile(r"(?:BROKERS?|BROKER_?LIST|BOOTSTRAP(?:_?SERVERS?)?)$", re.IGNORECASE)
# What a program listens on or admits is not what it connects to.
_OWN_ADDRESS = re.compile(r"ROOT_HOST|ALLOWED|TRUSTED|BIND|LISTEN|ORIGIN|PUBLIC|^HOST(NAME)?$|^APP_URL$", re.IGNORECASE)
# Named like hosts, and none: a broker's or a proxy's virtual host, and the choice of a program.
_OTHER_MEANING = re.compile(r"VIRTUAL_?HOSTS?$|(?:^|_)(?:OCTANE|[AW]SGI|RACK|PHP)_SERVER$", re.IGNORECASE)
_NO_HOST = re.compile(r"localhost|true|false|yes|no|on|off|null|none|[\d.]+")
_SCHEME_PORTS = {"http": 80, "https": 443} | {
    name: port for store in STORES.values() for name, port in store.schemes.items()
}
_MOST_ALIASES = 8

Services = Mapping[tuple[str, str], Service]
"""By namespace and name. A supplied one is also there by each of its outside names, without a namespace."""


def by_name(services: Iterable[Service]) -> Services:
    named = {}
    for service in services:
        named[service.id.created_in, service.id.name] = service
        for name in service.outside_names:
            named["", name] = service
    return named


def hosts_in(variable: str, text: str) -> list[tuple[str, int | None]]:
    """Lists the host and port of each connection string; of plain addresses too, if the variable is named for some."""
    if _OWN_ADDRESS.search(variable):
        return []
    addresses = addresses_in(text)
    if not addresses and _HOST_VARIABLE.search(variable) and not _OTHER_MEANING.search(variable):
        addresses = plain_addresses(text)
    elif not addresses and _BROKERS_VARIABLE.search(variable):
        addresses = [address for address in plain_addresses(text) if address.port]
    # A name in capitals is a placeholder.
    named = (address for address in addresses if _names_a_host(address) and address.host in text)
    return [(address.host, address.port or _SCHEME_PORTS.get(address.scheme)) for address in named]


def _names_a_host(address: Address) -> bool:
    if not address.host or "_" in address.host or address.has_unknown_port or _NO_HOST.fullmatch(address.host):
        return False
    return bool(address.port or ".svc" in address.host or _NETWORK_SCHEME.fullmatch(address.scheme))


def host_references(workload: Workload, services: Services, namespaces: frozenset[str]) -> Iterator[HostReference]:
    aliases = host_aliases(workload)
    for container in workload.containers:
        for name, value in container.variables.items():
            beside = container.variables.get(_HOST_VARIABLE.sub("_PORT", name))
            usual = int(beside.text) if beside and beside.text and re.fullmatch(r"[0-9]{1,5}", beside.text) else None
            for host, port in hosts_in(name, value.text or ""):
                if host in aliases:
                    service = services.get(("", host))
                    inside = False
                else:
                    service, inside = _destination(host, workload.namespace, services, namespaces)
                yield HostReference(
                    workload=workload,
                    container=container.name,
                    variable=name,
                    host=host,
                    port=port or usual,
                    in_cluster=inside,
                    service=service,
                    source=value.source,
                )


def _destination(
    host: str, namespace: str, services: Services, namespaces: frozenset[str]
) -> tuple[Service | None, bool]:
    """The Service that the host leads to, and whether it is meant to be in the cluster."""
    service = resolve(host, namespace, services)
    if service is None:
        return None, is_in_cluster(host, services, namespaces)
    if service.external_name:
        return None, is_in_cluster(service.external_name, services, namespaces)
    return service, not service.outside_names


def host_aliases(workload: Workload) -> set[str]:
    """The names in its pods' ``/etc/hosts``, for which DNS is never asked."""
    aliases = map(mapping, entries(workload.spec.get("hostAliases")))
    return {name for alias in aliases for name in texts(alias.get("hostnames"))}


def resolve(host: str, namespace: str, services: Services) -> Service | None:
    """The Service that a pod of ``namespace`` reaches; an ExternalName only if it leads to no other Service."""
    service = _service_named(host, namespace, services)
    for _ in range(_MOST_ALIASES):
        target = _service_named(service.external_name, "", services) if service and service.external_name else None
        if target is None:
            break
        service = target
    return service


def _service_named(host: str, namespace: str, services: Services) -> Service | None:
    if supplied := services.get(("", host)):
        return supplied
    parts = host.removesuffix(".").removesuffix(".cluster.local").removesuffix(".svc").split(".")
    match parts:
        case [name]:
            return services.get((namespace, name))
        case [name, space] if (space, name) in services:
            return services[space, name]
        case [pod, name] | [pod, name, _]:
            service = services.get(([*parts, namespace][2], name))
            return _as_seen_through(pod, service) if service else None
    return None


def _as_seen_through(pod: str, service: Service) -> Service | None:
    """The Service of ``POD.SERVICE``, as a headless one: that name leads to the pod's own address and ports.

    Kubernetes promises it only below a headless Service, but CoreDNS answers for any that governs a StatefulSet.
    """
    if service.headless:
        return service
    name, _, ordinal = pod.rpartition("-")
    return replace(service, headless=True) if ordinal.isdecimal() and name in service.governs else None


def is_in_cluster(host: str, services: Services, namespaces: frozenset[str]) -> bool:
    """Whether a host is meant to be in the cluster, for a name that leads to no Service.

    ``api.acme.shop`` is a public one, even beside a namespace ``shop``. A Service's name with a misspelt namespace or
    domain only looks like a public one.
    """
    name, _, domain = host.partition(".")
    if not domain or host.endswith((".svc", ".cluster.local")) or domain in namespaces:
        return True
    own = [namespace for namespace in namespaces if (namespace, name) in services]
    domains = (namespace + suffix for namespace in own for suffix in ("", ".svc", ".svc.cluster.local"))
    return bool(misspelling_of(domain, domains))


def namespaces_of(objects: Iterable[ObjectId]) -> frozenset[str]:
    return frozenset(known.name if known.kind == "Namespace" else known.created_in for known in objects)
