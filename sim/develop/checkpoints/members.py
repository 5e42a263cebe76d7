"""The pods that a checkpoint stops, and the directories that it holds of them. Pure."""

from __future__ import annotations

import posixpath
import re
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime
from pathlib import PurePosixPath
from urllib.parse import quote

from sim.cluster.inspection.pod_status import has_ended, is_ending
from sim.cluster.nodes.containers import DISKS, KUBELET_FOLDER
from sim.cluster.nodes.pods import hold_name
from sim.cluster.probing.own_pods import ROLE
from sim.cluster.resources import Object, name_of, namespace_of, uid_of
from sim.develop.saved import SavedDeployment
from sim.develop.workloads import Workloads
from sim.engine.images.recipe import short_key
from sim.manifests.discover.connections.dependencies import is_program, main_container
from sim.manifests.discover.data_signs import sign_of_data_in_memory, sign_of_unkept_data, signs_of_a_store
from sim.manifests.discover.model import Workload
from sim.servers.discovered.container import parse_image, text_of
from sim.servers.discovered.developing import data_of
from sim.stacks.termination import LONGEST_WAIT_S
from sim.verify.cluster.view import owner_of

_GRACE_WITHOUT_DATA_S = 3.0
"""Many applications ignore SIGTERM, and would keep a checkpoint waiting for their whole grace period."""
_NEVER_WRITTEN = frozenset({"configMap", "secret", "projected", "downwardAPI", "image"})
_OF_THE_NODE = re.compile(
    r"/(?:(?:proc|sys|dev|run|etc|usr|s?bin|lib\w*|config|disks|registry|var/(?:run|log)"
    r"|var/lib/(?:kubelet|containerd|docker|cni|images-of))(?:/.*)?|var|var/lib|tmp|)"
)


@dataclass(frozen=True, slots=True)
class Member:
    """A pod. Its successor has the same ``name``. ``plan_name`` is empty for one that commands do not know."""

    name: str
    pod: Object
    workload: Workload | None = None
    plan_name: str = ""
    is_server: bool = False
    """It is stopped after the others, and started before them."""
    has_data: bool = False
    servers: Collection[str] = ()
    """Its containers that sim knows as servers."""

    @property
    def uid(self) -> str:
        return uid_of(self.pod)

    @property
    def node(self) -> str:
        return str(self.pod["spec"]["nodeName"])

    @property
    def workload_id(self) -> str:
        return str(self.workload.id) if self.workload else ""

    @property
    def restarts(self) -> bool:
        return self.pod["spec"]["restartPolicy"] == "Always" and not is_ending(self.pod)

    def grace_s(self, container: str) -> float:
        """A sidecar has data only if it can write to a volume."""
        is_main = self.workload is None or container == main_container(self.workload).name
        writes = any(each["name"] == container and not mount.get("readOnly") for each, mount in self.mounts())
        longest_s = (
            LONGEST_WAIT_S
            if self.has_data and (is_main or writes or container in self.servers)
            else _GRACE_WITHOUT_DATA_S
        )
        return min(float(self.pod["spec"]["terminationGracePeriodSeconds"]), longest_s)

    @property
    def containers(self) -> list[Object]:
        return [*self.pod["spec"].get("initContainers", ()), *self.pod["spec"]["containers"]]

    @property
    def lasting_containers(self) -> list[str]:
        sidecars = (each for each in self.pod["spec"].get("initContainers", ()) if each.get("restartPolicy"))
        return [each["name"] for each in (*sidecars, *self.pod["spec"]["containers"])]

    @property
    def initialized_at_s(self) -> int | None:
        """A time just after its init containers were done, which the API has to the second. None before that."""
        for condition in self.pod["status"].get("conditions", ()):
            if condition["type"] == "Initialized" and condition["status"] == "True":
                return int(datetime.fromisoformat(condition["lastTransitionTime"]).timestamp()) + 1
        return None

    def key_of(self, container: str) -> str:
        """By which its node knows that container and its successors."""
        return hold_name(self.pod, container)

    def probes(self, kind: str) -> list[Object]:
        return [each[kind] for each in self.containers if kind in each]

    def probe_commands(self, container: str) -> str:
        spec = next(each for each in self.containers if each["name"] == container)
        probes = (spec.get(kind, {}) for kind in ("startupProbe", "readinessProbe", "livenessProbe"))
        return " ".join(word for probe in probes for word in probe.get("exec", {}).get("command", ()))

    def directory_of(self, container: str) -> str:
        """Where a checkpoint has the files that end with that container."""
        return _directory("container", self.name, container)

    def mounts(self) -> Iterator[tuple[Object, Object]]:
        """Yields each container with each of its mounts."""
        return ((each, mount) for each in self.containers for mount in each.get("volumeMounts", ()))


