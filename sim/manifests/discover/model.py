"""What discovery finds in manifests."""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import dataclass, field

from sim.servers.discovered.container import Container, FieldPath, Mount
from sim.servers.discovered.login import Credentials
from sim.servers.discovered.store import Durability, RefusedMount, Store
from sim.servers.stores import STORES
from sim.support.marked_yaml import Plain
from sim.support.object_id import ObjectId
from sim.support.plain import at, entries

_CONFIG_DIRECTORY = re.compile(r"^/etc/(?!.*(?:ssl|tls|cert))|conf\.d")
_FOR_OTHER_FILES = re.compile(
    r"backup|backrest|dump|archive|snap|restore|binlog|^/etc/"
    r"|(?<![a-z])(?:bak|x?logs?|(?:pg)?wal|conf\w*|init\w*|imports?|exports|te?mp|cert\w*|plugins?|scripts?)(?![a-z])"
)


@dataclass(frozen=True, slots=True)
class Traits:
    """What decides how a workload can be scaled, updated and reached. Unlike its spec, a report stores them."""

    shared_pvcs: tuple[str, ...] = ()
    """Those of its PVCs that several nodes can mount."""
    host_data_volume: str = ""
    host_port: int | None = None
    repels_own_pods: bool = False
    is_autoscaled: bool = False
    is_recreated: bool = False
    lacks_readiness_probe: bool = False
    is_never_to_be_evicted: bool = False
    """Whether a PDB forbids that on purpose."""
    policy_generator: str = ""
    """An object from which a controller may generate NetworkPolicies for its pods."""
    unrelated_policies: tuple[str, ...] = ()
    """The policies of Cilium, Istio and their like whose selector is known to leave its pods out."""


@dataclass(frozen=True, slots=True)
class Workload:
    """An object that runs pods.

    ``labels`` and ``spec`` are those of its pods, and ``path`` leads to that spec.
    ``replicas`` is an autoscaler's minimum where there is one.
    """

    id: ObjectId
    replicas: int
    labels: Mapping[str, str]
    containers: tuple[Container, ...]
    spec: Mapping[str, Plain] = field(repr=False)
    path: FieldPath
    traits: Traits = field(default_factory=Traits, repr=False)
    created_for: ObjectId | None = None
    """The custom resource for which a running operator has created it. That is its own id if the pods are bare."""
    default_container: str = ""
    """The one that its pods' annotation names, or else that its Services lead to. Empty if nothing tells."""

    @property
    def name(self) -> str:
        return self.id.name

    @property
    def namespace(self) -> str:
        return self.id.created_in

    @property
    def runs_to_completion(self) -> bool:
        return self.id.kind in {"Job", "CronJob"} or self.spec.get("restartPolicy") in ("Never", "OnFailure")


@dataclass(frozen=True, slots=True)
class ServicePort:
    number: int
    target: int | str
    name: str = ""
    protocol: str = "TCP"

    def target_in(self, workload: Workload) -> int | None:
        """The pod's port; None if it has no port of the target's name."""
        if isinstance(self.target, int):
            return self.target
        named = (
            number
            for container in workload.containers
            for number, name in container.ports.items()
            if name == self.target
        )
        return next(named, None)


@dataclass(frozen=True, slots=True)
class Service:
    """A Kubernetes Service.

    ``workloads`` are those that it selects, and Jobs only if there is no other. ``id`` may name a Service
    that an operator makes.
    ``selects_one_pod``: of a StatefulSet with several, so it has no endpoint while that pod is replaced.
    ``outside_names``: the hosts outside the cluster that it stands for, if sim has supplied it.
    """

    id: ObjectId
    type: str
    ports: tuple[ServicePort, ...]
    workloads: tuple[Workload, ...] = field(repr=False)
    external_name: str = ""
    headless: bool = False
    selects_one_pod: bool = False
    outside_names: tuple[str, ...] = field(default=(), repr=False)
    governs: tuple[str, ...] = field(default=(), repr=False)
    """The names of the selected StatefulSets that have it as their ``serviceName``."""

    @property
    def host(self) -> str:
        return f"{self.id.name}.{self.id.created_in}.svc.cluster.local"

    def leads_to(self, workload: Workload) -> bool:
        return any(selected.id == workload.id for selected in self.workloads)


