"""Lets the made-up addresses and accounts in the drafts lead to a server: one of the manifests, or else sim's."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from urllib.parse import quote

from sim.manifests.discover.connections.addresses import Address
from sim.manifests.discover.connections.hosts import by_name, resolve
from sim.manifests.discover.inventory import Inventory, discover
from sim.manifests.discover.model import Server
from sim.manifests.discover.supplied import MADE_UP_DOMAIN
from sim.manifests.read.encrypted import generated_password
from sim.servers.discovered.container import Container, parse_image, text_of
from sim.servers.discovered.managed import Account
from sim.support.settings.supply_settings import ServerSettings
from sim.verify.supplied.by_convention import addressed, usual_values
from sim.verify.supplied.connections import ConnectionFinder, OutsideConnection, mentioned_store
from sim.verify.supplied.drafts import Drafts, SecretDraft
from sim.verify.supplied.guessing import MANAGED
from sim.verify.supplied.made_up import made_up_value
from sim.verify.supplied.names import DOTNET_CONNECTION, ConnectionPart, words_of

_JDBC = frozenset({"JDBC", "SPRING", "QUARKUS", "FLYWAY", "LIQUIBASE", "KC"})
"""The words of a variable whose URL a Java program reads."""
_MAX_DATABASE_NAME_LENGTH = 60
_QUERY = "query"
"""Among the options of an address that sim makes up: how its URL ends."""


@dataclass(frozen=True, slots=True)
class Addressing:
    written: Inventory
    drafts: Drafts
    settings: Mapping[str, ServerSettings]

    def fill_in(self) -> None:
        self._add_usual_variables()
        inventory = self.with_drafts()
        for server in inventory.servers:  # their accounts are what the clients get
            for value in (*server.container.variables.values(), *server.container.files.values()):
                if draft := self.drafts.of(value):
                    draft.open.discard(value.key)
        for connection in list(ConnectionFinder(inventory, self.settings, self.drafts.is_open).connections()):
            self._write(connection, self._address_for(connection, inventory))

    def with_drafts(self) -> Inventory:
        return discover(self.written.objects | self.drafts.as_objects())

    def _add_usual_variables(self) -> None:
        """The manifests name no key of a Secret that a container takes whole. These are the ones that it needs most."""
        inventory = self.with_drafts()
        connections = list(ConnectionFinder(inventory, self.settings, self.drafts.is_open).connections())
        stores = {(server.workload.id, server.container.name): server.store for server in inventory.servers}
        for workload in inventory.workloads:
            for container in workload.containers:
                for draft in self.drafts.read_whole(workload, container):
                    if store := stores.get((workload.id, container.name)):
                        names = [] if container.variable(*store.marks) else list(store.marks[:1])
                    else:
                        names = self._usual_addresses(container, draft, connections)
                    for name in set(names) - container.variables.keys():
                        draft.make_up(name, made_up_value(name))
        for connection in connections:
            self._settle_usual_values(connection)

    def _settle_usual_values(self, connection: OutsideConnection) -> None:
        """Before the addresses: a protocol decides on the port."""
        conventions = connection.store.conventions
        for value, text in usual_values(connection.container, conventions) if conventions else ():
            if (draft := self.drafts.of(value)) and self.drafts.is_open(value):
                draft.settle(value.key, text)

    def _usual_addresses(
        self, container: Container, draft: SecretDraft, connections: Sequence[OutsideConnection]
    ) -> list[str]:
        """The variables that the settings name, or else that for a kind of server which is mentioned but not named."""
        if configured := [name for name in self.settings if name.isupper()]:
            return configured
        guess = mentioned_store(container, draft.id.name) if draft.is_incomplete else None
        own = (connection.store for connection in connections if connection.container is container)
        usual = {MANAGED[guess.store.name].url_variable} if guess else set()
        return list(usual - {MANAGED[store.name].url_variable for store in own})

    def _address_for(self, connection: OutsideConnection, inventory: Inventory) -> Address:
        """What its open values are taken from."""
        host, managed = connection.address.host, MANAGED[connection.store.name]
        if server := self.server_in_cluster(connection, inventory):
            return address_of(server)
        port = needs.chosen_port if (needs := connection.needs) else connection.store.port
        if host:
            account = connection.address.account
            database = managed.defaults.database or account.database
            return Address(host, port, account=replace(account, database=database))
        # One server of a kind for all: a queue must be shared. Each image has a database of its own.
        image = re.sub(r"\W", "_", parse_image(connection.workload.containers[0].image).name)
        account = Account("app", generated_password(), managed.defaults.database or image[:_MAX_DATABASE_NAME_LENGTH])
        return Address(f"{connection.store.name}.{MADE_UP_DOMAIN}", port, account=account)

    def server_in_cluster(self, connection: OutsideConnection, inventory: Inventory) -> Server | None:
        """The one that its host names. For an open host: the most likely one of that kind in its namespace."""
        workload = connection.workload
        servers = [server for server in inventory.servers if server.kind == connection.store.kind and server.services]
        if host := connection.address.host:
            service = resolve(host, workload.namespace, by_name(inventory.services))
            return next((server for server in servers if service in server.services), None)
        if connection.variable in self.settings:
            return None
        candidates = [server for server in servers if server.workload.namespace == workload.namespace]
        words = set(words_of(f"{workload.name} {connection.variable}"))
        return max(candidates, key=lambda server: _likeness(server, words), default=None)

    def _write(self, connection: OutsideConnection, address: Address) -> None:
        account = address.account
        is_one_value = ConnectionPart.PORT not in connection.parts and re.search(
            "ADDR(ESS)?(E?S)?$", connection.variable.upper()
        )
        texts = {
            ConnectionPart.URL: _url(connection, address),
            ConnectionPart.HOST: f"{address.host}:{address.port}" if is_one_value else address.host,
            ConnectionPart.PORT: str(address.port),
            ConnectionPart.USER: account.user,
            ConnectionPart.PASSWORD: account.password,
            ConnectionPart.DATABASE: account.database,
        }
        if conventions := connection.store.conventions:
            texts[ConnectionPart.HOST] = conventions.address_text(
                addressed(connection.client, connection.variable, address)
            )
        is_in_manifests = bool(connection.address.host) and address.host != connection.address.host
        for role, value in connection.parts.items():
            draft = self.drafts.of(value)
            # With a host in the manifests, the generated values of their own Secrets agree already.
            if draft and self.drafts.is_open(value) and texts.get(role) and (draft.is_absent or not is_in_manifests):
                draft.settle(value.key, texts[role])


def _likeness(server: Server, words: set[str]) -> tuple[bool, int]:
    own = set(words_of(server.workload.name))
    return own.isdisjoint({"REPLICA", "REPLICAS", "READ", "SECONDARY", "SLAVE"}), len(own & words)


def address_of(server: Server) -> Address:
    service, credentials = server.services[0], server.credentials
    defaults = MANAGED[server.software].defaults
    port = next(port.number for port in service.ports if port.target_in(server.workload) == server.port)
    user, password = credentials.user, credentials.password
    if not text_of(user) and credentials.root_user:
        user, password = credentials.root_user, credentials.root_password
    database = text_of(credentials.database) or defaults.database
    account = Account(text_of(user) or defaults.user, text_of(password), database)
    query = MANAGED[server.software].root_query if text_of(password) and user == credentials.root_user else ""
    return Address(service.host, port, account=account, options={_QUERY: query})


def _url(connection: OutsideConnection, address: Address) -> str:
    account, managed = address.account, MANAGED[connection.store.name]
    if DOTNET_CONNECTION.search(connection.variable) and (text := _for_dotnet(connection, address)):
        return text
    place = f"{address.host}:{address.port}/{quote(account.database, safe='')}"
    if managed.loads_sql and not _JDBC.isdisjoint(words_of(connection.variable)):
        login = (
            ""
            if ConnectionPart.USER in connection.parts
            else f"?user={account.user}&password={quote(account.password)}"
        )
        return f"jdbc:{managed.scheme}://{place}{login}"
    login = f"{quote(account.user, safe='')}:{quote(account.password, safe='')}@" if account.password else ""
    return f"{managed.scheme}://{login}{place}{address.options.get(_QUERY, '')}"


def _for_dotnet(connection: OutsideConnection, address: Address) -> str:
    """Returns nothing for a server whose client there takes a URL."""
    account = address.account
    if MANAGED[connection.store.name].loads_sql:
        quoted = '"' + account.password.replace('"', '""') + '"'
        login = f"Username={account.user};Password={account.password if account.password.isalnum() else quoted}"
        return f"Host={address.host};Port={address.port};Database={account.database};{login}"
    if MANAGED[connection.store.name].scheme == "redis":
        return f"{address.host}:{address.port}" + (f",password={account.password}" if account.password else "")
    return ""