@dataclass(frozen=True, slots=True)
class Volume:
    """``directory`` is its name in a checkpoint, and ``path`` where ``node`` has it. Every node has a PVC's."""

    directory: str
    path: str
    node: str = ""
    member: Member | None = None
    """Whose it is, unless it is a PVC."""
    is_empty_dir: bool = False
    is_prepared: bool = False
    """Whether it is an emptyDir that an init container may fill for this very pod, and has no server's data."""


def member_name(workload: Workload, number: int) -> str:
    return f"{workload.id} {number}"


def members_of(workloads: Workloads, named: Mapping[str, Object], pods: Sequence[Object]) -> list[Member]:
    """Returns all pods that may write, the operators' too. ``named``: those of the plan, by their names there."""
    members = {}
    for workload in workloads.by_name.values():
        is_server, has_data = _is_server(workloads, workload), _has_data(workloads, workload)
        servers = [server.container.name for server in workloads.servers_in(workload)]
        for number, name in enumerate(workloads.pod_names(workload)):
            if name in named and not workload.runs_to_completion:
                member = Member(
                    member_name(workload, number), named[name], workload, name, is_server, has_data, servers
                )
                members[member.uid] = member
    for pod in pods:
        is_sims = ROLE in pod["metadata"].get("labels", {}) or owner_of(pod)[0] == "Node"
        other = Member(f"Pod {namespace_of(pod)}/{name_of(pod)}", pod, has_data=bool(claim_names(pod)))
        if not is_sims and (other.restarts or other.has_data or is_ending(pod)):
            members.setdefault(other.uid, other)
    return [member for member in members.values() if member.pod["spec"].get("nodeName") and not has_ended(member.pod)]


def _is_server(workloads: Workloads, workload: Workload) -> bool:
    """Also one that sim does not know, if it looks like a store, or has data that others need."""
    if workloads.servers_in(workload) or not is_program(workload, workloads.inventory):
        return True
    is_needed = any(workload in workloads.needed_by(other) for other in workloads.by_name.values())
    looks_like_one = any(signs_of_a_store(main_container(workload))) or (is_needed and _has_data(workloads, workload))
    return looks_like_one and not workloads.needed_by(workload)


def sign_of_unknown_server(workloads: Workloads, workload: Workload) -> str:
    """Says why it seems to be a server whose data sim cannot read; empty without a sign, and for a stand-in."""
    for server in workloads.servers_in(workload):
        if data_of(server.store) is None:
            return f"it runs {server.store.title}"
    main = main_container(workload)
    is_real_program = is_program(workload, workloads.inventory) and workloads.provided[workload.id].get(main.name)
    if not is_real_program or workloads.needed_by(workload):
        return ""
    return sign_of_data_in_memory(main) or next(signs_of_a_store(main), "")


def _has_data(workloads: Workloads, workload: Workload) -> bool:
    has_volume = any(mount.persistent for container in workload.containers for mount in container.mounts)
    return has_volume or bool(workloads.servers_in(workload) or sign_of_unkept_data(main_container(workload)))