@dataclass(frozen=True, slots=True)
class Server:
    """A container that is recognised as a server. ``data`` is the volume under ``data_path``, if there is one.

    ``software`` names its record, and ``kind`` the store whose part it plays. ``known_image``: the image's name alone
    tells what it is. ``obstacle``: why sim's clients cannot connect.
    """

    kind: str
    software: str
    workload: Workload
    container: Container
    port: int
    services: tuple[Service, ...]
    credentials: Credentials
    data_path: str
    data: Mount | None
    recognized_by: str
    durability: Durability
    known_image: bool
    port_is_guess: bool
    data_path_is_guess: bool
    obstacle: str
    refused_mount: RefusedMount | None = None
    """A volume with which its image does not start. It may hold the data of an earlier version."""
    lacks_fs_group: bool = False
    """Whether it runs as a non-root user without an ``fsGroup``, so that it cannot write to a new disk."""
    evicts_without_log: bool = False
    """Whether its settings let it evict any entry, while it keeps no log of its writes."""
    asks_no_password: bool | None = None
    """What the running server has shown, if its manifests do not say the same."""
    has_own_replicas: bool = False
    """Some of its running pods have said that they replicate another."""
    has_write_service: bool = False
    """Whether its operator keeps the first of its ``services`` on the primary."""
    unused_pvcs: tuple[Mount, ...] = ()
    """The writable PVCs of its container that none of its settings names, and that no sidecar shares."""

    @property
    def store(self) -> Store:
        return STORES[self.software]

    @property
    def is_operated(self) -> bool:
        """Whether an absent operator makes its pods, so that the path of its volume is not known."""
        return self.data is not None and not self.data.path

    @property
    def fails_over_by_operator(self) -> bool:
        return self.workload.created_for is not None and self.has_own_replicas

    @property
    def has_unread_settings(self) -> bool:
        """Whether it may have settings that sim has not read, also from its image or an init container."""
        inits = (container for container in self.workload.containers if container.init)
        written = {mount.volume for init in inits for mount in init.mounts if mount.kind == "emptyDir"}
        mounts = self.container.mounts
        is_written = any(mount.volume in written and _CONFIG_DIRECTORY.search(mount.path) for mount in mounts)
        return self.container.has_unread_settings or not self.known_image or is_written

    @property
    def shares_data_directory(self) -> bool:
        """Whether its pods all have one directory of one PVC for their data."""
        data = self.data
        volumes = (at(volume, "name") for volume in entries(self.workload.spec.get("volumes")))
        if not data or not data.claim or data.volume not in volumes or self.data_path_is_guess or "$(" in data.sub_path:
            return False
        return self.workload.replicas > 1 and self.store.is_database

    @property
    def has_no_persistent_volume(self) -> bool:
        """Neither over its data directory, nor at a place in it."""
        inside = (mount for mount in self.container.mounts if mount.path.startswith(f"{self.data_path}/"))
        return not (self.data and self.data.persistent) and not any(mount.persistent for mount in inside)

    @property
    def misplaced_volume(self) -> Mount | None:
        """The one PVC that can only be meant for its data, and is mounted where nothing uses it."""
        if self.data or self.data_path_is_guess or self.refused_mount or not self.has_no_persistent_volume:
            return None
        for_data = [pvc for pvc in self.unused_pvcs if not _FOR_OTHER_FILES.search(f"{pvc.path} {pvc.volume}".lower())]
        return for_data[0] if len(for_data) == 1 and self.known_image else None


@dataclass(frozen=True, slots=True)
class HostReference:
    """A host name in a container's environment.

    ``in_cluster``: only the cluster's DNS could resolve it. ``service`` is what it resolves to, after any ExternalName;
    for a host outside the cluster, that of a supplied server.
    """

    workload: Workload
    container: str
    variable: str
    host: str
    port: int | None
    in_cluster: bool
    service: Service | None
    source: ObjectId | None = None

    @property
    def targets(self) -> tuple[Workload, ...]:
        return self.service.workloads if self.service else ()
