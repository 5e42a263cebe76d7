"""Lets the addresses in a team's values for local work lead to the right place: Compose's names, and ``localhost``."""

from __future__ import annotations

import re
from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass, field, replace
from urllib.parse import quote

from sim.manifests.compose.part import PlatformPart
from sim.manifests.discover.connections.addresses import URL, Address, port_of, with_new_address
from sim.manifests.discover.connections.dependencies import host_names_in
from sim.manifests.discover.connections.hosts import by_name, resolve
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Workload
from sim.manifests.discover.supplied import MADE_UP_DOMAIN
from sim.servers.discovered.container import Container, Value, text_of
from sim.support.settings.supply_settings import ServerSettings
from sim.verify.supplied.addressing import Addressing, address_of
from sim.verify.supplied.connections import ConnectionFinder, OutsideConnection
from sim.verify.supplied.described.named_addresses import addresses_of_variable, port_beside
from sim.verify.supplied.drafts import Drafts
from sim.verify.supplied.names import ConnectionPart
from sim.verify.supplied.teams_compose import TeamsCompose, counterpart_of, store_of

_LOOPBACK = frozenset({"localhost", "127.0.0.1", "host.docker.internal"})


@dataclass(slots=True)
class LocalHosts:
    """A server of the manifests comes first, then the Compose service itself, then one that sim supplies."""

    addressing: Addressing
    compose: TeamsCompose
    described: Collection[str]
    """The hosts and variables that have an entry in the settings, and stay as they are."""
    to_run: dict[str, ServerSettings] = field(default_factory=dict)
    """Further entries of ``supply.servers``, for the Compose services that nothing in the manifests stands for."""

    @property
    def _drafts(self) -> Drafts:
        return self.addressing.drafts

    def lead(self) -> None:
        """Changes the drafts. Raises BadInput for a broken Compose file."""
        if not any(draft.local for draft in self._drafts):
            return
        inventory = self.addressing.with_drafts()
        for connection in list(ConnectionFinder(inventory, self._kinds_by_host(inventory)).connections()):
            if self._is_to_be_led(connection.source, connection.address, connection.workload):
                self._lead_to_a_server(connection, inventory)
        inventory = self.addressing.with_drafts()
        for workload, container, variable, address in self._local_addresses(inventory):
            if part := self._service_at(address, workload):
                self._lead_to_its_service(part, workload, container, variable, address, inventory)
        self._run_those_in_files(inventory)

    def _is_local(self, value: Value) -> bool:
        draft = self._drafts.of(value)
        return draft is not None and value.key in draft.local

    def _is_to_be_led(self, value: Value, address: Address, workload: Workload) -> bool:
        draft = self._drafts.of(value)
        if draft is None or value.key not in draft.local or address.host in self.described:
            return False
        # The env file for all may have been written for the cluster, with accounts that its servers have.
        if not self._drafts.has_source(draft) and _resolves(address, workload, self.addressing.written):
            return False
        if address.host in _LOOPBACK:  # a sidecar may listen there
            return sum(not container.init for container in workload.containers) == 1
        return "." not in address.host

    def _local_addresses(self, inventory: Inventory) -> Iterator[tuple[Workload, Container, str, Address]]:
        for workload in inventory.workloads:
            for container in workload.containers:
                for variable, value in container.variables.items():
                    for address in addresses_of_variable(container, variable) if self._is_local(value) else ():
                        if self._is_to_be_led(value, address, workload):
                            yield workload, container, variable, address

    def _service_at(self, address: Address, workload: Workload) -> PlatformPart | None:
        if address.host not in _LOOPBACK:
            return self.compose.with_host(address.host)
        part = self.compose.publishing(address.port)
        # An application's address on localhost is the one that it listens on, or shows to people.
        if part and (part.build or counterpart_of(part, self.addressing.written, workload.namespace) == workload):
            return None
        return part

    def _kinds_by_host(self, inventory: Inventory) -> Mapping[str, ServerSettings]:
        """Compose knows which kind of server ``db`` is."""
        kinds = {}
        for workload, _, _, address in self._local_addresses(inventory):
            part = None if address.host in _LOOPBACK else self._service_at(address, workload)
            if part and (store := store_of(part)) and store.managed:
                kinds[address.host] = ServerSettings(kind=store.name)
        return kinds

    def _lead_to_a_server(self, connection: OutsideConnection, inventory: Inventory) -> None:
        host = connection.address.host
        without_host = replace(connection, address=Address(""))
        find = self.addressing.server_in_cluster
        if server := find(connection, inventory) or find(without_host, inventory):
            self._give_account(connection, address_of(server))
        elif not self._service_at(connection.address, connection.workload) and not _resolves(
            connection.address, connection.workload, inventory
        ):
            supplied = f"{connection.store.name}.{MADE_UP_DOMAIN}"
            self._move(connection.source, host, supplied, connection.address.port or connection.store.port)

    def _give_account(self, connection: OutsideConnection, server: Address) -> None:
        """The server of the manifests has other accounts than the one in Compose."""
        account = server.account
        texts = {
            ConnectionPart.PORT: str(server.port),
            ConnectionPart.USER: account.user,
            ConnectionPart.PASSWORD: account.password,
            ConnectionPart.DATABASE: account.database if connection.store.is_database else "",
        }
        for role, value in connection.parts.items():
            if texts.get(role):
                self._write(value, texts[role])
        text = _moved(text_of(connection.source), connection.address.host, server.host, server.port)
        if not connection.store.conventions:  # the keys of S3 and Kafka are in no URL
            text = _with_account(text, server, texts[ConnectionPart.DATABASE])
        self._write(connection.source, text)

    def _lead_to_its_service(  # noqa: PLR0917 - where the address is written, and where it is to lead
        self,
        part: PlatformPart,
        workload: Workload,
        container: Container,
        variable: str,
        address: Address,
        inventory: Inventory,
    ) -> None:
        port = part.runs.published[address.port] if address.host in _LOOPBACK else address.port
        counterpart = counterpart_of(part, inventory, workload.namespace)
        if counterpart and (served := _service_port_for(counterpart, port, inventory)):
            host, port = served
        elif part.build or counterpart:  # an application of the team's that these manifests do not serve
            return
        else:
            host = part.label
            self.to_run[host] = ServerSettings(place=part.source, compose=part.name)
        self._move(container.variables[variable], address.host, host, port)
        if port and (beside := port_beside(container, variable)) and port_of(text_of(beside)) == address.port:
            self._write(beside, str(port))

    def _run_those_in_files(self, inventory: Inventory) -> None:
        """A file stays as it is, so only a service that keeps its name can be reached."""
        for workload in inventory.workloads:
            files = (file for container in workload.containers for file in container.files.values())
            for host in {host for file in filter(self._is_local, files) for host in host_names_in(text_of(file))}:
                part = None if "." in host or host in self.described else self.compose.with_host(host)
                if part and not part.build and not _resolves(Address(host), workload, inventory):
                    self.to_run[host] = ServerSettings(place=part.source, compose=part.name)

    def _move(self, value: Value, old_host: str, host: str, port: int) -> None:
        draft = self._drafts.by_source(value)
        if draft and value.key in draft.local:  # it may name several hosts, and have changed since it was read
            draft.settle(value.key, _moved(draft.values[value.key], old_host, host, port))

    def _write(self, value: Value, text: str) -> None:
        if self._is_local(value) and (draft := self._drafts.of(value)):
            draft.settle(value.key, text)


