"""Corrects the servers that the manifests suggest with what their running pods have shown."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field, replace

from sim.manifests.discover.containers import ReferencedObjects, content_of
from sim.manifests.discover.model import Server, Service, Workload
from sim.manifests.discover.recognition import Recognition
from sim.manifests.discover.servers import keeps_hostname, server_in, services_leading_to
from sim.manifests.read.objects import Objects
from sim.servers.discovered.container import Value
from sim.servers.discovered.login import Credentials
from sim.servers.discovered.store import ServerPod
from sim.servers.discovered.tuning import SettingValues
from sim.servers.stores import STORES
from sim.support.object_id import ObjectId


@dataclass(frozen=True, slots=True, kw_only=True)
class Observed:
    """What one container's server has shown. Where a field is None or empty, the manifests' guess stays."""

    workload: ObjectId
    container: str
    software: str
    program: str = ""
    port: int | None = None
    has_answered: bool = False
    """Whether it has accepted a login on that port."""
    credentials: Credentials | None = field(default=None, repr=False)
    """A login that works, in place of the manifests'. A value with a source is all of that key."""
    asks_no_password: bool | None = None
    data_path: str = ""
    data_mount_point: str = ""
    settings: SettingValues | None = None
    has_own_replicas: bool = False


def corrected_servers(
    servers: Sequence[Server],
    observed: Iterable[Observed],
    workloads: Sequence[Workload],
    services: Sequence[Service],
    sources: ReferencedObjects,
) -> tuple[Server, ...]:
    """The servers with what was observed, and after them those that the manifests do not reveal."""
    by_container = {(server.workload.id, server.container.name): server for server in servers}
    containers = {
        (workload.id, container.name): (workload, container)
        for workload in workloads
        for container in workload.containers
    }
    for seen in observed:
        key = seen.workload, seen.container
        if key not in containers:
            continue
        workload, container = containers[key]
        selecting = [service for service in services if service.leads_to(workload)]
        by_process = Recognition(STORES[seen.software], f"its process {seen.program}")
        server = by_container.get(key) or server_in(by_process, workload, container, selecting)
        server = _with_data(_with_login(server, seen, selecting, sources), seen)
        by_container[key] = replace(_with_settings(server, seen.settings), has_own_replicas=seen.has_own_replicas)
    return tuple(by_container.values())


def _with_login(server: Server, seen: Observed, selecting: Sequence[Service], sources: ReferencedObjects) -> Server:
    if seen.port is None:
        return server
    return replace(
        server,
        port=seen.port,
        port_is_guess=False,
        services=server.services
        if seen.port == server.port
        else services_leading_to(server.workload, seen.port, selecting),
        credentials=_as_in(sources, seen.credentials) if seen.credentials else server.credentials,
        obstacle="" if seen.has_answered else server.obstacle,
        asks_no_password=seen.asks_no_password,
    )


def with_sources(credentials: Credentials, objects: Objects, namespace: str) -> Credentials:
    """Returns each password with the key of a Secret that has nothing but it, preferably its own source.

    Or with none.
    """
    secrets = (object_id for object_id in objects if (object_id.kind, object_id.created_in) == ("Secret", namespace))
    keys = [(secret, key, text) for secret in secrets for key, text in content_of("Secret", objects[secret]).items()]

    def whole(password: Value | None) -> Value | None:
        if password is None or not password.text:
            return password
        holders = [Value(password.text, secret, key) for secret, key, text in keys if text.strip() == password.text]
        return password if password in holders else next(iter(holders), Value(password.text))

    return replace(credentials, password=whole(credentials.password), root_password=whole(credentials.root_password))


def _as_in(sources: ReferencedObjects, credentials: Credentials) -> Credentials:
    """Returns the credentials with the passwords that their Secrets have now.

    An upgrade may keep other values than a new installation got.
    """

    def current(password: Value | None) -> Value | None:
        if password is None or (source := password.source) is None:
            return password
        text = sources.value(source.created_in, source.kind, source.name, password.key).text
        if text is None or text.strip() == (password.text or "").strip():
            return password
        return replace(password, text=text.strip())

    password = current(credentials.password)
    root_password = current(credentials.root_password)
    return replace(credentials, password=password, root_password=root_password)


def _with_data(server: Server, seen: Observed) -> Server:
    if not seen.data_path:
        return server
    data = next((mount for mount in server.container.mounts if mount.path == seen.data_mount_point), None)
    durability = server.store.durability(server.container, ServerPod(data is not None, keeps_hostname(server.workload)))
    return replace(server, data_path=seen.data_path, data=data, data_path_is_guess=False, durability=durability)


def _with_settings(server: Server, settings: SettingValues | None) -> Server:
    store = server.store
    if settings is None or store.tuning is None:
        return server
    pod = ServerPod(server.data is not None, keeps_hostname(server.workload))
    return replace(
        server,
        obstacle=store.reported_obstacle(settings) or server.obstacle,
        durability=store.reported_durability(settings, pod) or server.durability,
        evicts_without_log=store.tuning.evicts_any_entry(settings) and not store.tuning.keeps_a_log(settings),
    )
