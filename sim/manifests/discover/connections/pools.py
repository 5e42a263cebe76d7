"""The connection pools that a container's variables, flags and files configure, and the servers that they are for."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass

from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import HostReference, Server, Workload
from sim.servers.discovered.container import Container, text_of

_SIZE = (
    r"POOL(?:SIZE)?(?:MAX(?:IMUM)?(?:SIZE|CONN(?:ECTION)?S|ACTIVE)?)?|MAX(?:IMUM)?POOL(?:SIZE)?"
    r"|MAX(?:OPEN|ACTIVE|TOTAL)?CONN(?:ECTION)?S|CONN(?:ECTION)?LIMIT|MAXACTIVE"
)
_SIZE_VARIABLE = re.compile(rf"(?:{_SIZE})$")
_SIZE_PARAMETER = re.compile(r"[?&;]([\w ]+)=(\d{1,6})(?=[&;]|$)")
_OTHER_POOL = re.compile(r"THREAD|WORKER|HTTP|EXECUTOR|TASK|IDLE|MIN(?:IMUM)?(?:_|POOL)|BUFFER|TOMCAT_MAX_?CONN")
_OF_ANY_DATABASE = frozenset({"DB", "DATABASE", "SQL", "SQLALCHEMY", "DATASOURCE", "HIKARI", "JDBC", "PG", "TYPEORM"})
_NOT_A_PREFIX = frozenset({"HOST", "HOSTS", "HOSTNAME", "ADDR", "ADDRESS", "ENDPOINT", "SERVER", "URL", "URI"})
_PROCESSES = ("WEB_CONCURRENCY", "GUNICORN_WORKERS", "UVICORN_WORKERS", "PUMA_WORKERS")
_FLAG = re.compile(r"(?:^|\s)(?:--|-D)([\w.-]+)[= ]([0-9]{1,6})(?=\s|$)")
_KEY = re.compile(r"""^([ \t]*)([A-Za-z][\w.-]*)[ \t]*[:=][ \t]*["']?([^\s"'#]*)""", re.MULTILINE)
_SETTINGS_FILES = (".properties", ".yaml", ".yml", ".env")
_FORKING = re.compile(r"\b(?:gunicorn|uvicorn|puma)\b.*?\s(?:--workers[= ]|-w ?)(\d{1,4})\b")


@dataclass(frozen=True, slots=True)
class Pool:
    """Each of a pod's ``processes`` opens up to ``size`` connections. ``variable`` is the setting for that."""

    workload: Workload
    container: Container
    server: Server
    host: HostReference
    variable: str
    size: int
    processes: int


def pools_in(inventory: Inventory) -> Iterator[Pool]:
    """One whose server is in doubt is left out."""
    servers = {server.workload.id: server for server in reversed(inventory.servers)}
    named: dict[tuple[object, str], list[tuple[HostReference, Server]]] = {}
    for host in inventory.hosts:
        if (server := servers.get(host.targets[0].id) if host.targets else None) and host.workload.id not in servers:
            named.setdefault((host.workload.id, host.container), []).append((host, server))
    for hosts in named.values():
        workload, name = hosts[0][0].workload, hosts[0][0].container
        container = next(container for container in workload.containers if container.name == name)
        if not container.init:
            yield from _pools_of(workload, container, hosts)


def _pools_of(workload: Workload, container: Container, hosts: Sequence[tuple[HostReference, Server]]) -> list[Pool]:
    numbers = {name: int(text) for name, value in container.variables.items() if _is_number(text := text_of(value))}
    forking = _FORKING.search(container.command_line)
    processes = (
        int(forking[1]) if forking else next((numbers[process] for process in _PROCESSES if process in numbers), 1)
    )
    found: dict[str, Pool] = {}

    def add(host: HostReference, server: Server, variable: str, size: int) -> None:
        """Two settings for one address are the same pool. A size of 0 stands for no bound, or for a default."""
        if size > (found[host.variable].size if host.variable in found else 0):
            found[host.variable] = Pool(
                workload=workload,
                container=container,
                server=server,
                host=host,
                variable=variable,
                size=size,
                processes=processes or 1,
            )

    for host, server in hosts:
        for parameter, size in _SIZE_PARAMETER.findall(text_of(container.variables[host.variable])):
            if _is_size(parameter):
                add(host, server, host.variable, int(size))
    for settings in (numbers, _in_flags(container), _in_files(container)):
        taken = set[str]() if settings is numbers else set(found)  # a variable or a flag overrides a file
        for name in (name for name, size in settings.items() if size and _is_size(name)):
            if (meant := _meant(name, hosts)) and meant[0].variable not in taken:
                add(*meant, name, settings[name] + _overflow(name, settings))
    return list(found.values())


def _in_flags(container: Container) -> dict[str, int]:
    """Returns the sizes in its flags, also those for a JVM."""
    options = (text_of(value) for name, value in container.variables.items() if name.endswith(("_OPTS", "_OPTIONS")))
    return {name: int(size) for name, size in _FLAG.findall(" ".join((*options, container.command_line)))}


def _in_files(container: Container) -> dict[str, int]:
    """A nested key is named with those above it. One that has several values, as for several profiles, is left out."""
    found: dict[str, set[str]] = {}
    for file in (file for path, file in container.files.items() if path.endswith(_SETTINGS_FILES)):
        above: list[tuple[int, str]] = []
        for indent, key, value in _KEY.findall(text_of(file)):
            above = [*(parent for parent in above if parent[0] < len(indent)), (len(indent), key)]
            found.setdefault(".".join(name for _, name in above), set()).add(value)
    return {name: int(text) for name, values in found.items() if len(values) == 1 and _is_number(text := min(values))}


def _is_number(text: str) -> bool:
    return bool(re.fullmatch(r"[0-9]{1,6}", text))


def _words(name: str) -> list[str]:
    return re.split(r"[_. -]+", name.upper())


def _is_size(name: str) -> bool:
    return bool(_SIZE_VARIABLE.search("".join(_words(name)))) and not _OTHER_POOL.search(name.upper())


def _overflow(name: str, numbers: Mapping[str, int]) -> int:
    """What SQLAlchemy opens beyond its pool."""
    beside = (size for other, size in numbers.items() if _words(other)[0] == _words(name)[0] and "OVERFLOW" in other)
    return next(beside, 0)


def _meant(name: str, hosts: Sequence[tuple[HostReference, Server]]) -> tuple[HostReference, Server] | None:
    """Returns the server that a pool's setting is for.

    ``DB_POOL_SIZE`` goes with ``DB_HOST``, else with the only database; ``POOL_SIZE`` with the only server.
    """
    words = set(_words(name))

    def prefix(host: HostReference) -> set[str]:
        return set(_words(host.variable)) - _NOT_A_PREFIX

    by_prefix = [host for host in hosts if prefix(host[0]) and prefix(host[0]) <= words]
    longest = max((len(prefix(host)) for host, _ in by_prefix), default=0)
    databases = [host for host in hosts if host[1].store.is_database]
    is_bare = _SIZE_VARIABLE.fullmatch("".join(_words(name)))
    candidates = (
        [setting for setting in by_prefix if len(prefix(setting[0])) == longest]
        or [host for host in hosts if words & set(map(str.upper, host[1].store.images))]
        or (databases if words & _OF_ANY_DATABASE else [])
        or ((databases or list(hosts)) if is_bare and "POOL" in name.upper() else [])
    )
    return candidates[0] if len({server.workload.id for _, server in candidates}) == 1 else None