def _resolves(address: Address, workload: Workload, inventory: Inventory) -> bool:
    return resolve(address.host, workload.namespace, by_name(inventory.services)) is not None


def _service_port_for(workload: Workload, own_port: int, inventory: Inventory) -> tuple[str, int] | None:
    """The host and port at which the cluster reaches that port of the workload, or else its first."""
    ports = [(service, port) for service in inventory.services if service.leads_to(workload) for port in service.ports]
    best = max(ports, key=lambda pair: (pair[1].target_in(workload) == own_port, not pair[0].headless), default=None)
    return (best[0].host, best[1].number) if best else None


def _moved(text: str, old_host: str, host: str, port: int) -> str:
    """The text with another address. A bare host stays without a port."""
    if text.strip().lower() == old_host:
        return host
    return with_new_address(text, old_host, lambda _written: f"{host}:{port}" if port else host)


def _with_account(text: str, server: Address, database: str) -> str:
    """Keeps the scheme and the options of a URL, which say how the client connects."""
    account = server.account
    login = f"{quote(account.user, safe='')}:{quote(account.password, safe='')}@" if account.password else ""

    def rewritten(url: re.Match[str]) -> str:
        path = f"/{quote(database, safe='')}" if database else url["path"] or ""
        takes_a_login = not url["scheme"].startswith("jdbc")
        query = url["query"] or "".join(server.options.values())
        return f"{url['scheme']}://{login if takes_a_login else ''}{url['hosts']}{path}{query}"

    return URL.sub(rewritten, text, count=1)
