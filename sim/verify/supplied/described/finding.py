"""Works out the described servers: their containers, their host names, and who connects to them."""

from __future__ import annotations

import ipaddress
import re
import zlib
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace

from sim.cluster.cluster import SERVICE_SUBNET
from sim.errors import BadInput
from sim.manifests.compose.part import ComposeMount, HowItRuns, PlatformPart, Variable
from sim.manifests.discover.connections.addresses import Address
from sim.manifests.discover.connections.dependencies import host_names_in
from sim.manifests.discover.connections.hosts import by_name, resolve
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Workload
from sim.manifests.discover.supplied import MADE_UP_DOMAIN
from sim.servers.discovered.container import Container, parse_image
from sim.servers.stores import STORES
from sim.support.settings.image_build import Build
from sim.support.settings.supply_settings import ServerSettings
from sim.verify.supplied.described.model import DescribedServer
from sim.verify.supplied.described.named_addresses import addresses_of_setting, addresses_of_variable, all_addresses
from sim.verify.supplied.described.ports import main_port
from sim.verify.supplied.drafts import Drafts
from sim.verify.supplied.names import ConnectionPart, read_name
from sim.verify.supplied.outside import is_unusable
from sim.verify.supplied.teams_compose import TeamsCompose, counterpart_of, store_of

_ADDRESS_NUMBERS = range(32, 256)
"""Kubernetes gives the lowest 256 addresses of the Services' subnet only to those that ask for them."""
_MAX_SERVERS = 24
_MAX_NAME_LENGTH = 34
"""A StatefulSet's name may have 52 characters."""


def is_variable(key: str) -> bool:
    """Whether the key of an entry is a variable's name, and no host's."""
    return key != key.lower() or "_" in key


def host_outside(host: str, workload: Workload, inventory: Inventory) -> str:
    """The name itself, or the one for which an ExternalName stands; empty if it leads to any other Service."""
    service = resolve(host, workload.namespace, by_name(inventory.services))
    return service.external_name.lower().removesuffix(".") if service else host


def address_variables(
    entries: Mapping[str, ServerSettings], compose: TeamsCompose, drafts: Drafts, inventory: Inventory
) -> None:
    """Gives an address to each variable that has an entry, and whose value nobody has given. Raises BadInput."""
    for variable in filter(is_variable, entries):
        text = _address_for(
            variable, DescribedServer(entries[variable], _part_of(variable, entries[variable], compose))
        )
        for workload in inventory.workloads:
            for container in workload.containers:
                value = container.variables.get(variable)
                if value is None:
                    for draft in drafts.read_whole(workload, container):
                        draft.give(variable, text)
                elif (holder := drafts.of(value)) and (
                    value.key in holder.open or _is_on_loopback(container, variable)
                ):
                    holder.give(value.key, text)


def _is_on_loopback(container: Container, variable: str) -> bool:
    """As in an example env file."""
    return any(is_unusable(address.host) for address in addresses_of_variable(container, variable))


def _address_for(variable: str, server: DescribedServer) -> str:
    host = f"{_slug(variable)}.{MADE_UP_DOMAIN}"
    if read_name(variable).role is ConnectionPart.HOST:
        return host
    port = server.settings.port or main_port(server)
    return f"{'https' if server.settings.tls else 'http'}://{host}" + (f":{port}" if port else "")


def described_servers(
    entries: Mapping[str, ServerSettings], compose: TeamsCompose, inventory: Inventory
) -> list[DescribedServer]:
    """One for each entry that leads somewhere, and for each Compose service that those need. Raises BadInput."""
    if not entries:
        return []
    finder = _Finder(compose, inventory)
    for key, settings in entries.items():
        finder.add(key, settings)
    finder.add_peers()
    if len(finder.servers) > _MAX_SERVERS:
        raise BadInput(
            f"supply.servers describes {len(finder.servers)} servers, and sim starts at most {_MAX_SERVERS}.",
            next_step="remove those that the applications can do without",
        )
    _give_names(finder.servers)
    return finder.servers


