"""Which workloads need which: those whose Services they name in a variable, a command, a probe or a mounted file."""

from __future__ import annotations

import re
from collections.abc import Collection, Iterable, Iterator, Mapping

from sim.manifests.discover.connections.addresses import addresses_in
from sim.manifests.discover.connections.hosts import Services, by_name, is_in_cluster, resolve
from sim.manifests.discover.containers import at
from sim.manifests.discover.default_container import is_known_sidecar
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Service, Workload
from sim.manifests.discover.supplied import DESCRIBED_AS, is_supplied
from sim.manifests.read.values import texts
from sim.servers.discovered.container import Container, text_of
from sim.servers.stores import STORES
from sim.support.object_id import ObjectId

_NAME = r"([a-z][a-z0-9.-]{0,252})(?![\w.-])"
# For scripts and templates. A Service is often called like an ordinary word, so the name alone is no reference.
_AS_A_HOST = re.compile(
    rf"""(?:://|@|\s-h\s?|nslookup\s|(?i:host|hostname|server)["']?\s?[=:\s]\s?["']?){_NAME}"""
    rf"""|(?<![\w./-]){_NAME}["']?(?::|,?\s)\d{{2,5}}\b"""
)
_ONE_WORD = re.compile(r"[\w.-]+\n?")
_VARIABLE = re.compile(r"\$[{(]?(\w+)")
_COMMENT = re.compile(r"^[ \t]*#.*", re.MULTILINE)
_OWN_URL = re.compile(r"(?:localhost|127\.0\.0\.1)(?::[\w${}()]+)?(/[\w./-]*)")
_BUCKET_SCHEMES = frozenset({"s3", "gs", "az", "azure"})
_PROBES = ("startupProbe", "livenessProbe", "readinessProbe")


def is_program(workload: Workload, inventory: Inventory) -> bool:
    """Neither a server nor one's companion, such as a Sentinel. A sidecar does not count."""
    servers = {server.container.name for server in inventory.servers if server.workload.id == workload.id}
    if is_supplied(workload.id) or all(container.init for container in workload.containers):
        return False
    main = main_container(workload)
    return main.name not in servers and not any(store.is_companion(main) for store in STORES.values())


def main_container(workload: Workload) -> Container:
    """Its default container; else the first that is neither an init container nor, if there are others, a sidecar."""
    running = [container for container in workload.containers if not container.init]
    return min(running, key=lambda each: (each.name != workload.default_container, is_known_sidecar(each)))


def named_in(text: str, workload: Workload, container: Container, inventory: Inventory) -> set[ObjectId]:
    """The other workloads that a command of this container names, itself or by a variable."""
    variables = set(_VARIABLE.findall(text))
    own = (host for host in inventory.hosts if (host.workload.id, host.container) == (workload.id, container.name))
    found = {target.id for host in own if host.variable in variables for target in host.targets}
    return (found | _hosts_in([text], workload, by_name(inventory.services), inventory.services)) - {workload.id}


def probe_text(container: Container, probe: str) -> str:
    """Returns its command with the mounted scripts that it runs, or the host that it asks in place of the pod."""
    hosts = (at(container.spec, probe, kind, "host") for kind in ("httpGet", "tcpSocket"))
    command = " ".join(texts(at(container.spec, probe, "exec", "command")))
    return " ".join([with_scripts(command, container), *(f"host={host}" for host in hosts if host)]).strip()


def probe_paths(container: Container) -> Iterator[str]:
    """The HTTP paths that its probes ask of the pod itself, also with a command such as curl. Without their queries."""
    for probe in _PROBES:
        yield from _OWN_URL.findall(probe_text(container, probe))
        if path := at(container.spec, probe, "httpGet", "path"):
            yield f"/{str(path).removeprefix('/').partition('?')[0]}"


def with_scripts(command: str, container: Container) -> str:
    """Followed by the mounted scripts that it names, without comments."""
    named = ((word, text_of(container.files.get(word))) for word in command.split())
    scripts = (text for path, text in named if path.endswith(".sh") or text.startswith("#!"))
    return _COMMENT.sub("", "\n".join((command, *scripts)))


def dependencies(inventory: Inventory) -> dict[ObjectId, set[ObjectId]]:
    named = by_name(inventory.services)
    outside = [service for service in inventory.services if service.outside_names]
    found = {workload.id: _hosts_in(_texts(workload), workload, named, outside) for workload in inventory.workloads}
    for host in inventory.hosts:
        found[host.workload.id] |= {target.id for target in host.targets}
    return {known: needed - {known} for known, needed in found.items()}