def claims_of(
    claims: Sequence[Object], volumes: Sequence[Object] = (), members: Sequence[Member] = ()
) -> dict[tuple[str, str], Volume]:
    """Returns those that are bound, by namespace and name. A PersistentVolume of the manifests may be on one node."""
    specs = {name_of(volume): volume["spec"] for volume in volumes}
    nodes = {(namespace_of(each.pod), name): each.node for each in members for name in claim_names(each.pod).values()}
    found = {}
    for claim in claims:
        if bound := claim["spec"].get("volumeName"):
            key, spec = (namespace_of(claim), name_of(claim)), specs.get(bound, {})
            if on_a_node := spec.get("hostPath") or spec.get("local"):
                found[key] = Volume(claim_directory(*key), on_a_node["path"], nodes.get(key, ""))
            else:
                found[key] = Volume(claim_directory(*key), f"{DISKS}/{spec.get('csi', {}).get('volumeHandle', bound)}")
    return found


def volumes_of(
    member: Member, claims: Mapping[tuple[str, str], Volume], data_paths: Collection[str]
) -> dict[str, Volume]:
    """Returns those that can have data, by their names in the pod. ``data_paths`` are its servers'."""
    volumes = {}
    for declared in member.pod["spec"].get("volumes", ()):
        name = declared["name"]
        writers = [
            (each, mount) for each, mount in member.mounts() if mount["name"] == name and not mount.get("readOnly")
        ]
        directory = _directory("volume", member.name, name)
        if claim := claims.get((namespace_of(member.pod), claim_names(member.pod).get(name, ""))):
            volumes[name] = claim if "ephemeral" not in declared else Volume(directory, claim.path, member.node, member)
        elif "emptyDir" in declared and writers:
            is_initialized = any(each["name"] not in member.lasting_containers for each, _ in writers)
            has_data = any(
                PurePosixPath(path).is_relative_to(mount["mountPath"]) for path in data_paths for _, mount in writers
            )
            path = f"{KUBELET_FOLDER}/pods/{member.uid}/volumes/kubernetes.io~empty-dir/{name}"
            is_prepared = is_initialized and not has_data
            volumes[name] = Volume(directory, path, member.node, member, is_empty_dir=True, is_prepared=is_prepared)
        elif (host := declared.get("hostPath")) and writers and _is_for_data(host):
            volumes[name] = Volume(directory, host["path"], member.node, member)
    return volumes


def unheld_mounts(member: Member, held: Collection[str]) -> list[str]:
    """Returns where its containers can write to a volume that is not among the ``held`` ones."""
    volumes = member.pod["spec"].get("volumes", ())
    writable = {volume["name"] for volume in volumes if _NEVER_WRITTEN.isdisjoint(volume)}.difference(held)
    mounts = (mount for _, mount in member.mounts() if mount["name"] in writable and not mount.get("readOnly"))
    return sorted({mount["mountPath"] for mount in mounts})


def _is_for_data(host: Object) -> bool:
    path = posixpath.normpath(f"/{host['path'].lstrip('/')}")
    return host.get("type", "") in {"", "Directory", "DirectoryOrCreate"} and not _OF_THE_NODE.fullmatch(path)


def claim_directory(namespace: str, name: str) -> str:
    return _directory("pvc", namespace, name)


def claim_names(pod: Object) -> dict[str, str]:
    """By the names of its volumes."""
    names = {}
    for volume in pod["spec"].get("volumes", ()):
        if "persistentVolumeClaim" in volume:
            names[volume["name"]] = volume["persistentVolumeClaim"]["claimName"]
        elif "ephemeral" in volume:
            names[volume["name"]] = f"{name_of(pod)}-{volume['name']}"
    return names


def mounted_paths(member: Member, volumes: Mapping[str, str]) -> Iterator[str]:
    """Yields the paths on its node that it has mounted, or has mounted something on. To delete one would undo that.

    ``volumes`` has the paths of its volumes by their names.
    """
    mounts = [mount for _, mount in member.mounts()]
    sources = []
    for mount in (mount for mount in mounts if mount["name"] in volumes):
        source = PurePosixPath(volumes[mount["name"]], mount.get("subPath", ""))
        sources.append((mount["mountPath"], str(source)))
        yield str(source)
    for point in (PurePosixPath(mount["mountPath"]) for mount in mounts):
        yield from (f"{source}/{point.relative_to(at)}" for at, source in sources if PurePosixPath(at) in point.parents)


