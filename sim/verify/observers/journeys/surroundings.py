"""Reads what runs in the user's namespaces, with its settings and Services: the manifests may lack or misstate it."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import cache, partial

from sim.cluster.api import KubernetesApi
from sim.cluster.inspection.pod_status import has_ended, statuses_after_init
from sim.cluster.probing.own_pods import ROLE
from sim.cluster.resources import ENDPOINT_SLICES, PODS, SERVICES, Object, Resource, name_of, namespace_of
from sim.cluster.shared.consent import Consent
from sim.manifests.discover.connections.possible_addresses import PossibleAddress, is_own_ip, possible_addresses
from sim.manifests.discover.containers import ReferencedObjects, read_containers
from sim.manifests.discover.data_signs import signs_of_a_store
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.recognition import recognize
from sim.manifests.discover.settings import Setting
from sim.manifests.read.values import mapping
from sim.support.object_id import ObjectId
from sim.verify.cluster.existing_workloads import has_injected_secrets
from sim.verify.cluster.mesh import PROXIES
from sim.verify.cluster.pod_sources import SourceReference, read_source, source_references
from sim.verify.cluster.view import CONTROLLERS, controller_of, owner_of

ServiceName = tuple[str, str]
"""Namespace and name."""
_MESH_CONTAINERS = {
    *PROXIES,
    "istio-init",
    "istio-validation",
    "linkerd-init",
    "linkerd-network-validator",
    "kuma-init",
}


@dataclass(frozen=True, slots=True)
class Peer:
    """A pod, or the template of future ones. ``unread``: each source of settings that sim does not know → why."""

    owner: ObjectId
    labels: Mapping[str, str]
    ips: Sequence[str]
    host_aliases: Mapping[str, str]
    addresses: Sequence[PossibleAddress]
    unread: Mapping[str, str]
    is_store: bool


@dataclass(frozen=True, slots=True)
class Surroundings:
    """``services`` has their specs, and ``endpoints`` the addresses that they have other than by a selector."""

    peers: Sequence[Peer]
    services: Mapping[ServiceName, Object]
    endpoints: Mapping[ServiceName, Sequence[str]]


def read_surroundings(api: KubernetesApi, inventory: Inventory, consent: Consent) -> Surroundings:
    """Only reads, and only in the labelled namespaces. The manifests stand in for the others.

    The Secrets of a workload that the manifests lack are read only in a disposable namespace.
    """

    def listed(resource: Resource) -> list[Object]:
        found = (item for namespace in consent.namespaces for item in api.items(resource, namespace))
        return [item for item in found if ROLE not in (item["metadata"].get("labels") or {})]

    pods = [(ObjectId(namespace_of(pod), *owner_of(pod)), pod) for pod in listed(PODS) if not has_ended(pod)]
    for kind in sorted(CONTROLLERS.keys() - {"Job"}):
        controllers = listed(CONTROLLERS[kind])
        pods += [(ObjectId(namespace_of(live), kind, name_of(live)), live["spec"]["template"]) for live in controllers]
    declared = {ObjectId(workload.namespace, *controller_of(workload)): workload for workload in inventory.workloads}
    for owner, workload in declared.items():
        if owner.kind == "CronJob" or owner.namespace not in consent.namespaces:
            pods.append((owner, {"metadata": {"labels": workload.labels}, "spec": workload.spec}))

    read = cache(partial(read_source, api))
    peers = []
    all_sources: list[Object] = []
    for owner, pod in pods:
        references = source_references(owner.namespace, pod["spec"])
        sources: dict[ObjectId, Object | None] = {}
        if owner.namespace in (consent.namespaces if owner in declared else consent.disposable):
            sources = {reference.source: read(reference.source) for reference in references}
        present = {source: body for source, body in sources.items() if body}
        all_sources += present.values()
        peer = _peer(owner, pod, ReferencedObjects(present if sources else inventory.objects))
        peers.append(replace(peer, unread=dict(_unread(pod, references, sources))))

    services: dict[ServiceName, Object] = {
        (service.created_in, service.name): dict(mapping(body.get("spec")))
        for service, body in inventory.of("Service")
        if service.created_in not in consent.namespaces
    }
    services |= {(namespace_of(service), name_of(service)): service["spec"] for service in listed(SERVICES)}
    inventory.with_objects(all_sources)  # the gate learns their secrets
    return Surroundings(peers, services, _manual_endpoints(listed(ENDPOINT_SLICES)))


def _peer(owner: ObjectId, pod: Object, sources: ReferencedObjects) -> Peer:
    spec = pod["spec"]
    labels = pod["metadata"].get("labels") or {}
    containers = list(read_containers(owner.namespace, _as_started(spec, owner), (), None, sources))
    addresses = [address for container in containers for address in possible_addresses(container)]
    shares = (volume["nfs"] for volume in spec.get("volumes") or () if volume.get("nfs"))
    storage = Setting("volumes", "STORAGE", "")
    addresses += [PossibleAddress(storage, share["server"]) for share in shares if not share.get("readOnly")]
    aliases = {name: alias["ip"] for alias in spec.get("hostAliases") or () for name in alias.get("hostnames", ())}
    # Its image may use an alias that no setting names.
    addresses += [PossibleAddress(Setting("hostAliases", "", ""), name) for name in aliases]
    running = [container for container in containers if not container.init]
    return Peer(
        owner=owner,
        labels=labels,
        ips=[] if spec.get("hostNetwork") else [entry["ip"] for entry in pod.get("status", {}).get("podIPs", ())],
        host_aliases=aliases,
        addresses=[address for address in addresses if not is_own_ip(aliases.get(address.host, ""))],
        unread={},
        is_store=any(recognize(container, labels) or any(signs_of_a_store(container)) for container in running),
    )


def _as_started(spec: Object, owner: ObjectId) -> Object:
    """The pod's spec with values for the downward API, so that addresses made of them can be read. Without its mesh."""
    fields = {"metadata.namespace": owner.namespace, "metadata.name": f"{owner.name}-0", "status.podIP": "127.0.0.1"}

    def filled(variable: Object) -> Object:
        source = variable.get("valueFrom") or {}
        if not source.keys() & {"fieldRef", "resourceFieldRef"}:
            return variable
        return {"name": variable["name"], "value": fields.get(source.get("fieldRef", {}).get("fieldPath"), "{unknown}")}

    started = dict(spec)
    for key in ("containers", "initContainers"):
        own = (container for container in spec.get(key) or () if container.get("name") not in _MESH_CONTAINERS)
        started[key] = [container | {"env": list(map(filled, container.get("env") or ()))} for container in own]
    return started


