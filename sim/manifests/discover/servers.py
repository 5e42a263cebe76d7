"""Finds the servers among workloads: their port, their Services, their credentials and where their data is."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from dataclasses import replace
from pathlib import PurePosixPath

from sim.manifests.discover.credentials import credentials_of, option, setting
from sim.manifests.discover.model import Container, Mount, Server, ServerKind, Service, Workload
from sim.manifests.discover.recognition import DEFAULT_PORTS, parse_image, recognize

_DATA_PATHS = {
    ServerKind.MYSQL: "/var/lib/mysql",
    ServerKind.RABBITMQ: "/var/lib/rabbitmq/mnesia",
    ServerKind.REDIS: "/data",
    ServerKind.OBJECT_STORE: "/data",
}
# A server's image also carries its clients. A container with a command is a server only if the command starts one.
_STARTS_SERVER = re.compile(r"mysqld(?!ump)|mariadbd|-server\b|\bserver\b|entrypoint|run\.sh|start[\w-]*\.sh|versitygw")
_CLIENTS = frozenset(
    {"mysql", "mysqldump", "mysqladmin", "redis-cli", "redis-sentinel", "sleep", "tail", "rabbitmqadmin"}
)


def servers_of(workload: Workload, services: Sequence[Service]) -> Iterator[Server]:
    """``services`` are those that select the workload."""
    if workload.runs_to_completion:
        return
    running = [container for container in workload.containers if not container.init]
    seen = set()
    for container in running:
        alone = len(running) == 1  # otherwise the pod's labels and name may be about another container
        found = recognize(
            container.image, container.ports, workload.labels if alone else {}, workload.name if alone else ""
        )
        if found is None or found.kind in seen or _is_client(container):
            continue
        seen.add(found.kind)
        port = _port(found.kind, container)
        credentials = credentials_of(found.kind, container.variables, container.words, container.files)
        if parse_image(container.image).repository.removeprefix("docker.io/") in {"redis", "library/redis"}:
            # Whatever the variable says, this image asks for no password unless its command or a file sets one.
            ignored = not container.words and credentials.password == container.variables.get("REDIS_PASSWORD")
            credentials = replace(credentials, password=None) if ignored else credentials
        path = _data_path(found.kind, container)
        leading = [each for each in services if any(own.target_in(workload) == port for own in each.ports)]
        leading.sort(key=lambda each: (each.headless, each.id.name != workload.name, each.id.name))
        yield Server(
            found.kind, workload, container, port, tuple(leading), credentials, path, _under(path, container), found.by
        )


def _is_client(container: Container) -> bool:
    words = [word.text or "" for word in container.words]
    if "--sentinel" in words or (words and PurePosixPath(words[0]).name in _CLIENTS):
        return True
    return bool(container.spec.get("command")) and not container.ports and not _STARTS_SERVER.search(" ".join(words))


def _port(kind: ServerKind, container: Container) -> int:
    given = option("address" if kind is ServerKind.OBJECT_STORE else "port", container.words, container.variables)
    given = given or setting("port", container.files)
    number = re.search(r"(?:^|:)([1-9][0-9]{0,4})$", given.text or "") if given else None
    return int(number[1]) if number else DEFAULT_PORTS[kind]


def _data_path(kind: ServerKind, container: Container) -> str:
    name = "datadir" if kind is ServerKind.MYSQL else "dir"
    given = option(name, container.words, container.variables) or setting(name, container.files)
    given = given or container.variables.get("RABBITMQ_MNESIA_BASE")
    if given and given.text and given.text.startswith("/"):
        return given.text
    if kind is ServerKind.OBJECT_STORE:
        line = " ".join(word.text or "" for word in container.words)
        if folder := re.search(r"\bserver\s+(/[\w./-]+)", line):
            return folder[1]
    usual = _DATA_PATHS[kind]
    if _under(usual, container) is None:  # other makers' images, such as Bitnami's, have folders of their own
        return next((each.path for each in container.mounts if each.path.startswith("/bitnami/")), usual)
    return usual


def _under(path: str, container: Container) -> Mount | None:
    holding = [each for each in container.mounts if PurePosixPath(path).is_relative_to(each.path)]
    return max(holding, key=lambda each: len(each.path), default=None)
