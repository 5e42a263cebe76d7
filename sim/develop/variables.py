"""A workload's variables, files and accounts, with addresses that work from this machine. Pure."""

from __future__ import annotations

import re
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path

from sim.develop.addresses import Addresses, LocalAddress
from sim.develop.workloads import Workloads, no_such_container
from sim.manifests.discover.connections.addresses import plain_addresses, port_of, with_new_address
from sim.manifests.discover.connections.dependencies import main_container
from sim.manifests.discover.connections.hosts import Services, by_name, hosts_in, resolve
from sim.manifests.discover.model import Server, Service, Workload
from sim.servers.discovered.developing import Developing, developing_of
from sim.servers.endpoint import Endpoint
from sim.servers.stores import STORES
from sim.topology.plan.model import LOOPBACK
from sim.verify.checks.accepted.accounts import client_accounts

_HOST_WORD = re.compile(r"(?:HOSTNAME|HOSTS?|ADDRESS|ADDR|SERVERS?)$", re.IGNORECASE)
_HOST_WITH_PORT = re.compile(r"(?<![\w.-])([a-z0-9][a-z0-9.-]*):\d")
_SETTING = re.compile(
    r"""(?P<head>(?<![\w.-])(?P<key>[\w.-]+)["']?[ \t]*(?:=>|[:=])[ \t]*["']?)"""
    r"""(?P<value>[\w.-]+)(?=["',;}]|[ \t]*(?:$|[#\r}\]])| \w+=)""",
    re.MULTILINE,
)
"""A key with one word, in YAML, JSON, TOML, INI, properties or PHP."""
_AUTHORITY_IN_PODS = re.compile(r"(?:-D[\w.]+=)?/etc/sim-authority/\S+")


@dataclass(slots=True)
class LocalVariables:
    """``warnings`` say which of those that were asked for may not work."""

    workloads: Workloads
    addresses: Addresses
    warnings: list[str] = field(default_factory=list)

    def of(self, workload: Workload, container: str = "") -> dict[str, str]:
        """Those of its main container, or of the named one. For a server, those that connect to it. Raises BadInput."""
        containers = {each.name: each for each in workload.containers}
        if container and container not in containers:
            raise no_such_container(self.workloads.names[workload.id], container, containers)
        if (server := self.workloads.main_server(workload, container)) and (account := self.of_server(server)):
            return account
        declared = (containers[container] if container else main_container(workload)).variables
        if unknown := [name for name, value in declared.items() if value.text is None]:
            self.warnings.append(f"only its pod has {', '.join(unknown)}")
        texts = {name: value.text for name, value in declared.items() if value.text is not None}
        reachable = {name: text for name, text in texts.items() if not _AUTHORITY_IN_PODS.fullmatch(text)}
        variables = self.rewritten(workload, reachable)
        if variables == texts and (needed := self.workloads.needed_by(workload)) and not self.warnings:
            names = ", ".join(self.workloads.names[other.id] for other in needed)
            self.warnings.append(f"none of its variables names {names}. sim env without a name has their addresses")
        return variables

    def rewritten(self, workload: Workload, texts: Mapping[str, str]) -> dict[str, str]:
        variables = dict(texts)
        services = by_name(self.workloads.inventory.services)
        for name in texts:
            for host, port in _hosts_of(name, texts[name]).items():
                if (service := resolve(host, workload.namespace, services)) is None:
                    continue
                if host in map(str.strip, texts[name].split(",")) and "=" not in texts[name]:
                    variables |= self._for_bare_host(name, service, texts)
                else:
                    variables[name] = with_new_address(variables[name], host, partial(self._text, service, port))
            if variables[name] != texts[name] and (developing := _developing_for(variables[name])):
                variables[name] = developing.local_url(variables[name])
        return variables

    def file_of(self, workload: Workload, content: bytes, mounts: Collection[str], folder: Path) -> bytes:
        """A mounted file for this machine. It is edited as text, so that any format keeps its comments and layout."""
        if b"\0" in content:
            return content
        services = by_name(self.workloads.inventory.services)
        lines = content.decode(errors="surrogateescape").split("\n")
        for number, line in enumerate(lines):
            for host, port in (dict.fromkeys(_HOST_WITH_PORT.findall(line), 0) | _hosts_of("", line)).items():
                if service := resolve(host, workload.namespace, services):
                    lines[number] = with_new_address(lines[number], host, partial(self._text, service, port))
        text = self._with_host_settings("\n".join(lines), workload, services)
        return with_local_paths(text, mounts, folder).encode(errors="surrogateescape")

    def _with_host_settings(self, text: str, workload: Workload, services: Services) -> str:
        """For ``host: db``, whose port is another setting or the driver's default."""
        settings = list(_SETTING.finditer(text))
        values: dict[int, str] = {}
        for host in settings:
            service = resolve(host["value"], workload.namespace, services) if _HOST_WORD.search(host["key"]) else None
            if service is None or service.leads_to(workload):  # its own name is not one that it connects to
                continue
            port = _port_beside(host, settings)
            if (address := self._address(service, port_of(port["value"]) if port else 0)) is None:
                continue
            if port:
                values |= {host.start(): LOOPBACK, port.start(): str(address.port)}
            else:
                values[host.start()] = address.alias or LOOPBACK
            if not port and not address.alias:
                self.warnings.append(f"a file has {host['key']} without a port. Add one there, or use sim up --port")
        return _SETTING.sub(lambda found: found["head"] + values.get(found.start(), found["value"]), text)

    def of_server(self, server: Server, client: Workload | None = None) -> dict[str, str]:
        """With the client's account, if its variables have one. Empty for a server that sim has no client for."""
        developing = developing_of(server.store)
        address = self.addresses[self.workloads.names[server.workload.id]].get(server.port)
        if developing is None or address is None:
            return {}
        urls = self.of(client).values() if client and developing.variables_in and client != server.workload else ()
        for url in urls:
            if developing.variables_in and _developing_for(url) and f"{LOOPBACK}:{address.port}/" in url:
                return developing.variables_in(url)
        accounts = client_accounts(server, self.workloads.inventory)
        own = (account for user, _, account in accounts if client and user == client.id)
        return developing.variables(Endpoint(LOOPBACK, address.port), next(own, server.credentials))

    def of_all(self) -> dict[str, str]:
        """Those of each server and the URL of each application, after its name."""
        variables: dict[str, str] = {}
        for name, workload in self.workloads.by_name.items():
            server = self.workloads.main_server(workload)
            own = self.of_server(server) if server else {"URL": self.url_of(workload)}
            prefix = re.sub(r"\W|^(?=\d)", "_", name).upper()
            variables |= {f"{prefix}_{key.removeprefix(prefix + '_')}": text for key, text in own.items() if text}
        return variables

    def url_of(self, workload: Workload) -> str:
        """That of its main port; empty without any."""
        addresses = self.addresses[self.workloads.names[workload.id]].values()
        return next((f"http://{LOOPBACK}:{address.port}" for address in addresses), "")

    def _for_bare_host(self, name: str, service: Service, texts: Mapping[str, str]) -> dict[str, str]:
        stem = _HOST_WORD.sub("", name)
        beside = [other for other in texts if other.upper() in {f"{stem}PORT".upper(), f"{stem}PORT_NUMBER".upper()}]
        if (address := self._address(service, port_of(texts[beside[0]]) if beside else 0)) is None:
            return {}
        if not beside and address.alias:
            return {name: address.alias}
        if not beside:
            self.warnings.append(f"{stem}PORT is added for {name}. If the program ignores it, use sim up --port")
        return {name: LOOPBACK, **dict.fromkeys(beside or [f"{stem}PORT"], str(address.port))}

    def _text(self, service: Service, usual_port: int, written_port: int) -> str | None:
        address = self._address(service, written_port or usual_port)
        return f"{LOOPBACK}:{address.port}" if address else None

    def _address(self, service: Service, dialled: int) -> LocalAddress | None:
        """Without a port, the main one."""
        for workload in service.workloads:
            own = self.addresses.get(self.workloads.names.get(workload.id, ""), {})
            targets = {port.target_in(workload) for port in service.ports if dialled in {0, port.number}}
            for port, address in own.items():
                if port in targets or (service.headless and dialled in {0, port}):
                    return address
        self.warnings.append(f"{service.id} leads to nothing that runs" + (f" on port {dialled}" if dialled else ""))
        return None


