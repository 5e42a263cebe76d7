"""Which hosts are outside the cluster, and which server stands for each."""

from __future__ import annotations

import ipaddress
import re
from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from itertools import count

from sim.cluster.cluster import SERVICE_SUBNET
from sim.errors import BadInput
from sim.manifests.discover.connections.hosts import by_name, host_aliases, is_in_cluster, namespaces_of, resolve
from sim.manifests.discover.connections.spelling import misspelling_of
from sim.manifests.discover.inventory import Inventory
from sim.manifests.read.encrypted import generated_password
from sim.manifests.read.placeholders import MADE_UP
from sim.servers.discovered.conventions import ClientConfiguration, Needs
from sim.servers.discovered.managed import Account
from sim.servers.discovered.store import Store
from sim.servers.stores import STORES
from sim.support.settings.supply_settings import ServerSettings
from sim.verify.supplied.connections import OutsideConnection
from sim.verify.supplied.guessing import MANAGED, MOST_COMMON_DATABASE, Clues, guess_kind, store_named
from sim.verify.supplied.names import words_of

_TOP_LEVEL_DOMAINS = frozenset({"com", "net", "org", "io", "cloud", "internal", "local", "lan", "corp", "home"})
"""Any other name of two labels may be a Service in a namespace that the manifests lack."""
_POD_OF_A_SERVICE = re.compile(r"([a-z0-9-]+)-\d+\.\1[a-z0-9-]*\.[a-z0-9-]+")
_RELEASES_PRIMARY = re.compile(r"(?:(?P<release>[a-z0-9-]+)-)?(?P<software>[a-z]+)-(?:primary|master)")
"""As the usual charts of servers call their Service."""
_LABEL = r"[a-z0-9](?:[a-z0-9-]{0,61}[a-z0-9])?"
_HOST_NAME = re.compile(rf"{_LABEL}(?:\.{_LABEL})*")
_ANOTHER_ENTRANCE = frozenset({"READ", "READER", "READONLY", "RO", "REPLICA", "SLAVE", "STANDBY", "DIRECT", "POOLER"})


@dataclass(slots=True)
class OutsideServer:
    """``connections`` lead to it, each by one of its ``hosts``. ``key`` is its name in ``supply.servers``."""

    store: Store
    key: str
    settings: ServerSettings | None
    hosts: list[str] = field(default_factory=list)
    connections: list[OutsideConnection] = field(default_factory=list)

    @property
    def needs(self) -> list[Needs]:
        """Those of each client, and of the one that the settings describe. Empty for a kind without conventions."""
        conventions, settings = self.store.conventions, self.settings or ServerSettings()
        if conventions is None:
            return []
        clients = [connection.client for connection in self.connections]
        if settings.user or settings.database or settings.port or not clients:
            account = Account(settings.user, settings.password, settings.database)
            listed = ClientConfiguration(host=self.hosts[0], port=settings.port, spare_password=generated_password())
            clients.insert(0, replace(listed, account=account))
        return [conventions.needs(replace(client, tls=settings.tls)) for client in clients]

    @property
    def accounts(self) -> list[Account]:
        """With the defaults that a client has for what it is not given."""
        if self.store.conventions:
            return list(dict.fromkeys(account for needs in self.needs for account in needs.accounts))
        accounts = [connection.address.account for connection in self.connections]
        if self.settings and (self.settings.user or self.settings.database or not accounts):
            accounts.append(Account(self.settings.user, self.settings.password, self.settings.database))
        usual = MANAGED[self.store.name].defaults
        return [
            Account(each.user or usual.user, each.password or usual.password, each.database or usual.database)
            for each in dict.fromkeys(accounts)
        ]

    @property
    def ports(self) -> dict[int, int]:
        """Each port at which it is reached, and the server's own behind it. One has no TLS, for sim's own client."""
        if self.store.conventions:
            dialled = {port: own for needs in self.needs for port, own in needs.ports.items()}
            return {**self.store.conventions.ports, **dialled}
        plain, tls = self.store.port, MANAGED[self.store.name].tls
        settings = self.settings or ServerSettings()
        named = (connection.address.port for connection in self.connections)
        ports = dict.fromkeys(sorted({plain, settings.port, *named} - {0}), plain)
        if tls is None:
            return ports
        ports.setdefault(tls.port, tls.port)
        if settings.tls:
            ports = dict.fromkeys(ports, tls.port)
        elif settings.tls is None:
            encrypted = (connection for connection in self.connections if connection.begins_with_tls)
            ports |= {connection.address.port or tls.default_port: tls.port for connection in encrypted}
        if plain not in ports.values():
            ports[next(port for port in count(plain) if port not in ports)] = plain
        return ports