def likely_dependencies(inventory: Inventory, cron_jobs: Collection[ObjectId] = ()) -> dict[ObjectId, set[ObjectId]]:
    """The workloads that each one may call. CronJobs are never applied, so all but ``cron_jobs`` are left out.

    A server that no program names is taken to serve its namespace: its host may be set in their images.
    """
    workloads = {workload.id: workload for workload in inventory.workloads if workload.id.kind != "CronJob"}
    all_named = dependencies(inventory)
    named = {client: all_named[client] & workloads.keys() for client in (*workloads, *cron_jobs)}
    programs = [client for client, workload in workloads.items() if is_program(workload, inventory)]
    selected = {workload.id for service in inventory.services for workload in service.workloads}
    servers = {server.workload.id for server in inventory.servers} & selected & workloads.keys()
    unnamed = unnamed_servers(servers, inventory, (named[program] for program in programs)) & workloads.keys()
    for program in (*programs, *cron_jobs):
        named[program] |= {server for server in unnamed if may_serve(server, program)} - {program}
    return named


def unnamed_servers(
    servers: Iterable[ObjectId], inventory: Inventory, named: Iterable[Collection[ObjectId]]
) -> set[ObjectId]:
    """Those that no program has ``named``: of the user's ``servers``, and of those that stand for a host outside."""
    for_hosts = {each.id for service in inventory.services if service.outside_names for each in service.workloads}
    # A described server without a host outside serves only another one.
    for_peers = {each.id for each in inventory.workloads if DESCRIBED_AS in each.labels} - for_hosts
    return {*servers, *for_hosts}.difference(for_peers, *named)


def names_outside_host(workload: Workload, inventory: Inventory) -> bool:
    """Whether its commands, files or variables have the URL of a cloud's bucket, or of a host outside the cluster."""
    services = by_name(inventory.services)
    addresses = [address for text in _texts(workload) for address in addresses_in(text)]
    namespaces = frozenset(object_id.created_in for object_id in inventory.objects)
    unknown = (each for each in addresses if each.host and not resolve(each.host, workload.namespace, services))
    return any(each.scheme in _BUCKET_SCHEMES or not is_in_cluster(each.host, services, namespaces) for each in unknown)


def may_serve(unnamed_server: ObjectId, program: ObjectId) -> bool:
    """Whether a program's image may name a server that the manifests do not: in its namespace, or supplied."""
    return unnamed_server.created_in == program.created_in or is_supplied(unnamed_server)


def awaited_servers(inventory: Inventory, servers: Collection[ObjectId]) -> dict[ObjectId, set[ObjectId]]:
    """The servers that each workload may need: all, if it names none.

    Else those that it or the workloads it names do name, those in all their namespaces, and those that nobody names.
    """
    named = dependencies(inventory)
    ids = {str(known): known for known in named}
    edges = {str(client): list(map(str, needed)) for client, needed in named.items()}
    unnamed = set(servers).difference(*named.values())

    def awaited(known: ObjectId) -> set[ObjectId]:
        reached = {ids[name] for name in reachable(str(known), edges) if name in ids}
        namespaces = {workload.created_in for workload in (known, *reached)}
        near = {server for server in servers if server.created_in in namespaces}
        return near | unnamed if reached.intersection(servers) else set(servers)

    return {known: awaited(known) for known in named}


def reachable(start: str, edges: Mapping[str, Collection[str]]) -> set[str]:
    """Returns all that the edges lead to, with ``start`` itself only if it is on a cycle."""
    found = set[str]()
    waiting = [start]
    while waiting:
        new = set(edges.get(waiting.pop(), ())) - found
        found |= new
        waiting += new
    return found


def _texts(workload: Workload) -> Iterable[str]:
    for container in workload.containers:
        yield container.command_line
        for path, file in container.files.items():
            text = _COMMENT.sub("", text_of(file))
            # The name of a mounted key says what its value is, as in a service binding.
            yield f"{path.rpartition('/')[2]}={text}" if _ONE_WORD.fullmatch(text) else text
        yield from (probe_text(container, probe) for probe in _PROBES)
        yield from (variable.text or "" for variable in container.variables.values())


def host_names_in(*parts: str) -> set[str]:
    """The words of these texts that stand where a host does."""
    hosts = {address.host for part in parts for address in addresses_in(part) if address.host}
    return hosts | {before or after for before, after in _AS_A_HOST.findall("\n\0".join(parts))}


def _hosts_in(written: Iterable[str], workload: Workload, named: Services, outside: Iterable[Service]) -> set[ObjectId]:
    parts = list(written)
    text = "\n\0".join(parts)
    services = [resolve(host, workload.namespace, named) for host in host_names_in(*parts)]
    # A name with dots is no ordinary word, so it counts wherever it stands.
    for service in outside:
        is_named = any(_has_name(text, name) for name in service.outside_names if "." in name)
        if is_named:
            services.append(service)
    return {workload.id for service in services if service for workload in service.workloads}


def _has_name(text: str, host: str) -> bool:
    return bool(re.search(rf"(?<![\w.-]){re.escape(host)}(?![\w-]|\.\w)", text))