def _developing_for(url: str) -> Developing | None:
    scheme = url.partition("://")[0]
    return next((developing_of(store) for store in STORES.values() if scheme in store.schemes), None)


def _hosts_of(name: str, text: str) -> dict[str, int]:
    """Each with its port, or 0. A list of brokers may have any name, and libpq's have no underscore."""
    with_port = {address.host: address.port for address in plain_addresses(text) if address.port}
    return with_port | {host: port or 0 for host, port in hosts_in(re.sub("^PG", "PG_", name), text)}


def _port_beside(host: re.Match[str], settings: Sequence[re.Match[str]]) -> re.Match[str] | None:
    """The nearest ``db_port`` for ``db_host``; for a plain ``host``, only a ``port`` of the same block."""
    stem = _HOST_WORD.sub("", host["key"]).lower()
    ports = [each for each in settings if each["key"].lower() == f"{stem}port" and port_of(each["value"])]
    beside = (port for port in ports if stem or _share_block(host.string, *sorted((host.start(), port.start()))))
    return min(beside, key=lambda port: abs(port.start() - host.start()), default=None)


def _share_block(text: str, first: int, second: int) -> bool:
    """Braces, a section's header and a line with less indentation end a block."""
    head, *lines = text[text.rfind("\n", 0, first) + 1 : second + 1].split("\n")
    depth = len(head) - len(head.lstrip(" \t-"))
    depths = [len(line) - len(line.lstrip()) for line in lines if line.strip()[:1] not in {"", "#"}]
    between = re.sub(r"\$\{.*?\}", "", text[first:second])
    is_level = not depths or min(depths) == depths[-1] == depth
    return is_level and not re.search(r"[{}]|\n[ \t]*\[", between)


def with_local_paths(text: str, mounts: Collection[str], folder: Path) -> str:
    """Leads each path into a mount to its copy below ``folder``. The path of a URL with a host stays."""
    if not mounts:
        return text
    start = r"(?:(?<![\w./~})\]*-])|(?<=://)|(?<=:///))"
    return re.sub(rf"{start}(?:{'|'.join(map(re.escape, mounts))})(?![\w.-])", lambda path: f"{folder}{path[0]}", text)