class Outside:
    """Sorts the connections of a deployment by where they lead.

    ``misspelt`` nearly name a host that others do.
    """

    def __init__(
        self, inventory: Inventory, connections: Sequence[OutsideConnection], settings: Mapping[str, ServerSettings]
    ) -> None:
        self._settings = settings
        self._services, self._namespaces = by_name(inventory.services), namespaces_of(inventory.objects)
        self._kinds_in_cluster = {server.kind for server in inventory.servers}
        self._workload_names = [workload.name for workload in inventory.workloads]
        self.servers: list[OutsideServer] = []
        self.misspelt: list[OutsideConnection] = []
        leaving = [(host, connection) for connection in connections if (host := self._outside_host(connection))]
        uses = Counter(host for host, _ in leaving)
        for host, connection in sorted(leaving, key=lambda pair: (_is_another_entrance(pair[1]), -uses[pair[0]])):
            self._add(host, connection)
        self._add_those_of_settings_alone()
        self._add_further_hosts()

    def _outside_host(self, connection: OutsideConnection) -> str:
        """The name under which it leaves the cluster; empty if it does not."""
        host, workload = connection.address.host, connection.workload
        service = resolve(host, workload.namespace, self._services)
        if (service and not service.external_name) or host in host_aliases(workload):
            return ""
        name = service.external_name.lower().removesuffix(".") if service else host
        if is_unusable(name):
            return ""
        if self._settings_of(name, connection) or MADE_UP.search(name) or not self._may_be_a_service(name):
            return name
        return name if self._is_of_another_release(name, connection) else ""

    def _is_of_another_release(self, host: str, connection: OutsideConnection) -> bool:
        """Whether a Service that the manifests lack is installed apart, and neither forgotten nor misspelt."""
        if connection.kind_is_guess or connection.store.kind in self._kinds_in_cluster:
            return False
        labels = host.removesuffix(".cluster.local").removesuffix(".svc").split(".")
        name, namespace = labels[-2:] if len(labels) > 1 else (host, connection.workload.namespace)
        services = [service for _, service in self._services]
        if len(labels) > 3 or name in services or misspelling_of(name, services) or "svc" in labels:
            return False
        if namespace not in self._namespaces:
            return not misspelling_of(namespace, self._namespaces)
        chart = _RELEASES_PRIMARY.fullmatch(name)
        if chart is None or store_named([chart["software"].upper()]) is None:
            return False
        # With this release's name, it is a subchart that is switched off.
        return not any(f"{own}-".startswith(f"{chart['release']}-") for own in self._workload_names)

    def _may_be_a_service(self, host: str) -> bool:
        labels = host.split(".")
        if (
            is_in_cluster(host, self._services, self._namespaces)
            or "svc" in labels
            or _POD_OF_A_SERVICE.fullmatch(host)
        ):
            return True
        return len(labels) == 2 and labels[1] not in _TOP_LEVEL_DOMAINS

    def _settings_of(self, host: str, connection: OutsideConnection) -> ServerSettings | None:
        names = (host, connection.address.host, connection.variable)
        return next((self._settings[name] for name in names if name in self._settings), None)

    def _add(self, host: str, connection: OutsideConnection) -> None:
        settings = self._settings_of(host, connection)
        server = next((server for server in self.servers if _leads_to(server, host, connection)), None)
        known = [name for other in self.servers for name in other.hosts]
        is_spelt_well = host in known or settings or (server and _shares_a_further_host(server, connection))
        if not is_spelt_well and misspelling_of(host, known):
            self.misspelt.append(connection)
            return
        if server is None:
            key = (connection.variable or "HOST") if connection.source.from_secret else host
            server = OutsideServer(connection.store, key, settings)
            self.servers.append(server)
        if settings and settings.kind:
            server.store = STORES[settings.kind]
        server.settings = server.settings or settings
        server.connections.append(connection)
        if host not in server.hosts:
            server.hosts.append(host)

    def _add_those_of_settings_alone(self) -> None:
        """A host that an image or a file names in a way that sim does not read. Raises BadInput."""
        used = [server.settings for server in self.servers]
        for name, settings in self._settings.items():
            if name != name.lower() or "_" in name or any(settings is each for each in used):
                continue
            if any(name in server.hosts for server in self.servers) or is_unusable(name):
                continue
            guess = guess_kind(Clues(prefix=(), port=settings.port, host=name))
            if not settings.kind and guess is None:
                raise BadInput(
                    f"{settings.place}: no workload names {name}, so its kind is not known.",
                    next_step=f'correct the name, or add kind = "{MOST_COMMON_DATABASE}"',
                )
            store = STORES[settings.kind] if settings.kind or guess is None else guess.store
            self.servers.append(OutsideServer(store, name, settings, [name]))

    def _add_further_hosts(self) -> None:
        """Such as a bucket's own. One that a client names keeps its server."""
        for server in self.servers:
            for host in [host for needs in server.needs for host in needs.hosts]:
                if not is_unusable(host) and not any(host in other.hosts for other in self.servers):
                    server.hosts.append(host)


def _leads_to(server: OutsideServer, host: str, connection: OutsideConnection) -> bool:
    """By the same host, or by a peer's, a replica's or a pooler's: a second server would lack the data."""
    if server.store.kind != connection.store.kind:
        return False
    database = connection.address.account.database if connection.store.is_database else ""
    own = [other for other in server.connections if other.container is connection.container]
    if connection.variable and any(other.variable == connection.variable for other in own):
        return True
    is_same = any(_is_another_entrance(connection) or database == other.address.account.database != "" for other in own)
    return host in server.hosts or is_same or _shares_a_further_host(server, connection)


def _shares_a_further_host(server: OutsideServer, connection: OutsideConnection) -> bool:
    hosts = set(needs.hosts) if (needs := connection.needs) else set()
    return bool(hosts) and any(not hosts.isdisjoint(other.hosts) for other in server.needs)


def _is_another_entrance(connection: OutsideConnection) -> bool:
    return not _ANOTHER_ENTRANCE.isdisjoint(words_of(f"{connection.variable} {connection.address.host}"))


def is_address(host: str) -> bool:
    return bool(re.fullmatch(r"[\d.]+", host))


def is_unusable(host: str) -> bool:
    """Whether it is the pod's own, or a name or address that the API server would not let lead to a Service."""
    if not _HOST_NAME.fullmatch(host):
        return True
    if not is_address(host):
        return host in {"localhost", "true", "false", "none", "null"} or host.endswith(".localhost")
    try:
        address = ipaddress.IPv4Address(host)
    except ValueError:
        return True
    is_special = address.is_loopback or address.is_unspecified or address.is_link_local or address.is_multicast
    return is_special or address in ipaddress.ip_network(SERVICE_SUBNET)