def _unread(
    pod: Object, references: Sequence[SourceReference], sources: Mapping[ObjectId, Object | None]
) -> Iterator[tuple[str, str]]:
    if has_injected_secrets(pod):
        yield "injected-secrets", "they do not pass the API server"
    for reference in references if sources else ():
        name = f"{reference.source.kind.lower()}/{reference.source.name}"
        body = sources[reference.source]
        if body is None:
            yield name, "the account may not get it; --print-role has that permission"
        elif not body and not reference.is_optional:
            yield name, "it does not exist"
        elif body and _changed_since_start(body, pod):
            yield name, "it has changed since the pod started, which a restart would settle"


def _changed_since_start(source: Object, pod: Object) -> bool:
    states = (status.get("state", {}) for status in statuses_after_init(pod))
    starts = [state["running"]["startedAt"] for state in states if "running" in state]
    writes = source["metadata"].get("managedFields", ())
    times = [write.get("time", "") for write in writes if write.get("fieldsV1", {}).keys() & {"f:data", "f:stringData"}]
    return bool(starts and times and max(times) > min(starts))


def _manual_endpoints(slices: Sequence[Object]) -> dict[ServiceName, list[str]]:
    found: dict[ServiceName, list[str]] = {}
    for endpoint_slice in slices:
        labels = endpoint_slice["metadata"].get("labels") or {}
        if labels.get("endpointslice.kubernetes.io/managed-by") != "endpointslice-controller.k8s.io":
            service = (namespace_of(endpoint_slice), labels.get("kubernetes.io/service-name", ""))
            for endpoint in endpoint_slice.get("endpoints") or ():
                found.setdefault(service, []).extend(endpoint["addresses"])
    return found