@dataclass(slots=True)
class _Finder:
    compose: TeamsCompose
    inventory: Inventory
    servers: list[DescribedServer] = field(default_factory=list)
    _named: list[tuple[Workload, str, Address]] = field(init=False)

    def __post_init__(self) -> None:
        self._named = list(self._addresses_outside())

    def _addresses_outside(self) -> Iterator[tuple[Workload, str, Address]]:
        """Yields each with its variable."""
        for workload in self.inventory.workloads:
            for variable, address in (found for each in workload.containers for found in all_addresses(each)):
                if host := host_outside(address.host, workload, self.inventory):
                    yield workload, variable, replace(address, host=host)

    def add(self, key: str, settings: ServerSettings) -> None:
        if is_variable(key):
            hosts = [address.host for _, variable, address in self._named if variable == key]
        elif is_unusable(key) or key in {each.id.name for each in self.inventory.services if not each.external_name}:
            raise BadInput(
                f"{settings.place}: {key} is no host outside the cluster.", next_step="the name that the pods ask for"
            )
        else:
            hosts = [key]
        hosts = [host for host in dict.fromkeys(hosts) if not is_unusable(host)]
        taken = {host for server in self.servers for host in server.hosts}
        if not hosts:
            return
        server = self._running(settings.compose) or self._new(key, settings)
        server.keys.append(key)
        server.hosts += [host for host in hosts if host not in taken]
        for workload, _, address in self._named:
            if address.host in hosts:
                server.addresses.append(address)
                server.clients.add(workload.id)

    def _running(self, service: str) -> DescribedServer | None:
        return next((server for server in self.servers if service and server.settings.compose == service), None)

    def _new(self, key: str, settings: ServerSettings) -> DescribedServer:
        self.servers.append(DescribedServer(settings, _part_of(key, settings, self.compose)))
        return self.servers[-1]

    def add_peers(self) -> None:
        """Adds what the Compose services need, such as Keycloak's own database. The list grows meanwhile."""
        for server in self.servers:
            if server.part and server.settings.compose:
                for peer, addresses in self._needed_by(server.part):
                    settings = ServerSettings(place=peer.source, compose=peer.name)
                    (self._running(peer.name) or self._new(peer.name, settings)).addresses.extend(addresses)

    def _needed_by(self, part: PlatformPart) -> Iterator[tuple[PlatformPart, list[Address]]]:
        texts = {name: variable.text or "" for name, variable in part.variables.items()} | {"": " ".join(part.args)}
        addresses = [address for name, text in texts.items() for address in addresses_of_setting(name, text)]
        hosts = {*part.depends_on, *(address.host for address in addresses), *host_names_in(texts[""])}
        for peer in filter(None, map(self.compose.with_host, sorted(map(str.lower, hosts)))):
            is_an_application = not store_of(peer) and peer.build and counterpart_of(peer, self.inventory)
            if peer.name != part.name and not peer.runs_once and not is_an_application:
                yield peer, [address for address in addresses if self.compose.with_host(address.host) is peer]


def _part_of(key: str, settings: ServerSettings, compose: TeamsCompose) -> PlatformPart | None:
    """The container of an entry, with the entry's changes to a Compose service."""
    if settings.has_answers:
        return None
    if settings.compose:
        part = compose.called(settings.compose, settings.place)
    else:
        name = parse_image(settings.image).name if settings.image else _slug(key)
        part = PlatformPart(name, settings.place, settings.image, Build(settings.build) if settings.build else None)
    own = [ComposeMount(target, source=path) for target, path in settings.files.items()]
    own += map(ComposeMount, settings.volumes)
    replaced = {mount.target for mount in own}
    runs: HowItRuns = replace(
        part.runs, mounts=(*(each for each in part.runs.mounts if each.target not in replaced), *own)
    )
    variables = {**part.variables, **{name: Variable(text) for name, text in settings.env.items()}}
    return replace(part, args=settings.command or part.args, variables=variables, runs=runs)


def _slug(text: str) -> str:
    return re.sub(r"[^a-z0-9]+", "-", text.lower())[:_MAX_NAME_LENGTH].strip("-") or "host"


def _give_names(servers: Sequence[DescribedServer]) -> None:
    """A name follows from the entry alone, so that a stack's volume stays with its server when others are added."""
    taken: set[str] = set()
    for index, server in enumerate(servers):
        word = _slug(server.settings.compose or server.keys[0])
        if word.rstrip("-0123456789") in STORES:  # as sim calls its own server of that kind
            word = f"own-{word}"
        server.name = f"supplied-{word}" if f"supplied-{word}" not in taken else f"supplied-{word}-{index}"
        taken.add(server.name)


def give_addresses(servers: Sequence[DescribedServer], taken: Collection[str]) -> None:
    """An address follows from the name, so that a further entry changes no Service of a cluster that stays."""
    free = [str(ipaddress.ip_network(SERVICE_SUBNET)[number]) for number in _ADDRESS_NUMBERS]
    used = set(taken)
    for server in servers:
        # The servers of known kinds count up from the first address.
        first = len(free) // 2 + zlib.crc32(server.name.encode()) % (len(free) // 2)
        server.address = next(address for address in (*free[first:], *reversed(free)) if address not in used)
        used.add(server.address)