def server_facts(deployment: SavedDeployment) -> dict[str, dict[str, str]]:
    """By workload, what its servers' files depend on: with other facts they would not start, or admit nobody."""
    workloads, facts = Workloads(deployment.with_written_logins()), {}
    for workload in workloads.by_name.values():
        if (servers := workloads.servers_in(workload)) and not workload.created_for:
            accounts = [server.credentials for server in servers if server.store.keeps_accounts]
            logins = [(each.user, each.password, each.database, each.root_password) for each in accounts]
            majors = (parse_image(server.container.image).line.partition(".")[0] for server in servers)
            facts[str(workload.id)] = {
                "software": " ".join([*(server.software for server in servers), *majors]),
                "number of replicas": str(workload.replicas),
                "data directory": repr(
                    [(each.data_path, each.data and (each.data.claim, each.data.sub_path)) for each in servers]
                ),
                "login": short_key([text_of(value) for login in logins for value in login]),
            }
    return facts


def changed_facts(saved: Mapping[str, str], now: Mapping[str, str]) -> list[str]:
    """The release that has saved them may not have known that the server's files have its login."""
    unknown = ("login", short_key([]))
    return [fact for fact, value in saved.items() if now.get(fact) != value and (fact, value) != unknown]


def data_in_memory(workloads: Workloads) -> dict[str, str]:
    """Says by workload why it may have data in no file, unless it is a server that sim knows."""
    lasting = (each for each in workloads.by_name.values() if not each.runs_to_completion)
    signs = {
        str(each.id): sign_of_data_in_memory(main_container(each))
        for each in lasting
        if not workloads.main_server(each)
    }
    return {workload: sign for workload, sign in signs.items() if sign}


def only_in_memory(workloads: Workloads) -> dict[str, str]:
    """Returns those of them that must keep running. One that uses a server has its data there, and has to restart."""
    clients = {str(each.id) for each in workloads.by_name.values() if workloads.needed_by(each)}
    return {workload: sign for workload, sign in data_in_memory(workloads).items() if workload not in clients}


def unknown_memory(workloads: Workloads) -> Iterator[str]:
    """Names in a line each the servers that sim cannot ask what they have in memory."""
    known = data_in_memory(workloads)
    for name, workload in workloads.by_name.items():
        is_unknown = not workload.runs_to_completion and str(workload.id) not in known
        if is_unknown and (sign := sign_of_unknown_server(workloads, workload)):
            yield f"A checkpoint holds the files of {name}, and not what it has only in memory: {sign}."


def beyond_checkpoints(workloads: Workloads) -> Iterator[str]:
    """Says in a line each what is in no file, as far as the manifests show, and what becomes of it."""
    signs, spared = data_in_memory(workloads), only_in_memory(workloads)
    yield from unknown_memory(workloads)
    for name, workload in workloads.by_name.items():
        if sign := spared.get(str(workload.id)):
            yield f"A checkpoint cannot hold {name}: {sign}. It keeps running, and is not restored."
        elif sign := signs.get(str(workload.id)):
            yield f"A checkpoint cannot hold all of {name}: {sign}. It loses that when it restarts."
        for server in workloads.servers_in(workload):
            if server.store.often_a_cache and (setting := server.durability.lost_in_crash):
                yield f"A checkpoint cannot hold the memory of {name}: {setting.why}. sim saves and restores its keys."


def _directory(kind: str, *names: str) -> str:
    """The name is readable where it can be, and never too long for a file."""
    readable = ",".join(quote(name.replace("/", ".").replace(" ", "."), safe="") for name in names)
    return f"{kind},{readable[:150]},{short_key(names)[:8]}"
