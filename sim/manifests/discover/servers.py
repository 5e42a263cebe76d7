"""Finds the servers among workloads: their port, their Services, their credentials and where their data is."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from dataclasses import replace
from pathlib import PurePosixPath

from sim.manifests.discover.model import Server, Service, Workload
from sim.manifests.discover.recognition import Recognition, recognize
from sim.servers.discovered.container import Container, Mount, parse_image, text_of
from sim.servers.discovered.store import DataDirectory, Listener, ServerPod, Store
from sim.support.plain import at


def servers_of(workload: Workload, services: Sequence[Service]) -> Iterator[Server]:
    """Yields the servers among its containers. ``services`` are those that select the workload."""
    if workload.runs_to_completion:
        return
    running = [container for container in workload.containers if not container.init]
    alone = len(running) == 1  # otherwise the pod's labels and name may be about another container
    named = (workload.labels, workload.name) if alone else ({}, "")
    recognised = [(found, container) for container in running if (found := recognize(container, *named))]
    seen = set()
    # A sidecar may have the server's variables and volume, but not its image.
    for found, container in sorted(recognised, key=lambda pair: not pair[0].by_image):
        if found.store.kind not in seen:
            seen.add(found.store.kind)
            yield server_in(found, workload, container, services)


def server_in(found: Recognition, workload: Workload, container: Container, services: Sequence[Service]) -> Server:
    """The server as its manifests describe it."""
    store = found.store
    listener, port_is_guess = _listener(found, container)
    directory = store.data_directory(container)
    if not found.by_image:
        directory = replace(directory, image_volume="", is_guess=True)
    data = _volume_of(directory, container)
    if data is None and any(mount.persistent for mount in container.mounts) and not _is_from_its_makers(container):
        directory = replace(directory, is_guess=True)
    return Server(
        kind=store.kind,
        software=store.name,
        workload=workload,
        container=container,
        port=listener.port,
        services=services_leading_to(workload, listener.port, services),
        credentials=store.credentials(container),
        data_path=directory.path,
        data=data,
        recognized_by=found.by,
        durability=store.durability(container, ServerPod(data is not None, keeps_hostname(workload))),
        known_image=found.by_image,
        port_is_guess=port_is_guess,
        data_path_is_guess=directory.is_guess or container.has_unread_settings,
        obstacle=listener.obstacle,
        refused_mount=store.refused_mount(container),
        lacks_fs_group=_lacks_fs_group(store, workload, container),
        evicts_without_log=_evicts_without_log(store, container),
        unused_pvcs=tuple(mount for mount in container.mounts if _is_unused_pvc(mount, container, workload)),
    )


def _is_unused_pvc(mount: Mount, container: Container, workload: Workload) -> bool:
    if not mount.claim or container.is_read_only(mount) or container.has_unread_settings:
        return False
    for other in workload.containers:
        only_sets_owner = other.init and re.search(r"\bch(?:own|mod)\b", other.command_line)
        if other is not container and not only_sets_owner and mount.volume in (own.volume for own in other.mounts):
            return False
    whole_path = re.compile(rf"(?<![\w-]){re.escape(mount.path)}(?![\w-])|://[^/\s]+{re.escape(mount.path)}")
    settings = (*container.words, *container.variables.values(), *container.files.values())
    return not any(whole_path.search(text_of(setting)) for setting in settings)


def services_leading_to(workload: Workload, port: int, services: Sequence[Service]) -> tuple[Service, ...]:
    """Returns those of its Services that lead to that port of all its pods, the most usual first."""
    leading = []
    for service in services:
        has_the_port = any(own.target_in(workload) == port for own in service.ports)
        if has_the_port and not service.selects_one_pod:
            leading.append(service)
    return tuple(
        sorted(leading, key=lambda service: (service.headless, service.id.name != workload.name, service.id.name))
    )


def _lacks_fs_group(store: Store, workload: Workload, container: Container) -> bool:
    def setting(name: str) -> object:
        of_container = at(container.spec, "securityContext", name)
        return at(workload.spec, "securityContext", name) if of_container is None else of_container

    if at(workload.spec, "securityContext", "fsGroup") is not None:
        return False
    if (user := setting("runAsUser")) is not None:
        return user != 0
    return setting("runAsNonRoot") is True or container.is_bitnami or not store.starts_as_root


def _evicts_without_log(store: Store, container: Container) -> bool:
    if store.tuning is None:
        return False
    settings = store.tuning.configured(container)
    return store.tuning.evicts_any_entry(settings) and not store.tuning.keeps_a_log(settings)


def keeps_hostname(workload: Workload) -> bool:
    """Whether a pod's successor has the same hostname."""
    return workload.id.kind not in {"Deployment", "ReplicaSet", "DaemonSet"} or bool(workload.spec.get("hostname"))


def _listener(found: Recognition, container: Container) -> tuple[Listener, bool]:
    """Returns its listener, and also whether it is a guess.

    A setting that sim has not understood may have moved the port.
    """
    store = found.store
    if given := store.listener(container):
        return given, False
    untouched = found.by_image and not container.files and not container.has_unread_settings
    if untouched or store.port in container.ports:
        return Listener(store.port), False
    declared = [
        port for port, name in container.ports.items() if port not in store.other_ports and "metric" not in name
    ]
    return Listener(declared[0] if len(declared) == 1 else store.port), True


def _is_from_its_makers(container: Container) -> bool:
    """Or from Bitnami. Anybody else's image of that name may keep its data elsewhere."""
    image = parse_image(container.image)
    owner = image.repository.removesuffix(image.name).rstrip("/").rpartition("/")[2]
    return image.name.startswith(owner) or owner in {"library", "docker.io"} or container.is_bitnami


def _volume_of(directory: DataDirectory, container: Container) -> Mount | None:
    """A pod gets a temporary directory at the image's volume, unless something is mounted just there."""
    mount = container.mount_over(directory.path)
    declared = directory.image_volume
    if mount and declared and PurePosixPath(directory.path).is_relative_to(declared):
        return mount if PurePosixPath(mount.path).is_relative_to(declared) else None
    return mount
